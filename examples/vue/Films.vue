<script setup>
import { hooksFor, useReplicated } from 'flotilla/vue';
import { ref } from 'vue';
import { films } from './films.ts';

const group = hooksFor(films).useGroup();
const votes = useReplicated(group);
const film = ref('');

function suggest() {
  group.value.propose(film.value);
  film.value = '';
}
const address = location.href;
</script>

<template>
  <h1>Which film?</h1>
  <p v-for="(count, name) in votes" :key="name">
    <button @click="group.propose(name)">{{ name }}: {{ count }}</button>
  </p>
  <form @submit.prevent="suggest"><input v-model="film" aria-label="A film" required /> <button>Suggest</button></form>
  <p><a :href="address" target="_blank">A link to share</a></p>
</template>
