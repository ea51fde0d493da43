<script>
  import { hooksFor, useReplicated } from 'flotilla/svelte';
  import { fade } from 'svelte/transition';
  import { effects, machine, textOf } from './shared.ts';

  const { id } = $props();
  const group = hooksFor(machine).useGroup();
  const text = useReplicated(group, { select: (items) => textOf(items, id) });
  const items = useReplicated(group);
  const title = $derived(`${text.current} of ${Object.keys(items.current).length}`);
  $effect(() => void effects.push(text.current));
</script>

<!-- The transition keeps a removed row mounted for a while. -->
<!-- svelte-ignore a11y_click_events_have_key_events, a11y_no_noninteractive_element_interactions -->
<li {title} out:fade={{ duration: 100 }} onclick={() => group.current.propose([id, null])}>{text.current}</li>
