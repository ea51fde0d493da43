<!-- What users see. While `isBlocked`, the state may be stale: hide it, but keep the form and its input. -->
<script lang="ts">
  import { type RaftError, trackSync } from 'flotilla';
  import { useReplicated } from 'flotilla/svelte';
  import type { AppGroup } from './group.ts';
  import { freeSeats, hasGuest, maxSeats } from './rules.ts';

  const { group, isBlocked }: { group: AppGroup; isBlocked: boolean } = $props();

  // The optimistic state includes this tab's unsaved changes.
  const shared = useReplicated(() => group, { optimistic: true });
  let seats = $state(1);
  let error = $state.raw<RaftError>();
  const isInvalid = (field: string) => error?.issues?.some(({ path }) => path[0] === field);

  const sync = $derived(
    trackSync(group, {
      noun: 'guest list',
      // A change that is refused later is listed with these words.
      describe: (command) => (command.op === 'join' ? `Sign up ${command.name}` : 'Remove a guest'),
      // A draft's text and id survive a reload. Null means that it is saved already.
      drafts: { command: ({ id, text }, now) => (hasGuest(now, id) ? null : { op: 'join', id, name: text, seats }) },
    }),
  );
  const draft = $derived(sync.draft('name'));

  function signUp(event: SubmitEvent) {
    event.preventDefault();
    // Without a draft, call `sync.submit(command, { quiet: true })`, with an id from `crypto.randomUUID()`.
    error = draft.submit({ quiet: true }).error;
    if (!error) seats = 1;
  }
</script>

<svelte:head><title>Friday dinner</title></svelte:head>

<section>
  <h1>Friday dinner</h1>
  <p>First come, first served. Share this page to invite your friends.</p>
  <form onsubmit={signUp} novalidate>
    <label>
      Your name
      <input
        bind:value={() => $draft ?? '', (text) => draft.type(text)}
        aria-invalid={isInvalid('name')}
        data-reload-safe
      />
    </label>
    <label>
      Seats
      <input type="number" min="1" bind:value={seats} aria-invalid={isInvalid('seats')} />
    </label>
    <button class="primary">Sign up</button>
    {#if error}
      <p class="error" role="alert">{error.issues?.map(({ message }) => message).join(' ') ?? error.userMessage}</p>
    {/if}
  </form>
</section>
{#if !isBlocked}
  <section>
    <h2>{freeSeats(shared.current)} of {maxSeats} seats free</h2>
    {#if shared.current.guests.length === 0}<p>Nobody has signed up yet.</p>{/if}
    <ul>
      {#each shared.current.guests as { id, name, seats } (id)}
        <li>
          <b>{name}</b>
          <small>{seats === 1 ? '1 seat' : `${seats} seats`}</small>
          <button aria-label="Remove {name}" onclick={() => sync.submit({ op: 'remove', id })}>Remove</button>
        </li>
      {/each}
    </ul>
  </section>
{/if}
