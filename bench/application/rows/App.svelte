<script>
  import Row from './Row.svelte';

  const { group, plain, hook, rows } = $props();
</script>

{#each rows as row (row)}<Row {group} {hook} {row} board={$plain} />{/each}
