<script>
  import { openFromUrl } from 'flotilla';
  import { hooksFor, useOpenGroup, useSyncStatus } from 'flotilla/svelte';
  import 'flotilla/sync-status.css';
  import Films from './Films.svelte';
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

{#if opened.current.status === 'open' && !opened.current.stopped}
  <Films submit={sync.current.submit} blocked={sync.current.state === 'blocked'} />
{/if}
<div {@attach sync.current.show}></div>
<p><a href="#flotilla=new">New poll</a></p>
