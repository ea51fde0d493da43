<script>
  import { hooksFor, useReplicated } from 'flotilla/svelte';
  import { films } from './films.ts';

  const group = hooksFor(films).useGroup();
  const votes = useReplicated(group);
  let film = $state('');

  function suggest(event) {
    event.preventDefault();
    group.current.propose(film);
    film = '';
  }
</script>

<h1>Which film?</h1>
{#each Object.entries(votes.current) as [name, count] (name)}
  <p><button onclick={() => group.current.propose(name)}>{name}: {count}</button></p>
{/each}
<form onsubmit={suggest}><input bind:value={film} aria-label="A film" required /> <button>Suggest</button></form>
<p><a href={location.href} target="_blank">A link to share</a></p>
