<script>
  import { useOpenGroup, useSyncStatus } from '../../src/svelte/index.ts';

  const { open, send } = $props();
  const sync = useSyncStatus(
    useOpenGroup(() => open()),
    { noun: 'list' },
  );
</script>

<div use:sync.current.show></div>
<button id="send" onclick={() => send(sync.current.submit)}>{sync.current.state}</button>
