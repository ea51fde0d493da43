<script>
  import { useGroup, usePresence } from 'flotilla/svelte';
  import { nameOf } from './films.ts';

  const group = useGroup();
  const names = usePresence(group, ({ all }) => all.map(({ value }) => nameOf(value)).filter(Boolean));
</script>

<p role="status">Online {names.current.join(', ')}</p>
