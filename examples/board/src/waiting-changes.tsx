/**
 * Keeps the changes that need this page's version while the board still runs an earlier one, and sends them after the
 * upgrade. In the outbox they would hold up all later changes, and an upgrade can take days.
 */
import type { RaftError } from 'flotilla';
import { useConnection, useVersions } from 'flotilla/react';
import { useEffect } from 'react';
import { apply, type Board, type Command, findCard } from './board.ts';
import { type BoardGroup, options, useGroup } from './group.ts';
import { localList } from './local-value.ts';
import type { Change } from './use-changes.ts';

type Waiting = { board: string; version: string | number; command: Command; text: string };

const waiting = localList<Waiting>('waiting changes');
const sent = new WeakSet<Waiting>();
const ownVersion = options.machine.fingerprint ?? options.machine.version;

export const discardWaiting = (board: string) => waiting.remove((item) => item.board === board);
const discard = (item: Waiting) => waiting.remove((other) => other === item);

function isAllowedByOwnRules(board: Board, command: Command) {
  try {
    apply(board, command);
    return true;
  } catch {
    return false;
  }
}

function describe({ columns }: Board, command: Command) {
  if ('text' in command) return command.text;
  if ('title' in command) return command.title;
  const found = 'id' in command && findCard(columns, command.id);
  return found ? `A change to “${found.card.text}”` : 'A change';
}

/** Keeps a failed command if only the board's earlier version is to blame. Returns whether it has. */
export function keepUntilUpgrade(group: BoardGroup, command: Command, { code }: RaftError): boolean {
  if (!group.versions.pendingUpgrade) return false;
  const board = group.optimistic;
  const needsUpgrade = code === 'VERSION_NOT_IN_FORCE' || (code === 'REJECTED' && isAllowedByOwnRules(board, command));
  if (needsUpgrade) waiting.add({ board: group.id, version: ownVersion, command, text: describe(board, command) });
  return needsUpgrade;
}

export function useWaitingChanges() {
  const { id } = useGroup();
  return waiting.useValue().filter(({ board }) => board === id);
}

export function WaitingChanges({ change }: { change: Change }) {
  const items = useWaitingChanges();
  const isUpgraded = useVersions().pendingUpgrade === null;
  // All tabs of this browser have the list, so only the one that is the board's member sends it.
  const isPrimary = useConnection(({ member }) => member.members.some(({ isSelf }) => isSelf));

  function send(item: Waiting) {
    sent.add(item);
    change(item.command, () => discard(item));
  }

  // A command of another version may mean something else in this one, so its user decides.
  const isOwn = (item: Waiting) => item.version === ownVersion;
  useEffect(() => {
    if (isUpgraded && isPrimary) items.filter((item) => isOwn(item) && !sent.has(item)).forEach(send);
  });

  return (
    <section className="refused" aria-label="Waiting changes" aria-live="polite">
      {items.map((item, index) => (
        <article key={index}>
          <p>{item.text}</p>
          {isOwn(item) && !isUpgraded ? (
            <small>Will be saved when the update is complete.</small>
          ) : (
            <>
              <small>Not saved: this change was made during an update.</small>
              <button onClick={() => send(item)}>Try again</button>
            </>
          )}
          <button onClick={() => discard(item)}>Discard</button>
        </article>
      ))}
    </section>
  );
}
