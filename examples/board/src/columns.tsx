/** The columns and their cards, which are edited in place and dragged with dnd-kit. */
import { DragDropProvider, useDroppable } from '@dnd-kit/react';
import { useVersions } from 'flotilla/react';
import { memo, type SubmitEvent } from 'react';
import { type Card, type ColumnId, columnIds, columnRules, maxTextLength } from './board.ts';
import { CardView } from './card.tsx';
import { useDraft } from './drafts.ts';
import { Announcer, dragSettings, useDragging } from './dragging.tsx';
import { useReplicated } from './group.ts';
import { Cursors } from './people.tsx';
import type { Change } from './use-changes.ts';

export function BoardColumns({ change }: { change: Change }) {
  return (
    <DragDropProvider {...dragSettings}>
      <ColumnList change={change} />
    </DragDropProvider>
  );
}

function ColumnList({ change }: { change: Change }) {
  const columns = useReplicated((board) => board.columns, { optimistic: true });
  const { shown, announcement } = useDragging(columns, change);
  return (
    <div className="columns">
      {columnIds.map((id) => (
        <Column key={id} id={id} cards={shown[id]} change={change} />
      ))}
      <Announcer text={announcement} />
    </div>
  );
}

const Column = memo(function Column({ id, cards, change }: { id: ColumnId; cards: Card[]; change: Change }) {
  const { name } = columnRules[id];
  // Until the board is upgraded, this page's limit is not the one in force.
  const limit = useVersions().pendingUpgrade ? undefined : columnRules[id].limit;
  const { ref } = useDroppable({ id });
  const count = cards.length;

  return (
    <section ref={ref} className="column" aria-label={name} data-column={id}>
      <h2>
        {name}
        <small className={count >= (limit ?? Infinity) ? 'is-full' : ''}>
          {limit ? `${count} of ${limit}` : count}
        </small>
      </h2>
      <ul>
        {cards.map((card) => (
          <CardView key={card.id} card={card} change={change} />
        ))}
      </ul>
      <NewCard column={id} change={change} />
      <Cursors column={id} />
    </section>
  );
});

function NewCard({ column, change }: { column: ColumnId; change: Change }) {
  const draft = useDraft(column, '', change);

  function add(event: SubmitEvent) {
    event.preventDefault();
    draft.save();
  }

  return (
    <form onSubmit={add}>
      <input
        aria-label={`New card in ${columnRules[column].name}`}
        placeholder="Add a card"
        maxLength={maxTextLength}
        className={draft.text === undefined ? '' : 'is-draft'}
        value={draft.text ?? ''}
        onChange={({ target }) => (target.value === '' ? draft.discard() : draft.type(target.value))}
      />
      <button>Add</button>
    </form>
  );
}
