<script setup>
import { useGroup, usePresence, useReplicated } from 'flotilla/vue';
import { ref, watchEffect } from 'vue';
import Detail from './Detail.vue';
import Row from './Row.vue';

const group = useGroup();
const chosen = ref('');
const ids = useReplicated(group, { select: Object.keys, isEqual: (one, other) => one.join() === other.join() });
const hasChosen = useReplicated(group, { select: (items) => chosen.value in items, optimistic: true });
const { all, set } = usePresence(group);
watchEffect(() => set(chosen.value));
</script>

<template>
  <ul>
    <Row v-for="id in ids" :id="id" :key="id" />
  </ul>
  <input v-model="chosen" />
  <Detail v-if="hasChosen" :id="chosen" />
  <output>{{ all.map(({ value }) => value).join() }}</output>
</template>
