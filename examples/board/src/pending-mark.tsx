import { usePredictions } from './group.ts';

/** Marks a card, or the field `title`, while this tab has a change of it that is not saved yet. */
export function PendingMark({ field }: { field: string }) {
  const isPending = usePredictions((all) =>
    all.some(({ command }) => ('id' in command ? command.id : 'title') === field),
  );
  return isPending && <span className="pending" role="img" aria-label="Not saved yet" />;
}
