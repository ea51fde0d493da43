<script setup>
import { hooksFor, useOpenGroup } from 'flotilla/vue';
import { onErrorCaptured, shallowRef } from 'vue';
import List from './List.vue';
import { machine } from './shared.ts';

const props = defineProps(['room', 'open', 'other']);
const opened = useOpenGroup(
  () => props.open(props.room),
  () => props.room,
);
hooksFor(machine).provideGroup(() => props.other ?? opened.value);
const failure = shallowRef(null);
onErrorCaptured((error) => {
  failure.value = error;
  return false;
});
</script>

<template>
  <p v-if="opened.status !== 'open' || opened.stopped">{{ opened.stopped?.code ?? opened.status }}</p>
  <p v-else-if="failure" role="alert">{{ failure.message }}</p>
  <List v-else />
</template>
