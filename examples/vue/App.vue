<script setup>
import { openFromUrl } from 'flotilla';
import { hooksFor, useOpenGroup } from 'flotilla/vue';
import Films from './Films.vue';
import { films } from './films.ts';

const opened = useOpenGroup(openFromUrl, { machine: films, signaling: 'ws://127.0.0.1:8787' });
hooksFor(films).provideGroup(opened);
</script>

<template>
  <p v-if="opened.stopped">{{ opened.stopped.userMessage }} <button @click="opened.reopen">Open again</button></p>
  <Films v-else-if="opened.status === 'open'" />
  <p v-else>{{ opened.error?.userMessage ?? opened.waiting?.reason ?? 'Opening…' }}</p>
</template>
