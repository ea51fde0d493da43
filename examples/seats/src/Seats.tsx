/** The seating plan. */
import { trackSync } from 'flotilla';
import { useUsers } from 'flotilla/react';
import { useGroup, useReplicated, viewOnly } from './group.ts';
import { type Command, may, seats } from './rules.ts';

export function Seats() {
  const { submit } = trackSync(useGroup());
  const { me, people } = useUsers();
  // The optimistic state includes this tab's unsaved changes.
  const state = useReplicated((state) => state, { optimistic: true });
  const saved = useReplicated(({ holders }) => holders);

  function describe(holder: string | undefined) {
    if (holder === undefined) return 'Free';
    if (holder === me?.id) return 'You';
    return people.find(({ id }) => id === holder)?.name || 'Taken';
  }

  function send(command: Command) {
    const isForAnother = command.op === 'cancel' && command.holder !== me?.id;
    if (!isForAnother || confirm(`${command.seat} is somebody else's seat. Cancel the booking?`)) submit(command);
  }

  return (
    <section className="card">
      <h2>
        {seats.length - Object.keys(state.holders).length} of {seats.length} seats free
      </h2>
      <p>{me?.role === 'reader' ? viewOnly : 'Choose a seat to book it, and again to cancel.'}</p>
      <div className="seats">
        {seats.map((seat) => {
          const holder = state.holders[seat];
          // Until a booking is saved, somebody else may get the seat.
          const isSaved = holder === saved[seat];
          const command: Command = holder ? { op: 'cancel', seat, holder } : { op: 'book', seat };
          return (
            <button
              key={seat}
              className={isSaved ? holder && 'taken' : 'unsaved'}
              aria-pressed={isSaved && me !== null && holder === me.id}
              disabled={!me || !may(state, command, me)}
              onClick={() => send(command)}
            >
              <b>{seat}</b> <small>{isSaved ? describe(holder) : 'Unsaved'}</small>
            </button>
          );
        })}
      </div>
    </section>
  );
}
