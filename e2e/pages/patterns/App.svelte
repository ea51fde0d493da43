<script>
  import { hooksFor, useOpenGroup } from 'flotilla/svelte';
  import List from './List.svelte';
  import { machine } from './shared.ts';

  const { room, open, other } = $props();
  const opened = useOpenGroup(
    () => open(room),
    () => room,
  );
  hooksFor(machine).provideGroup(() => other ?? opened.current);
</script>

{#if opened.current.status !== 'open' || opened.current.stopped}
  <p>{opened.current.stopped?.code ?? opened.current.status}</p>
{:else}
  <svelte:boundary>
    <List />
    {#snippet failed(error)}<p role="alert">{error.message}</p>{/snippet}
  </svelte:boundary>
{/if}
