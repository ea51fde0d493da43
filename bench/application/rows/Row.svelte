<script>
  import { untrack } from 'svelte';
  import * as flotilla from '../../../src/svelte/index.ts';
  import { isPending, isVisited, textOf } from './view.ts';

  const { group, hook, row, board } = $props();
  const hooks = {
    plain: () => null,
    state: () => flotilla.useReplicated(() => group, { select: (state) => textOf(state, row), optimistic: true }),
    predictions: () => flotilla.usePredictions(group, (all) => isPending(all, row)),
    presence: () => flotilla.usePresence(group, (presence) => isVisited(presence, row)),
    connection: () => flotilla.useConnection(group, (status) => status.phase),
    users: () => flotilla.useUsers(group),
    status: () => flotilla.useSyncStatus(group),
  };
  const result = untrack(() => hooks[hook]());
  const shown = $derived.by(() => {
    if (hook === 'plain') return textOf(board, row);
    if (hook === 'users') return result.current.people.length;
    return hook === 'status' ? result.current.canUndo : result.current;
  });
</script>

<i>{shown}</i>
