<script setup>
import { openFromUrl } from 'flotilla';
import { hooksFor, useOpenGroup, useSyncStatus } from 'flotilla/vue';
import 'flotilla/sync-status.css';
import Films from './Films.vue';
import { films } from './films.ts';

const opened = useOpenGroup(openFromUrl, { machine: films, signaling: 'ws://127.0.0.1:8787' });
hooksFor(films).provideGroup(opened);
// Shows what is saved, and upgrades the poll after a deployment.
const sync = useSyncStatus(opened, {
  noun: 'poll',
  checkForUpdate: location.pathname,
  describe: (command) => command.title ?? command,
});
</script>

<template>
  <Films v-if="opened.status === 'open' && !opened.stopped" :submit="sync.submit" :blocked="sync.state === 'blocked'" />
  <div :ref="sync.show" />
  <p><a href="#flotilla=new">New poll</a></p>
</template>
