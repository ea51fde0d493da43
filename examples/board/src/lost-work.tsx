/** Offers the changes that the board lost when somebody continued without this browser, or this browser joined them. */
import { forgetGroup, type GroupCopy, openGroup } from 'flotilla';
import { useConnection } from 'flotilla/react';
import { type SubmitEvent, useEffect, useState } from 'react';
import { type Board, type Command, machine } from './board.ts';
import { useGroup, usePending, useReplicated } from './group.ts';
import { lostChanges } from './lost-changes.ts';
import type { Change } from './use-changes.ts';

type Copy = GroupCopy<Command> & { board: Board };

async function withBoard(copy: GroupCopy<Command>): Promise<Copy> {
  const group = await openGroup({ machine, id: copy.id });
  const board = group.state;
  group.close();
  return { ...copy, board };
}

export function LostWork({ change }: { change: Change }) {
  const group = useGroup();
  // Flotilla stores a copy just before this browser has joined the board again.
  const hasJoined = useConnection(({ phase }) => phase === 'running');
  const [copies, setCopies] = useState<Copy[]>([]);

  useEffect(() => {
    if (!hasJoined) return;
    const load = async () => Promise.all((await group.listCopies()).map(withBoard));
    load().then(setCopies, console.warn);
  }, [group, hasJoined]);

  function forget({ id }: Copy) {
    setCopies((all) => all.filter((copy) => copy.id !== id));
    forgetGroup(id).catch(console.warn);
  }

  // One at a time, because several copies can have the same changes.
  const [copy] = copies;
  return hasJoined && copy && <Offer key={copy.id} copy={copy} change={change} forget={() => forget(copy)} />;
}

function Offer({ copy, change, forget }: { copy: Copy; change: Change; forget: () => void }) {
  // The outbox sends some of the copy's changes by itself, and another user may add the same ones.
  const changes = lostChanges(useReplicated(undefined, { optimistic: true }), copy.board, copy);
  const isNeedless = usePending().length === 0 && changes.length === 0;
  useEffect(() => {
    if (isNeedless) forget();
  });

  function add(event: SubmitEvent<HTMLFormElement>) {
    event.preventDefault();
    const ticked = new FormData(event.currentTarget);
    const chosen = changes.filter(({ command }) => ticked.has(nameOf(command)));
    // The copy stays until all of them are on disk. A card whose column is full goes to the first column.
    const stored = chosen.map(
      ({ command }) =>
        new Promise<void>((done) => {
          if (!change(command, done) && command.op === 'add') change({ ...command, to: 'todo' }, done);
        }),
    );
    void Promise.all(stored).then(forget);
  }

  if (changes.length === 0) return null;
  return (
    <form className="lost" aria-label="Lost changes" onSubmit={add}>
      <h2>This browser has changes that the shared board lacks</h2>
      {changes.map(({ command, label, isDoubtful }) => (
        <label key={nameOf(command)}>
          <input type="checkbox" name={nameOf(command)} defaultChecked={!isDoubtful} />
          <span>
            {label} {isDoubtful && <small>Somebody else may have changed or removed this.</small>}
          </span>
        </label>
      ))}
      <p>
        <button className="primary">Add to the board</button>{' '}
        <small>Changes that you leave unticked are deleted.</small>
      </p>
    </form>
  );
}

const nameOf = (command: Command) => `${command.op} ${'id' in command ? command.id : ''}`;
