/** What users see. While `isBlocked`, the state may be stale: hide it, but keep the form and its input. */
import { formDraft, type RaftError, trackSync } from 'flotilla';
import { hooksFor } from 'flotilla/react';
import { type SyntheticEvent, useRef, useState, useSyncExternalStore } from 'react';
import { freeSeats, machine, maxSeats } from './rules.ts';

const { useGroup, useReplicated } = hooksFor(machine);

export function View({ isBlocked }: { isBlocked: boolean }) {
  const group = useGroup();
  // The optimistic state includes this tab's unsaved changes.
  const state = useReplicated((state) => state, { optimistic: true });
  // Until a guest is in the saved state, somebody else may get the seats.
  const saved = useReplicated((state) => state.guests);
  const isSaved = (id: string) => saved.some((guest) => guest.id === id);
  const nameField = useRef<HTMLInputElement>(null);
  const [error, setError] = useState<RaftError>();
  const isInvalid = (field: string) => error?.issues?.some(({ path }) => path[0] === field);

  const sync = trackSync(group, {
    noun: 'guest list',
    // A change that is refused later is listed with these words.
    describe: ({ op, name = 'a guest' }) => (op === 'join' ? `Sign up ${name}` : `Remove ${name}`),
  });
  // The draft keeps the form across reloads and crashes. `edit` fills it from a change that was refused later.
  // Put every field in it: `data-reload-safe` lets a deployment reload the page while the form is half-typed.
  const draft = formDraft(group, 'sign-up', {
    initial: { name: '', seats: '1' },
    edit: (command) => (command.op === 'join' ? { name: command.name, seats: String(command.seats) } : undefined),
    onEdit: () => nameField.current?.focus(),
  });
  const form = useSyncExternalStore(draft.subscribe, draft.getSnapshot);

  function signUp(event: SyntheticEvent) {
    event.preventDefault();
    const guest = { id: crypto.randomUUID(), name: form.name, seats: Number(form.seats) };
    setError(draft.submit({ op: 'join', ...guest }, { quiet: true }).error);
  }

  return (
    <>
      <title>Friday dinner</title>
      <section>
        <h1>Friday dinner</h1>
        <p>First come, first served. Share this page to invite your friends.</p>
        <form onSubmit={signUp} noValidate data-reload-safe>
          <label>
            Your name
            <input
              ref={nameField}
              value={form.name}
              onChange={({ target }) => draft.set({ name: target.value })}
              aria-invalid={isInvalid('name')}
            />
          </label>
          <label>
            Seats
            <input
              type="number"
              min="1"
              value={form.seats}
              onChange={({ target }) => draft.set({ seats: target.value })}
              aria-invalid={isInvalid('seats')}
            />
          </label>
          <button className="primary">Sign up</button>
          {error && (
            <p className="error" role="alert">
              {error.issues?.map(({ message }) => message).join(' ') ?? error.userMessage}
            </p>
          )}
        </form>
      </section>
      {!isBlocked && (
        <section>
          <h2>
            {freeSeats(state)} of {maxSeats} seats free
          </h2>
          {state.guests.length === 0 && <p>Nobody has signed up yet.</p>}
          <ul>
            {state.guests.map(({ id, name, seats }) => (
              <li key={id}>
                <b>{name}</b>
                {!isSaved(id) && <small className="unsaved">Not saved yet</small>}
                <small>{seats === 1 ? '1 seat' : `${seats} seats`}</small>
                <button aria-label={`Remove ${name}`} onClick={() => sync.submit({ op: 'remove', id, name })}>
                  Remove
                </button>
              </li>
            ))}
          </ul>
        </section>
      )}
    </>
  );
}
