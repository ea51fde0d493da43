/** The columns and their cards, which are edited in place and dragged with dnd-kit. */
import { move } from '@dnd-kit/helpers';
import { DragDropProvider, useDroppable } from '@dnd-kit/react';
import { type ReactNode, type SubmitEvent, useState } from 'react';
import { type ColumnId, type Columns, columnIds, columnRules, findCard, maxTextLength } from './board.ts';
import { CardView, dragSettings } from './card.tsx';
import { useDraft } from './drafts.ts';
import { useReplicated } from './group.ts';
import { Cursors } from './people.tsx';
import type { Change } from './use-changes.ts';

export function BoardColumns({ change }: { change: Change }) {
  const columns = useReplicated((board) => board.columns, { optimistic: true });
  // A drag rearranges a copy of the board, so that other users' changes do not move the cards under the pointer.
  const [drag, setDrag] = useState<{ start: Columns; now: Columns }>();

  function drop(id: string) {
    const from = drag && findCard(drag.start, id);
    const to = drag && findCard(drag.now, id);
    if (!from || !to || (from.column === to.column && from.before === to.before)) return;
    change({ op: 'move', id, from: from.column, to: to.column, before: to.before });
  }

  const shown = drag?.now ?? columns;
  return (
    <DragDropProvider
      {...dragSettings}
      onDragStart={() => setDrag({ start: columns, now: columns })}
      onDragOver={(event) => {
        event.preventDefault(); // React reorders the elements, not dnd-kit
        setDrag((last) => last && { ...last, now: move(last.now, event) });
      }}
      onDragEnd={({ operation: { source }, canceled }) => {
        if (source && !canceled) drop(String(source.id));
        setDrag(undefined);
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
    </DragDropProvider>
  );
}

function Column({ id, count, change, children }: { id: ColumnId; count: number; change: Change; children: ReactNode }) {
  const { name, limit } = columnRules[id];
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
