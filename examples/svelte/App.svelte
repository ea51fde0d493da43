<script>
  import { openFromUrl } from 'flotilla';
  import { hooksFor, useOpenGroup } from 'flotilla/svelte';
  import Films from './Films.svelte';
  import { films } from './films.ts';

  const opened = useOpenGroup(openFromUrl, { machine: films, signaling: 'ws://127.0.0.1:8787' });
  hooksFor(films).provideGroup(opened);
</script>

{#if opened.current.stopped}
  <p>{opened.current.stopped.userMessage} <button onclick={opened.current.reopen}>Open again</button></p>
{:else if opened.current.status === 'open'}
  <Films />
{:else}
  <p>{opened.current.error?.userMessage ?? opened.current.waiting?.reason ?? 'Opening…'}</p>
{/if}
