/** An open board: its title, toolbar, status line and columns. */
import { useConnection } from 'flotilla/react';
import { useEffect, useState } from 'react';
import { type Command, maxTitleLength } from './board.ts';
import { BoardColumns } from './columns.tsx';
import { ContinueWithout, Share } from './dialogs.tsx';
import { copies, useGroup, usePending, useReplicated } from './group.ts';
import { People } from './people.tsx';
import { RefusedCards } from './refused-cards.tsx';
import { useChanges } from './use-changes.ts';

export function BoardView({ reopen }: { reopen: () => void }) {
  const group = useGroup();
  const { change, undo, redo, notice, setNotice } = useChanges();

  useEffect(() => {
    // Switches the board to the version of the reducer that this page has. The status line explains a delay.
    group.upgrade({ timeoutMs: Infinity }).catch(() => undefined);
    return group.on('conflict', ({ code, userMessage }) => {
      if (code === 'COPIED') copies.set([...new Set([...copies.get(), ...group.status().conflicts])]);
      setNotice(code === 'COPIED' ? `${userMessage} Your version is kept as a copy in My boards.` : userMessage);
    });
  }, [group, setNotice]);

  useEffect(() => {
    function onKeyDown({ ctrlKey, metaKey, shiftKey, key, target }: KeyboardEvent) {
      const isTyping = target instanceof Element && target.matches('input, textarea, dialog *');
      if ((ctrlKey || metaKey) && key.toLowerCase() === 'z' && !isTyping) (shiftKey ? redo : undo)?.();
    }
    addEventListener('keydown', onKeyDown);
    return () => removeEventListener('keydown', onKeyDown);
  }, [undo, redo]);

  return (
    <main className="board">
      <header>
        <Title change={change} />
        <People />
        <div className="tools">
          <button onClick={undo} disabled={!undo}>
            Undo
          </button>
          <button onClick={redo} disabled={!redo}>
            Redo
          </button>
          <Share />
        </div>
      </header>
      <StatusLine reopen={reopen} />
      <RefusedCards change={change} />
      <BoardColumns change={change} />
      {notice && (
        <div className="notice">
          <p role="alert">{notice}</p>
          <button onClick={() => setNotice('')}>OK</button>
        </div>
      )}
    </main>
  );
}

function Title({ change }: { change: (command: Command) => boolean }) {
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

function StatusLine({ reopen }: { reopen: () => void }) {
  const isCopy = copies.use().includes(useGroup().id);
  const problem = useConnection((status) => status.problem ?? (isCopy && 'This copy is not shared with anybody'));
  const missing = useConnection(({ cause }) => cause?.kind === 'no-quorum' && cause.missing.map(({ name }) => name));
  const unsaved = usePending().length;
  const waiting = unsaved > 0 ? ` (${unsaved} unsaved ${unsaved === 1 ? 'change' : 'changes'})` : '';
  const progress = unsaved > 0 ? 'Saving…' : 'All changes are saved';
  return (
    <div className={problem ? 'status has-problem' : 'status'}>
      <p role="status">{problem ? problem + waiting : progress}</p>
      {missing && <ContinueWithout names={missing} reopen={reopen} />}
    </div>
  );
}
