/** Draws a board from plain data, in the same way on the server and in the browser. */
import { changeRole } from '@/app/actions';
import { cards, type Command, type Round } from '@/lib/poker';

export interface TableView {
  readonly board: string;
  readonly me: { readonly id: string; readonly role: string };
  readonly users: readonly { readonly id: string; readonly name: string; readonly role: string }[];
  readonly round: Round;
}

interface TableProps extends TableView {
  readonly status: string;
  readonly problem?: string;
  /** Absent until the group is open in this browser. */
  readonly propose?: (command: Command) => void;
}

/** The roles of users. The backend is also in `users`, with a role that is not listed here. */
const titles: Readonly<Record<string, string>> = { facilitator: 'Facilitator', editor: 'Player', reader: 'Observer' };

function summaryOf({ votes, isRevealed }: Round): string {
  const all = Object.values(votes);
  if (!isRevealed) return all.length === 1 ? '1 card played' : `${all.length} cards played`;
  const points = all.map(Number).filter(Number.isFinite);
  return points.length === 0 ? 'No estimate' : `Average ${(points.reduce((a, b) => a + b) / points.length).toFixed(1)}`;
}

export function Table({ board, me, users, round, status, problem, propose }: TableProps) {
  const { story, votes, isRevealed } = round;
  const isFacilitator = me.role === 'facilitator';
  const players = users.filter(({ role }) => role in titles);
  return (
    <>
      <section className="felt">
        <h2>{story || 'No story yet'}</h2>
        <p>{summaryOf(round)}</p>
        <ul aria-label="Players">
          {players.map(({ id, name, role }) => (
            <li key={id} aria-label={name}>
              <span className={`card ${id in votes ? (isRevealed ? 'face' : 'back') : 'empty'}`}>
                {id in votes && (isRevealed ? votes[id] : '✓')}
              </span>
              <strong>{id === me.id ? `${name} (you)` : name}</strong>
              <small>{titles[role]}</small>
              {isFacilitator && id !== me.id && <RoleButtons board={board} user={id} role={role} />}
            </li>
          ))}
        </ul>
      </section>
      <fieldset className="hand" aria-label="Your cards" disabled={!propose || isRevealed || me.role === 'reader'}>
        {cards.map((card) => (
          <button
            key={card}
            className="card"
            aria-pressed={votes[me.id] === card}
            onClick={() => propose?.({ op: 'vote', card, story: round.story })}
          >
            {card}
          </button>
        ))}
      </fieldset>
      {isFacilitator && (
        <form action={(form) => propose?.({ op: 'start', story: String(form.get('story')) })}>
          <fieldset className="panel row" aria-label="Facilitator" disabled={!propose}>
            <input
              name="story"
              aria-label="Next story"
              placeholder="Next story"
              pattern=".{0,200}"
              title="At most 200 characters"
              required
            />
            <button>Start round</button>
            <button
              type="button"
              className="primary"
              disabled={isRevealed || !(me.id in votes)}
              onClick={() => propose?.({ op: 'reveal', story: round.story })}
            >
              Reveal
            </button>
          </fieldset>
        </form>
      )}
      {problem && (
        <p className="notice" role="alert">
          {problem}
        </p>
      )}
      <p role="status" className={status === 'Live' ? 'live' : undefined}>
        {status}
      </p>
    </>
  );
}

/** A form for a server action, which also works without JavaScript. */
function RoleButtons({ board, user, role }: { board: string; user: string; role: string }) {
  return (
    <form action={changeRole}>
      <input type="hidden" name="board" value={board} />
      <input type="hidden" name="user" value={user} />
      <button name="role" value={role === 'reader' ? 'editor' : 'reader'}>
        {role === 'reader' ? 'Make player' : 'Make observer'}
      </button>
      <button name="role" value="removed">
        Remove
      </button>
    </form>
  );
}
