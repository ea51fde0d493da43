/**
 * Resolves a room conflict: tabs that could not see each other have each created a group under one name. Shows both,
 * opens the one that the user chooses, and unlists the other.
 */
import { type Group, type GroupId, RaftError } from 'flotilla';
import { type ReactElement, useState } from 'react';

/**
 * For each group: one of which all members have left meanwhile cannot be put away by somebody who was never in it.
 * Under a name with a capital at the beginning, the search waits 10 s, and 10 more for some others who are there,
 * before it goes on to the plain name.
 */
const timeoutMs = 90_000;

function sentenceFor(error: unknown): string {
  if (!(error instanceof RaftError)) return String(error);
  return error.code === 'ABORTED' ? 'One of the two groups is not responding. Reload the page.' : error.userMessage;
}

interface SameNameProps {
  readonly groups: NonNullable<RaftError['groups']>;
  /** Opens one of the groups by its id. */
  readonly open: (
    id: GroupId,
    signal: AbortSignal,
  ) => Promise<Pick<Group<unknown, never, unknown>, 'setFindable' | 'close'>>;
}

export function SameName({ groups, open }: SameNameProps): ReactElement {
  const [problem, setProblem] = useState('');
  const [isChoosing, setIsChoosing] = useState(false);
  const choose = async (chosen: GroupId): Promise<void> => {
    setProblem('');
    setIsChoosing(true);
    await open(chosen, AbortSignal.timeout(timeoutMs));
    for (const { id } of groups) {
      if (id === chosen) continue;
      const other = await open(id, AbortSignal.timeout(timeoutMs));
      await other.setFindable(false);
      other.close();
    }
    // The name leads to the chosen one now.
    location.reload();
  };
  return (
    <section role="alert" aria-label="Name conflict">
      <p>Two groups were created separately with this name. Which one do you want to keep using?</p>
      <ul>
        {groups.map(({ id, members, people, changedAt, entries }) => (
          <li key={id}>
            <button
              disabled={isChoosing}
              onClick={() => {
                choose(id).catch((error: unknown) => {
                  setIsChoosing(false);
                  setProblem(sentenceFor(error));
                });
              }}
            >
              {people.length > 0 ? people.join(', ') : `${members} ${members === 1 ? 'browser' : 'browsers'}`}
            </button>{' '}
            {changedAt === null ? 'still empty' : `last changed ${new Date(changedAt).toLocaleString()}`}, {entries}{' '}
            entries
          </li>
        ))}
      </ul>
      <p className="quiet">The other group keeps its data and stays in the group list of every browser that has it.</p>
      {isChoosing && <p>Unlisting the other group. This can take half a minute…</p>}
      <p className="error">{problem}</p>
    </section>
  );
}
