<script>
  import { hooksFor, usePresence, useReplicated } from 'flotilla/svelte';
  import { films, nameOf } from './films.ts';
  import Status from './Status.svelte';

  const { submit, blocked } = $props();
  const group = hooksFor(films).useGroup();
  const poll = useReplicated(group, { optimistic: true });
  const presence = usePresence(group);
  let film = $state('');

  function suggest(event) {
    event.preventDefault();
    if (!submit(film).error) film = '';
  }
</script>

<h1>Which film?</h1>
{#if !blocked}
  <label data-reload-safe>Title <input bind:value={() => poll.current.title, (title) => submit({ title })} /></label>
  {#each Object.entries(poll.current.votes) as [name, count] (name)}
    <p><button onclick={() => submit(name)}>{name}: {count}</button></p>
  {/each}
{/if}
<form onsubmit={suggest}><input bind:value={film} aria-label="A film" required /> <button>Suggest</button></form>
<p><a href={location.href} target="_blank">A link to share</a></p>
<label data-reload-safe>
  Your name <input maxlength="60" bind:value={() => nameOf(presence.current.self), (name) => presence.set({ name })} />
</label>
<Status />
