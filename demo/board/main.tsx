/**
 * A shared board. Changes appear optimistically, before they commit. If two changes conflict, the machine rejects one,
 * and the sync status keeps it for its user.
 */
import { useUsers, usePresence, useReplicated, useSyncStatus } from 'flotilla/react';
import { Fragment, type ReactElement, type SubmitEvent, useEffect, useState } from 'react';
import { Header } from '../shared/header.tsx';
import { here } from '../shared/online-users.tsx';
import { showPage } from '../shared/page.tsx';
import { UsersPanel } from '../shared/users-panel.tsx';
import { BoardCard } from './card.tsx';
import { type Drag, placeBeside, useDragging } from './dragging.ts';
import { type Card, type Column, columns } from './earlier-machines.ts';
import { board, seenIn } from './machine.ts';
import { fields, syncOptions, useDraft, useSync } from './sync.ts';
import type { Board, Place } from './third-machine.ts';
import './board.css';

const hints: Readonly<Record<Column, string>> = {
  'To do': 'What needs doing? Type the first card and press Enter.',
  Doing: 'Drag a card here when you start on it.',
  Done: 'Drag it here when it is finished.',
};

function BoardPage(): ReactElement {
  const { name, cards } = useReplicated<Board>(undefined, { optimistic: true });
  const mayWrite = useUsers().me?.role !== 'reader';
  const { submit } = useSync();
  const { undo, canUndo } = useSyncStatus();
  const [open, setOpen] = useState<string | null>(null);
  // Another user may remove the open card. The sync status then keeps its text.
  if (open !== null && seenIn(cards, open) === null) setOpen(null);

  const move = (id: string, to: Place): void => {
    const saw = seenIn(cards, id);
    if (to.column !== saw?.column || to.before !== saw.before) submit({ op: 'move', id, ...to, saw });
  };
  const { drag, handlers } = useDragging(move);
  useShown(drag, open);

  return (
    <>
      <Header kind="board" name={name} mayRename={mayWrite}>
        {mayWrite && (
          <button disabled={!canUndo} title="Undo your last change" onClick={undo}>
            Undo
          </button>
        )}
      </Header>
      <main className="board" {...handlers}>
        {columns.map((column) => (
          <ColumnView key={column} {...{ column, cards, drag, open, mayWrite, move, setOpen }} />
        ))}
      </main>
      <UsersPanel />
    </>
  );
}

/** Publishes, as presence, which card this user is working on. */
function useShown(drag: Drag | null, open: string | null): void {
  const update = usePresence(here, (presence) => presence.update);
  const to = drag?.id ?? open;
  const does = drag !== null ? 'moves' : open !== null ? 'edits' : null;
  useEffect(() => update({ does, to }), [update, does, to]);
}

interface ColumnProps {
  readonly column: Column;
  /** Of all columns. */
  readonly cards: readonly Card[];
  readonly drag: Drag | null;
  /** The id of the card whose form has the focus. */
  readonly open: string | null;
  readonly mayWrite: boolean;
  readonly move: (id: string, to: Place) => void;
  readonly setOpen: (id: string | null) => void;
}

function ColumnView({ column, cards, drag, open, mayWrite, move, setOpen }: ColumnProps): ReactElement {
  const own = cards.filter((card) => card.column === column);
  const dropBefore = drag?.to?.column === column ? drag.to.before : undefined;
  return (
    <section aria-label={column} data-column={column}>
      <h2>
        {column} <small className="quiet">{own.length}</small>
      </h2>
      <ul>
        {own.map((card) => (
          <Fragment key={card.id}>
            {dropBefore === card.id && <DropMark />}
            <BoardCard
              {...{ card, cards, mayWrite, setOpen }}
              drag={drag?.id === card.id ? drag : null}
              isOpen={open === card.id}
              press={(key) => {
                const to = placeBeside(cards, card, key);
                if (to !== null) move(card.id, to);
              }}
            />
          </Fragment>
        ))}
        {dropBefore === null && <DropMark />}
      </ul>
      {cards.length === 0 && <p className="quiet">{hints[column]}</p>}
      {mayWrite && <NewCard column={column} isFirst={cards.length === 0 && column === columns[0]} />}
    </section>
  );
}

/** Shows where the card goes, and brings the place into view. */
function DropMark(): ReactElement {
  return <li className="drop-mark" aria-hidden="true" ref={(mark) => mark?.scrollIntoView({ block: 'nearest' })} />;
}

interface NewCardProps {
  readonly column: Column;
  /** On an empty board, users can write at once. */
  readonly isFirst: boolean;
}

function NewCard({ column, isFirst }: NewCardProps): ReactElement {
  const [draft, title = ''] = useDraft(fields.newCard(column));
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    draft.submit();
  };
  return (
    <form className="new-card" data-reload-safe onSubmit={submit}>
      <input
        aria-label={`New card in ${column}`}
        placeholder="Add a card"
        value={title}
        autoComplete="off"
        autoFocus={isFirst}
        onChange={({ target }) => draft.type(target.value)}
      />
      <button aria-label={`Add to ${column}`}>+</button>
    </form>
  );
}

showPage('board', board, <BoardPage />, syncOptions);
