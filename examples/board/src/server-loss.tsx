/** The ways out for a hosted board that its server has lost or deleted. */
import { createGroup, type RaftError } from 'flotilla';
import { useState } from 'react';
import { useNavigate } from 'react-router';
import { type Board, columnIds, type Command, emptyBoard } from './board.ts';
import { Dialog } from './dialogs.tsx';
import { options, sentenceOf, useGroup } from './group.ts';
import { keepRefused } from './refused-cards.tsx';

export function ContinueFromHere({ reopen }: { reopen: () => void }) {
  const group = useGroup();
  const [error, setError] = useState<unknown>();
  const recover = () => group.recover({ acceptDataLoss: true }).then(reopen, setError);
  return (
    <Dialog label="Continue from this browser">
      <p>
        The site's owner may be able to restore this board from a backup. If you can, ask them, and wait: this browser
        keeps your changes meanwhile.
      </p>
      <p>
        If you continue now, the board continues as you see it here, and{' '}
        <b>loses the changes that this browser has not seen</b>. Users who have such changes are offered to add them
        again. Agree with the others on who continues: it should be the person who used the board last.
      </p>
      {error !== undefined && <p role="alert">{sentenceOf(error)}</p>}
      <button className="danger" onClick={recover}>
        Continue, and accept the loss
      </button>
    </Dialog>
  );
}

/** Returns the commands that turn an empty board into this one. */
function commandsFor({ title, columns }: Board): Command[] {
  const cards = columnIds.flatMap((to) =>
    columns[to].map((card): Command => ({ op: 'add', ...card, to, before: null, isUndo: true })),
  );
  return [{ op: 'rename', title: `${title} (copy)`, was: emptyBoard.title, isUndo: true }, ...cards];
}

/** Returns the id of the new board. It offers any card that it has refused, as in a column above its limit. */
async function createCopy(board: Board) {
  const copy = await createGroup(options);
  const send = (command: Command) =>
    copy.propose(command).catch((error: RaftError) => {
      if (error.outcome === 'not-done') keepRefused(copy.id, command, error.userMessage);
    });
  await Promise.all(commandsFor(board).map(send));
  copy.close();
  return copy.id;
}

export function CopyToNewBoard() {
  const group = useGroup();
  const navigate = useNavigate();
  const [isCopying, setCopying] = useState(false);
  const [error, setError] = useState<unknown>();
  async function copy() {
    setCopying(true);
    try {
      await navigate(`/boards/${await createCopy(group.optimistic)}`);
    } catch (reason) {
      setError(reason);
      setCopying(false);
    }
  }
  return (
    <Dialog label="Copy to a new board" className="primary">
      <p>
        This board cannot be saved again. A copy has the cards that you see here, including your unsaved changes, and a
        new link to share.
      </p>
      {error !== undefined && <p role="alert">{sentenceOf(error)}</p>}
      <button className="primary" onClick={copy} disabled={isCopying}>
        Copy
      </button>
    </Dialog>
  );
}
