<script>
  import { useGroup, useReplicated } from 'flotilla/svelte';
  import { textOf } from './shared.ts';

  const { id } = $props();
  const text = useReplicated(useGroup(), { select: (items) => textOf(items, id), optimistic: true });
</script>

<h1>{text.current}</h1>
