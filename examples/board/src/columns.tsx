/** The columns and their cards, which are edited in place and dragged with dnd-kit. */
import { move } from '@dnd-kit/helpers';
import { DragDropProvider, useDroppable } from '@dnd-kit/react';
import { type ReactNode, type SubmitEvent, useEffect, useState } from 'react';
import { type ColumnId, type Columns, columnIds, columnRules, type Command, findCard, maxTextLength } from './board.ts';
import { CardView, type Draft, dragSettings } from './card.tsx';
import { useReplicated } from './group.ts';
import { Cursors } from './people.tsx';

type Change = (command: Command) => boolean;

export function BoardColumns({ change }: { change: Change }) {
  const columns = useReplicated((board) => board.columns, { optimistic: true });
  // A drag rearranges a copy of the board, so that other users' changes do not move the cards under the pointer.
  const [drag, setDrag] = useState<{ start: Columns; now: Columns }>();
  // The draft lives here, because its card is mounted again when another user moves it to another column.
  const [draft, setDraft] = useState<Draft>();

  function drop(id: string) {
    const from = drag && findCard(drag.start, id);
    const to = drag && findCard(drag.now, id);
    if (!from || !to || (from.column === to.column && from.before === to.before)) return;
    change({ op: 'move', id, from: from.column, to: to.column, before: to.before });
  }

  function saveDraft() {
    const text = draft?.text.trim();
    if (draft && text && text !== draft.was) change({ op: 'edit', id: draft.id, text, was: draft.was });
    setDraft(undefined);
  }

  // If another user removes the card, the edit is refused, which keeps its text.
  useEffect(() => {
    if (draft && !findCard(columns, draft.id)) saveDraft();
  });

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
              <CardView
                key={card.id}
                {...{ card, column, index, setDraft, saveDraft }}
                draft={draft?.id === card.id ? draft : undefined}
                remove={() => change({ op: 'remove', id: card.id, was: card.text })}
              />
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
  const [text, setText] = useState('');

  function add(event: SubmitEvent) {
    event.preventDefault();
    if (text.trim() === '') return;
    if (change({ op: 'add', id: crypto.randomUUID(), text: text.trim(), to: id, before: null })) setText('');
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
          value={text}
          onChange={({ target }) => setText(target.value)}
        />
        <button>Add</button>
      </form>
      <Cursors column={id} />
    </section>
  );
}
