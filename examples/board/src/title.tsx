/** The board's title, which is edited in place. */
import { useEffect, useState } from 'react';
import { type Command, maxTitleLength } from './board.ts';
import { useGroup, useReplicated } from './group.ts';

export function Title({ change }: { change: (command: Command) => boolean }) {
  const group = useGroup();
  const title = useReplicated((board) => board.title, { optimistic: true });
  // The draft hides other users' changes while this user types.
  const [draft, setDraft] = useState<{ text: string; was: string }>();

  // The list of boards shows this name without opening the board.
  useEffect(() => void group.rename(title).catch(console.warn), [group, title]);

  function save() {
    const text = draft?.text.trim();
    if (draft && text && text !== draft.was) change({ op: 'rename', title: text, was: draft.was });
    setDraft(undefined);
  }

  return (
    <h1 aria-label={title}>
      <title>{title}</title>
      <input
        aria-label="Board title"
        value={draft?.text ?? title}
        maxLength={maxTitleLength}
        onChange={({ target }) => setDraft({ text: target.value, was: draft?.was ?? title })}
        onBlur={save}
        onKeyDown={({ key, nativeEvent }) => {
          if (key === 'Enter' && !nativeEvent.isComposing) save();
          if (key === 'Escape' && !nativeEvent.isComposing) setDraft(undefined);
        }}
      />
    </h1>
  );
}
