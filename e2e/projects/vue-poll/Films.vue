<script setup>
import { hooksFor, usePresence, useReplicated } from 'flotilla/vue';
import { ref } from 'vue';
import { films, nameOf } from './films.ts';
import Status from './Status.vue';

const props = defineProps(['submit', 'blocked']);
const group = hooksFor(films).useGroup();
const poll = useReplicated(group, { optimistic: true });
const { self, set } = usePresence(group);
const film = ref('');

function suggest() {
  if (!props.submit(film.value).error) film.value = '';
}
const address = location.href;
</script>

<template>
  <h1>Which film?</h1>
  <template v-if="!blocked">
    <label data-reload-safe>Title <input :value="poll.title" @input="submit({ title: $event.target.value })" /></label>
    <p v-for="(count, name) in poll.votes" :key="name">
      <button @click="submit(name)">{{ name }}: {{ count }}</button>
    </p>
  </template>
  <form @submit.prevent="suggest"><input v-model="film" aria-label="A film" required /> <button>Suggest</button></form>
  <p><a :href="address" target="_blank">A link to share</a></p>
  <label data-reload-safe>
    Your name <input :value="nameOf(self)" maxlength="60" @input="set({ name: $event.target.value })" />
  </label>
  <Status />
</template>
