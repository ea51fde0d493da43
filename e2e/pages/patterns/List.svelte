<script>
  import { useGroup, usePresence, useReplicated } from 'flotilla/svelte';
  import Detail from './Detail.svelte';
  import Row from './Row.svelte';

  const group = useGroup();
  let chosen = $state('');
  const ids = useReplicated(group, { select: Object.keys, isEqual: (one, other) => one.join() === other.join() });
  const hasChosen = useReplicated(group, { select: (items) => chosen in items, optimistic: true });
  const presence = usePresence(group);
  $effect(() => presence.set(chosen));
</script>

<ul>
  {#each ids.current as id (id)}<Row {id} />{/each}
</ul>
<input bind:value={chosen} />
{#if hasChosen.current}<Detail id={chosen} />{/if}
<output>{presence.current.all.map(({ value }) => value).join()}</output>
