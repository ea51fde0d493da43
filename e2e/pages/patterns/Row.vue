<script setup>
import { hooksFor, useReplicated } from 'flotilla/vue';
import { watchEffect } from 'vue';
import { effects, machine, textOf } from './shared.ts';

const props = defineProps(['id']);
const group = hooksFor(machine).useGroup();
const text = useReplicated(group, { select: (items) => textOf(items, props.id) });
const items = useReplicated(group);
watchEffect(() => effects.push(text.value));
</script>

<template>
  <li :title="`${text} of ${Object.keys(items).length}`" @click="group.propose([id, null])">{{ text }}</li>
</template>
