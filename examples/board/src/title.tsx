/** The board's title, which is edited in place. */
import { useEffect } from 'react';
import { useGroup, useReplicated } from './group.ts';
import { PendingMark } from './pending-mark.tsx';
import { isComposing, useDraft } from './sync.ts';

export function Title() {
  const group = useGroup();
  const title = useReplicated((board) => board.title, { optimistic: true });
  // The draft hides other users' changes while this user types.
  const draft = useDraft('title');

  // The list of boards shows this name without opening the board.
  useEffect(() => void group.rename(title).catch(console.warn), [group, title]);

  return (
    <h1 aria-label={title}>
      <title>{title}</title>
      <input
        aria-label="Board title"
        data-reload-safe
        className={draft.text === undefined ? '' : 'is-draft'}
        value={draft.text ?? title}
        onChange={({ target }) => draft.type(target.value)}
        onBlur={draft.save}
        onKeyDown={(event) => {
          if (isComposing(event)) return;
          if (event.key === 'Enter') draft.save();
          if (event.key === 'Escape') draft.discard();
        }}
      />
      <PendingMark field="title" />
    </h1>
  );
}
