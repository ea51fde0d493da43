/** Keeps the text of cards that the board has refused, until the user adds it again or discards it. */
import type { Command } from './board.ts';
import { useGroup, usePredictions } from './group.ts';
import { localValue } from './local-value.ts';
import { deleteDrafts } from './stored-drafts.ts';

type Refused = { board: string; id: string; text: string; reason: string };

const refused = localValue<Refused[]>('refused cards', []);

/** Deletes all unsaved text of a board: its refused cards and its drafts. */
export function discardRefused(board: string) {
  refused.set(refused.get().filter((card) => card.board !== board));
  deleteDrafts(board);
}

function discardCard(board: string, id: string) {
  refused.set(refused.get().filter((card) => card.board !== board || card.id !== id));
}

/** Keeps the text of a refused command, in place of an earlier text of its card. Returns false if it has none. */
export function keepRefused(board: string, command: Command, reason: string): boolean {
  if (!('text' in command)) return false;
  discardCard(board, command.id);
  refused.set([...refused.get(), { board, id: command.id, text: command.text, reason }]);
  return true;
}

export function RefusedCards({ change }: { change: (command: Command) => boolean }) {
  const group = useGroup();
  const cards = refused.useValue().filter(({ board }) => board === group.id);
  // A change that waits leaves the optimistic state as soon as it conflicts, which can be long before it is refused.
  const unlikely = usePredictions((changes) =>
    changes.flatMap(({ id, command, prediction: { error } }) =>
      error && 'text' in command ? { key: id, text: command.text, reason: error.userMessage } : [],
    ),
  );

  function addAgain({ id, text }: Refused) {
    if (change({ op: 'add', id: crypto.randomUUID(), text, to: 'todo', before: null })) discardCard(group.id, id);
  }

  return (
    <section className="refused" aria-label="Refused cards" aria-live="polite">
      {cards.map((card) => (
        <article key={card.id}>
          <p>{card.text}</p>
          <small>Not saved: {card.reason}</small>
          <button onClick={() => addAgain(card)}>Add as a new card</button>
          <button onClick={() => discardCard(group.id, card.id)}>Discard</button>
        </article>
      ))}
      {unlikely.map(({ key, text, reason }) => (
        <article key={key}>
          <p>{text}</p>
          <small>Will probably be refused: {reason}</small>
        </article>
      ))}
    </section>
  );
}
