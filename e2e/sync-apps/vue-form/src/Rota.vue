<script setup>
import { openFromUrl } from 'flotilla';
import { useOpenGroup, useReplicated, useSyncStatus } from 'flotilla/vue';
import { ref } from 'vue';
import { days, machine } from './rules.js';

const describe = ({ name, day }) => `${name} on ${day}`;
const opened = useOpenGroup(openFromUrl, { machine, signaling: '/signaling', outbox: true }, 'rota');
const sync = useSyncStatus(opened, { noun: 'rota', checkForUpdate: '/', describe });
const shifts = useReplicated(opened, { optimistic: true });

const emptyForm = () => ({ name: '', phone: '', day: days[0] });
const form = ref(emptyForm());
const error = ref();
const issueOf = (field) => error.value?.issues?.find(({ path }) => path[0] === field)?.message;

function signUp() {
  error.value = sync.value.submit({ id: crypto.randomUUID(), ...form.value }, { quiet: true }).error;
  if (!error.value) form.value = emptyForm();
}
</script>

<template>
  <h1>Rota</h1>
  <div :ref="sync.show" />
  <ul v-if="sync.state !== 'blocked'" id="shifts">
    <li v-for="shift in shifts" :key="shift.id">{{ describe(shift) }}</li>
  </ul>
  <form id="signup" @submit.prevent="signUp">
    <label>Name <input v-model="form.name" name="name" /> {{ issueOf('name') }}</label>
    <label>Phone <input v-model="form.phone" name="phone" /> {{ issueOf('phone') }}</label>
    <label>
      Day
      <select v-model="form.day" name="day">
        <option v-for="day in days" :key="day">{{ day }}</option>
      </select>
    </label>
    <button>Sign up</button>
    <p v-if="error && !error.issues" role="alert">{{ error.userMessage }}</p>
  </form>
</template>
