<script setup>
import { useGroup, useReplicated } from 'flotilla/vue';
import { textOf } from './shared.ts';

const props = defineProps(['id']);
const text = useReplicated(useGroup(), { select: (items) => textOf(items, props.id), optimistic: true });
</script>

<template>
  <h1>{{ text }}</h1>
</template>
