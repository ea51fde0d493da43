<!-- What users see. While `isBlocked`, the state may be stale: hide it, but keep the form and its input. -->
<script setup lang="ts">
import { type RaftError, trackSync } from 'flotilla';
import { useReplicated } from 'flotilla/vue';
import { computed, ref, shallowRef, watchEffect } from 'vue';
import type { AppGroup } from './group.ts';
import { freeSeats, hasGuest, maxSeats } from './rules.ts';

const { group, isBlocked } = defineProps<{ group: AppGroup; isBlocked: boolean }>();
document.title = 'Friday dinner';

// The optimistic state includes this tab's unsaved changes.
const state = useReplicated(() => group, { optimistic: true });
const seats = ref(1);
const error = shallowRef<RaftError>();
const isInvalid = (field: string) => error.value?.issues?.some(({ path }) => path[0] === field);

const sync = computed(() =>
  trackSync(group, {
    noun: 'guest list',
    // A change that is refused later is listed with these words.
    describe: (command) => (command.op === 'join' ? `Sign up ${command.name}` : 'Remove a guest'),
    // A draft's text and id survive a reload. Null means that it is saved already.
    drafts: {
      command: ({ id, text }, now) => (hasGuest(now, id) ? null : { op: 'join', id, name: text, seats: seats.value }),
    },
  }),
);
const draft = computed(() => sync.value.draft('name'));
const name = ref('');
watchEffect((onCleanup) => onCleanup(draft.value.subscribe((text = '') => (name.value = text))));
const typeName = ({ target }: Event) => draft.value.type((target as HTMLInputElement).value);

function signUp() {
  // Without a draft, call `sync.value.submit(command, { quiet: true })`, with an id from `crypto.randomUUID()`.
  error.value = draft.value.submit({ quiet: true }).error;
  if (!error.value) seats.value = 1;
}
</script>

<template>
  <section>
    <h1>Friday dinner</h1>
    <p>First come, first served. Share this page to invite your friends.</p>
    <form novalidate @submit.prevent="signUp">
      <label>
        Your name
        <input :value="name" :aria-invalid="isInvalid('name')" data-reload-safe @input="typeName" />
      </label>
      <label>
        Seats
        <input v-model="seats" type="number" min="1" :aria-invalid="isInvalid('seats')" />
      </label>
      <button class="primary">Sign up</button>
      <p v-if="error" class="error" role="alert">
        {{ error.issues?.map(({ message }) => message).join(' ') ?? error.userMessage }}
      </p>
    </form>
  </section>
  <section v-if="!isBlocked">
    <h2>{{ freeSeats(state) }} of {{ maxSeats }} seats free</h2>
    <p v-if="state.guests.length === 0">Nobody has signed up yet.</p>
    <ul>
      <li v-for="{ id, name, seats } in state.guests" :key="id">
        <b>{{ name }}</b>
        <small>{{ seats === 1 ? '1 seat' : `${seats} seats` }}</small>
        <button :aria-label="`Remove ${name}`" @click="sync.submit({ op: 'remove', id })">Remove</button>
      </li>
    </ul>
  </section>
</template>
