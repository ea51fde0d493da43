/** Keeps the text of cards that the board has refused, until the user adds it again or discards it. */
import type { Command } from './board.ts';
import { useGroup, usePredictions } from './group.ts';
import { localList } from './local-value.ts';
import { deleteDrafts } from './stored-drafts.ts';
import type { Change } from './use-changes.ts';

type Refused = { board: string; id: string; text: string; reason: string };

const refused = localList<Refused>('refused cards');

/** Deletes all unsaved text of a board: its refused cards and its drafts. */
export function discardUnsaved(board: string) {
  refused.remove((card) => card.board === board);
  deleteDrafts(board);
}

const discardCard = (card: Refused) => refused.remove((other) => other === card);

/** Keeps the text of a refused command, in place of an earlier text of its card. Returns false if it has none. */
export function keepRefused(board: string, command: Command, reason: string): boolean {
  if (!('text' in command)) return false;
  refused.remove((card) => card.board === board && card.id === command.id);
  refused.add({ board, id: command.id, text: command.text, reason });
  return true;
}

export function RefusedCards({ change }: { change: Change }) {
  const group = useGroup();
  const cards = refused.useValue().filter(({ board }) => board === group.id);
  // A change that waits leaves the optimistic state as soon as it conflicts, which can be long before it is refused.
  const unlikely = usePredictions((changes) =>
    changes.flatMap(({ id, command, prediction: { error } }) =>
      error && 'text' in command ? { key: id, text: command.text, reason: error.userMessage } : [],
    ),
  );

  function addAgain(card: Refused) {
    if (change({ op: 'add', id: crypto.randomUUID(), text: card.text, to: 'todo', before: null })) discardCard(card);
  }

  return (
    <section className="refused" aria-label="Refused cards" aria-live="polite">
      {cards.map((card) => (
        <article key={card.id + card.text}>
          <p>{card.text}</p>
          <small>Not saved: {card.reason}</small>
          <button onClick={() => addAgain(card)}>Add as a new card</button>
          <button onClick={() => discardCard(card)}>Discard</button>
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
