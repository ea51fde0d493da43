/**
 * Offers the changes that the board lost when somebody continued without this browser, or this browser joined them.
 * They are in a copy, which is deleted only if the user chooses that, or if the board has saved every command of it.
 */
import { forgetGroup, type GroupCopy, openGroup } from 'flotilla';
import { useConnection } from 'flotilla/react';
import { type SubmitEvent, useEffect, useState } from 'react';
import type { Board, Command } from './board.ts';
import { Dialog } from './dialogs.tsx';
import { options, useGroup, useReplicated } from './group.ts';
import { hasEveryCommand, type LostChange, lostChanges } from './lost-changes.ts';
import { needsOtherVersion } from './updates.tsx';
import type { Change } from './use-changes.ts';

/** A copy has either its board, or the error of reading it. */
type Copy = GroupCopy<Command> & { board?: Board; error?: unknown };

async function withBoard(copy: GroupCopy<Command>): Promise<Copy> {
  try {
    const group = await openGroup({ machine: options.machine, id: copy.id });
    // `read` fails if the copy halts, as after a rollback. `state` would silently lack the later changes.
    const { value } = await group.read().finally(() => group.close());
    return { ...copy, board: value };
  } catch (error) {
    return { ...copy, error };
  }
}

/** Reading and deleting take turns, because an open copy cannot be deleted. */
let lastTask = Promise.resolve();
function enqueue(task: () => Promise<void>) {
  lastTask = lastTask.then(task).catch(console.warn);
}

export function LostWork({ change }: { change: Change }) {
  const group = useGroup();
  const hasJoined = useConnection(({ phase }) => phase === 'running');
  const [copies, setCopies] = useState<Copy[]>([]);
  const [forgotten, setForgotten] = useState<string[]>([]);

  useEffect(() => {
    if (!hasJoined) return undefined;
    const load = async () => setCopies(await Promise.all((await group.listCopies()).map(withBoard)));
    enqueue(load);
    return group.on('conflict', () => enqueue(load));
  }, [group, hasJoined]);

  function forget({ id }: Copy) {
    setForgotten((ids) => [...ids, id]);
    enqueue(() => forgetGroup(id));
  }

  const kept = copies.filter(({ id }) => !forgotten.includes(id));
  return hasJoined && kept.length > 0 && <Copies copies={kept} change={change} forget={forget} />;
}

function Copies({ copies, change, forget }: { copies: Copy[]; change: Change; forget: (copy: Copy) => void }) {
  // The outbox sends some of a copy's changes by itself, and another user may add the same ones.
  const saved = useReplicated();
  const visible = useReplicated(undefined, { optimistic: true });
  const isIn = (board: Board, copy: Copy) => copy.board !== undefined && hasEveryCommand(board, copy.board, copy);
  useEffect(() => {
    copies.filter((copy) => isIn(saved, copy)).forEach(forget);
  });

  // One at a time, because several copies can have the same changes.
  const needed = copies.filter((copy) => !isIn(visible, copy));
  for (const copy of needed) {
    const changes = copy.board ? lostChanges(visible, copy.board, copy) : [];
    if (changes.length > 0)
      return <Offer key={copy.id} changes={changes} change={change} forget={() => forget(copy)} />;
  }
  return needed.map((copy) => <KeptCopy key={copy.id} copy={copy} forget={() => forget(copy)} />);
}

function whyKept({ board, error }: Copy) {
  if (board) return 'This page finds nothing in it to add, but details may differ, such as the order of cards.';
  if (needsOtherVersion(error))
    return 'Its changes need another version of the app, and will be offered after an update.';
  return 'It may have changes that the shared board lacks, but this page could not read it.';
}

function KeptCopy({ copy, forget }: { copy: Copy; forget: () => void }) {
  return (
    <section className="lost" aria-label="Kept copy">
      <h2>This browser keeps an earlier copy of the board</h2>
      <p>{whyKept(copy)}</p>
      <div>
        <Dialog label="Delete the copy">
          <p>Any changes that only this copy has are lost for good. The shared board stays as it is.</p>
          <button className="danger" onClick={forget}>
            Delete
          </button>
        </Dialog>
      </div>
    </section>
  );
}

function Offer({ changes, change, forget }: { changes: LostChange[]; change: Change; forget: () => void }) {
  /** Resolves with true once a change is on disk, and with false if the board refuses it. */
  async function store(command: Command): Promise<boolean> {
    let isAccepted = false;
    await new Promise<void>((done) => {
      isAccepted = change(command, done);
      // A card whose column is full goes to the first column.
      if (!isAccepted && command.op === 'add') isAccepted = change({ ...command, to: 'todo' }, done);
      if (!isAccepted) done();
    });
    return isAccepted;
  }

  async function add(event: SubmitEvent<HTMLFormElement>) {
    event.preventDefault();
    const ticked = new FormData(event.currentTarget);
    const chosen = changes.filter(({ command }) => ticked.has(nameOf(command)));
    const stored = await Promise.all(chosen.map(({ command }) => store(command)));
    // A refused change stays on offer until the user unticks it.
    if (stored.every(Boolean)) forget();
  }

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
        <small>Changes that are unticked or not listed, such as the order of cards, are then deleted.</small>
      </p>
    </form>
  );
}

const nameOf = (command: Command) => `${command.op} ${'id' in command ? command.id : ''}`;
