/** What users see. While `isBlocked`, the state may be stale: hide it, but keep the form and its input. */
import { type RaftError, trackSync } from 'flotilla';
import { hooksFor } from 'flotilla/react';
import { type SyntheticEvent, useState, useSyncExternalStore } from 'react';
import { freeSeats, hasGuest, machine, maxSeats } from './rules.ts';

const { useGroup, useReplicated } = hooksFor(machine);

export function View({ isBlocked }: { isBlocked: boolean }) {
  // The optimistic state includes this tab's unsaved changes.
  const state = useReplicated((state) => state, { optimistic: true });
  const [seats, setSeats] = useState('1');
  const [error, setError] = useState<RaftError>();
  const isInvalid = (field: string) => error?.issues?.some(({ path }) => path[0] === field);

  const sync = trackSync(useGroup(), {
    noun: 'guest list',
    // A change that is refused later is listed with these words.
    describe: (command) => (command.op === 'join' ? `Sign up ${command.name}` : 'Remove a guest'),
    // A draft's text and id survive a reload. Null means that it is saved already.
    drafts: {
      command: ({ id, text }, now) => (hasGuest(now, id) ? null : { op: 'join', id, name: text, seats: Number(seats) }),
    },
  });
  const draft = sync.draft('name');
  const name = useSyncExternalStore(draft.subscribe, draft.getSnapshot);

  function signUp(event: SyntheticEvent) {
    event.preventDefault();
    // Without a draft, call `sync.submit(command, { quiet: true })`, with an id from `crypto.randomUUID()`.
    const { error } = draft.submit({ quiet: true });
    setError(error);
    if (!error) setSeats('1');
  }

  return (
    <>
      <title>Friday dinner</title>
      <section>
        <h1>Friday dinner</h1>
        <p>First come, first served. Share this page to invite your friends.</p>
        <form onSubmit={signUp} noValidate>
          <label>
            Your name
            <input
              value={name ?? ''}
              onChange={({ target }) => draft.type(target.value)}
              aria-invalid={isInvalid('name')}
              data-reload-safe
            />
          </label>
          <label>
            Seats
            <input
              type="number"
              min="1"
              value={seats}
              onChange={({ target }) => setSeats(target.value)}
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
                <small>{seats === 1 ? '1 seat' : `${seats} seats`}</small>
                <button aria-label={`Remove ${name}`} onClick={() => sync.submit({ op: 'remove', id })}>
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
