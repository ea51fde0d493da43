<!-- What users see. While `isBlocked`, the state may be stale: hide it, but keep the form and its input. -->
<script lang="ts">
  import { formDraft, type RaftError, trackSync } from 'flotilla';
  import { useReplicated } from 'flotilla/svelte';
  import type { AppGroup } from './group.ts';
  import { freeSeats, maxSeats } from './rules.ts';

  const { group, isBlocked }: { group: AppGroup; isBlocked: boolean } = $props();

  // The optimistic state includes this tab's unsaved changes.
  const shared = useReplicated(() => group, { optimistic: true });
  // Until a guest is in the saved state, somebody else may get the seats.
  const saved = useReplicated(() => group);
  const isSaved = (id: string) => saved.current.guests.some((guest) => guest.id === id);
  let nameField: HTMLInputElement;
  let error = $state.raw<RaftError>();
  const isInvalid = (field: string) => error?.issues?.some(({ path }) => path[0] === field);

  $effect.pre(() => {
    trackSync(group, {
      noun: 'guest list',
      // A change that is refused later is listed with these words.
      describe: ({ op, name = 'a guest' }) => (op === 'join' ? `Sign up ${name}` : `Remove ${name}`),
    });
  });
  // The draft keeps the form across reloads and crashes. `edit` fills it from a change that was refused later.
  // Put every field in it: `data-reload-safe` lets a deployment reload the page while the form is half-typed.
  const draft = $derived(
    formDraft(group, 'sign-up', {
      initial: { name: '', seats: 1 },
      edit: (command) => (command.op === 'join' ? { name: command.name, seats: command.seats } : undefined),
      onEdit: () => nameField.focus(),
    }),
  );

  function signUp(event: SubmitEvent) {
    event.preventDefault();
    error = draft.submit({ op: 'join', id: crypto.randomUUID(), ...$draft }, { quiet: true }).error;
  }
</script>

<svelte:head>
  <title>Friday dinner</title>
</svelte:head>

<section>
  <h1>Friday dinner</h1>
  <p>First come, first served. Share this page to invite your friends.</p>
  <form onsubmit={signUp} novalidate data-reload-safe>
    <label>
      Your name
      <input bind:this={nameField} bind:value={$draft.name} aria-invalid={isInvalid('name')} />
    </label>
    <label>
      Seats
      <input type="number" min="1" bind:value={$draft.seats} aria-invalid={isInvalid('seats')} />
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
          {#if !isSaved(id)}<small class="unsaved">Not saved yet</small>{/if}
          <small>{seats === 1 ? '1 seat' : `${seats} seats`}</small>
          <button aria-label="Remove {name}" onclick={() => trackSync(group).submit({ op: 'remove', id, name })}>
            Remove
          </button>
        </li>
      {/each}
    </ul>
  </section>
{/if}
