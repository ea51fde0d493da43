<script>
  import { openFromUrl } from 'flotilla';
  import { useOpenGroup, useReplicated, useSyncStatus } from 'flotilla/svelte';
  import { machine, markIn, teamOf, winnerOf } from './rules.js';

  const player = (localStorage.player ??= crypto.randomUUID());
  const opened = useOpenGroup(openFromUrl, { machine, signaling: '/signaling', outbox: true }, 'game');
  const game = useReplicated(opened, { optimistic: true });
  const sync = useSyncStatus(opened, {
    noun: 'game',
    // A late move makes no sense in a later position.
    onError: (error, command) => command.op !== 'move',
    onResult(team, command, predicted) {
      if (command.op === 'join' && team !== predicted) return `Somebody was faster, so you play ${team}.`;
    },
  });
</script>

<h1>Tic-tac-toe</h1>
<div use:sync.current.show></div>
{#if sync.current.state !== 'blocked'}
  {#if winnerOf(game.current)}
    <h2>{winnerOf(game.current)} has won</h2>
  {:else if teamOf(game.current, player)}
    <h2>You play {teamOf(game.current, player)}</h2>
  {:else}
    <button onclick={() => sync.current.submit({ op: 'join', player })}>Play</button>
  {/if}
  <div id="grid">
    {#each { length: 9 }, cell}
      <button aria-label="Square {cell + 1}" onclick={() => sync.current.submit({ op: 'move', player, cell })}>
        {markIn(game.current, cell)}
      </button>
    {/each}
  </div>
{/if}
