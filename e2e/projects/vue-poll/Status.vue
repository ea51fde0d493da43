<script setup>
import { useGroup, usePresence } from 'flotilla/vue';
import { nameOf } from './films.ts';

const group = useGroup();
const names = usePresence(group, ({ all }) => all.map(({ value }) => nameOf(value)).filter(Boolean));
</script>

<template>
  <p role="status">Online {{ names.join(', ') }}</p>
</template>
