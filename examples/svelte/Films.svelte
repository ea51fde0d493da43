<script>
  import { hooksFor, useConnection, useReplicated } from 'flotilla/svelte';
  import { films } from './films.ts';

  const group = hooksFor(films).useGroup();
  const votes = useReplicated(group);
  const connection = useConnection(group);
  let film = $state('');
  let problem = $state('');

  function vote(name) {
    problem = '';
    group.current.propose(name).catch((error) => (problem = error.userMessage));
  }

  function suggest(event) {
    event.preventDefault();
    vote(film);
    film = '';
  }
</script>

<h1>Which film?</h1>
{#each Object.entries(votes.current) as [name, count] (name)}
  <p><button onclick={() => vote(name)}>{name}: {count}</button></p>
{/each}
<form onsubmit={suggest}><input bind:value={film} aria-label="A film" required /> <button>Suggest</button></form>
<p><a href={location.href} target="_blank">A link to share</a></p>
<p role="status">{connection.current?.noLeader}</p>
<p role="alert">{problem}</p>
