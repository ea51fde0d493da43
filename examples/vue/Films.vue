<script setup>
import { hooksFor, useConnection, useReplicated } from 'flotilla/vue';
import { ref } from 'vue';
import { films } from './films.ts';

const group = hooksFor(films).useGroup();
const votes = useReplicated(group);
const connection = useConnection(group);
const film = ref('');
const problem = ref('');

function vote(name) {
  problem.value = '';
  group.value.propose(name).catch((error) => (problem.value = error.userMessage));
}

function suggest() {
  vote(film.value);
  film.value = '';
}
const address = location.href;
</script>

<template>
  <h1>Which film?</h1>
  <p v-for="(count, name) in votes" :key="name">
    <button @click="vote(name)">{{ name }}: {{ count }}</button>
  </p>
  <form @submit.prevent="suggest"><input v-model="film" aria-label="A film" required /> <button>Suggest</button></form>
  <p><a :href="address" target="_blank">A link to share</a></p>
  <p role="status">{{ connection?.noLeader }}</p>
  <p role="alert">{{ problem }}</p>
</template>
