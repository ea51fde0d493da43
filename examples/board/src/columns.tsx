/** The columns and their cards, which are edited in place and dragged with dnd-kit. */
import { DragDropProvider, useDroppable } from '@dnd-kit/react';
import { useVersions } from 'flotilla/react';
import { memo, type SubmitEvent } from 'react';
import { type Card, type ColumnId, columnIds, columnRules } from './board.ts';
import { CardView } from './card.tsx';
import { Announcer, dragSettings, useDragging } from './dragging.tsx';
import { useReplicated } from './group.ts';
import { Cursors } from './people.tsx';
import { useDraft } from './sync.ts';

export function BoardColumns() {
  return (
    <DragDropProvider {...dragSettings}>
      <ColumnList />
    </DragDropProvider>
  );
}

function ColumnList() {
  const columns = useReplicated((board) => board.columns, { optimistic: true });
  const { shown, announcement } = useDragging(columns);
  return (
    <div className="columns">
      {columnIds.map((id) => (
        <Column key={id} id={id} cards={shown[id]} />
      ))}
      <Announcer text={announcement} />
    </div>
  );
}

const Column = memo(function Column({ id, cards }: { id: ColumnId; cards: Card[] }) {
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
          <CardView key={card.id} card={card} />
        ))}
      </ul>
      <NewCard column={id} />
      <Cursors column={id} />
    </section>
  );
});

function NewCard({ column }: { column: ColumnId }) {
  const draft = useDraft(column);

  function add(event: SubmitEvent) {
    event.preventDefault();
    draft.save();
  }

  return (
    <form onSubmit={add}>
      <input
        aria-label={`New card in ${columnRules[column].name}`}
        placeholder="Add a card"
        data-reload-safe
        className={draft.text === undefined ? '' : 'is-draft'}
        value={draft.text ?? ''}
        onChange={({ target }) => (target.value === '' ? draft.discard() : draft.type(target.value))}
      />
      <button>Add</button>
    </form>
  );
}
