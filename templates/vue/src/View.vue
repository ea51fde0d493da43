<!-- What users see. While `isBlocked`, the state may be stale: hide it, but keep the form and its input. -->
<script setup lang="ts">
import { formDraft, type RaftError, trackSync } from 'flotilla';
import { useDraftValues, useReplicated } from 'flotilla/vue';
import { computed, ref, shallowRef, watchEffect } from 'vue';
import type { AppGroup } from './group.ts';
import { freeSeats, maxSeats } from './rules.ts';

const { group, isBlocked } = defineProps<{ group: AppGroup; isBlocked: boolean }>();
document.title = 'Friday dinner';

// The optimistic state includes this tab's unsaved changes.
const state = useReplicated(() => group, { optimistic: true });
// Until a guest is in the saved state, somebody else may get the seats.
const saved = useReplicated(() => group);
const isSaved = (id: string) => saved.value.guests.some((guest) => guest.id === id);
const nameField = ref<HTMLInputElement>();
const error = shallowRef<RaftError>();
const isInvalid = (field: string) => error.value?.issues?.some(({ path }) => path[0] === field);

watchEffect(() =>
  trackSync(group, {
    noun: 'guest list',
    // A change that is refused later is listed with these words.
    describe: ({ op, name = 'a guest' }) => (op === 'join' ? `Sign up ${name}` : `Remove ${name}`),
  }),
);
// The draft keeps the form across reloads and crashes. `edit` fills it from a change that was refused later.
// Put every field in it: `data-reload-safe` lets a deployment reload the page while the form is half-typed.
const draft = computed(() =>
  formDraft(group, 'sign-up', {
    initial: { name: '', seats: 1 },
    edit: (command) => (command.op === 'join' ? { name: command.name, seats: command.seats } : undefined),
    onEdit: () => nameField.value?.focus(),
  }),
);
const form = useDraftValues(draft);

function signUp() {
  error.value = draft.value.submit({ op: 'join', id: crypto.randomUUID(), ...form.value }, { quiet: true }).error;
}
</script>

<template>
  <section>
    <h1>Friday dinner</h1>
    <p>First come, first served. Share this page to invite your friends.</p>
    <form novalidate data-reload-safe @submit.prevent="signUp">
      <label>
        Your name
        <input ref="nameField" v-model="form.name" :aria-invalid="isInvalid('name')" />
      </label>
      <label>
        Seats
        <input v-model="form.seats" type="number" min="1" :aria-invalid="isInvalid('seats')" />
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
        <small v-if="!isSaved(id)" class="unsaved">Not saved yet</small>
        <small>{{ seats === 1 ? '1 seat' : `${seats} seats` }}</small>
        <button :aria-label="`Remove ${name}`" @click="trackSync(group).submit({ op: 'remove', id, name })">
          Remove
        </button>
      </li>
    </ul>
  </section>
</template>
