/** The columns and their cards, which are edited in place and dragged with dnd-kit. */
import { move } from '@dnd-kit/helpers';
import { DragDropProvider, type DragMoveEvent, useDroppable } from '@dnd-kit/react';
import { useVersions } from 'flotilla/react';
import { type ReactNode, type SubmitEvent, useState } from 'react';
import { type ColumnId, type Columns, columnIds, columnRules, findCard, maxTextLength } from './board.ts';
import { CardView } from './card.tsx';
import { useDraft } from './drafts.ts';
import { Announcer, dragSettings } from './dragging.tsx';
import { useReplicated } from './group.ts';
import { Cursors } from './people.tsx';
import { cardAfterDrop, placeInFreeSpace, withCardAt } from './placement.ts';
import type { Change } from './use-changes.ts';

export function BoardColumns({ change }: { change: Change }) {
  const columns = useReplicated((board) => board.columns, { optimistic: true });
  // A drag rearranges a copy of the board, so that other users' changes do not move the cards under the pointer.
  const [dragged, setDragged] = useState<Columns>();
  const [beforeDrag, setBeforeDrag] = useState(columns);

  function drop(id: string) {
    const from = findCard(beforeDrag, id);
    const to = dragged && findCard(dragged, id);
    if (!from || !to || (from.column === to.column && from.before === to.before)) return;
    const before = cardAfterDrop(id, dragged[to.column], columns[to.column]);
    change({ op: 'move', id, from: from.column, to: to.column, before });
  }

  /** Places the card by the pointer's height, and returns true, if it is over a column's free space. */
  function followPointer(operation: DragMoveEvent['operation'], y: number) {
    const id = String(operation.source?.id);
    const place = placeInFreeSpace(operation, y);
    if (place) setDragged((now) => now && withCardAt(now, id, place));
    return place !== null;
  }

  const shown = dragged ?? columns;
  return (
    <DragDropProvider
      {...dragSettings}
      onDragStart={() => {
        setBeforeDrag(columns);
        setDragged(columns);
      }}
      onDragOver={(event) => {
        event.preventDefault(); // React reorders the elements, not dnd-kit
        const isPlaced = followPointer(event.operation, event.operation.position.current.y);
        if (!isPlaced) setDragged((now) => now && move(now, event));
      }}
      onDragMove={({ operation, to }) => to && followPointer(operation, to.y)}
      onDragEnd={({ operation: { source }, canceled }) => {
        if (source && !canceled) drop(String(source.id));
        setDragged(undefined);
      }}
    >
      <div className="columns">
        {columnIds.map((column) => (
          <Column key={column} id={column} count={shown[column].length} change={change}>
            {shown[column].map((card, index) => (
              <CardView key={card.id} {...{ card, column, index, change }} />
            ))}
          </Column>
        ))}
      </div>
      <Announcer />
    </DragDropProvider>
  );
}

function Column({ id, count, change, children }: { id: ColumnId; count: number; change: Change; children: ReactNode }) {
  const { name } = columnRules[id];
  // Until the board is upgraded, this page's limit is not the one in force.
  const limit = useVersions().pendingUpgrade ? undefined : columnRules[id].limit;
  const { ref } = useDroppable({ id, collisionPriority: 1 }); // lower than that of its cards
  const draft = useDraft(id, '', change);

  function add(event: SubmitEvent) {
    event.preventDefault();
    draft.save();
  }

  return (
    <section ref={ref} className="column" aria-label={name} data-column={id}>
      <h2>
        {name}
        <small className={count >= (limit ?? Infinity) ? 'is-full' : ''}>
          {limit ? `${count} of ${limit}` : count}
        </small>
      </h2>
      <ul>{children}</ul>
      <form onSubmit={add}>
        <input
          aria-label={`New card in ${name}`}
          placeholder="Add a card"
          maxLength={maxTextLength}
          className={draft.text === undefined ? '' : 'is-draft'}
          value={draft.text ?? ''}
          onChange={({ target }) => (target.value === '' ? draft.discard() : draft.type(target.value))}
        />
        <button>Add</button>
      </form>
      <Cursors column={id} />
    </section>
  );
}
