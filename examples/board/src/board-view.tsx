/** An open board: its title, toolbar, status line and columns. */
import { useEffect } from 'react';
import { BoardColumns } from './columns.tsx';
import { Share } from './dialogs.tsx';
import { useStoredDrafts } from './drafts.ts';
import { useGroup } from './group.ts';
import { LostWork } from './lost-work.tsx';
import { People } from './people.tsx';
import { RefusedCards } from './refused-cards.tsx';
import { SizeWarning } from './size-warning.tsx';
import { StatusLine } from './status-line.tsx';
import { Title } from './title.tsx';
import { UpdateNotice } from './updates.tsx';
import { useChanges } from './use-changes.ts';
import { WaitingChanges } from './waiting-changes.tsx';

export function BoardView({ reopen }: { reopen: () => void }) {
  const group = useGroup();
  const { change, undo, redo, notice, setNotice } = useChanges(group);
  useStoredDrafts(group, change);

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
      <UpdateNotice />
      <SizeWarning />
      <WaitingChanges change={change} />
      <LostWork change={change} />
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
