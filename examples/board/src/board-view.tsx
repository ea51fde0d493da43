/** An open board: its title, toolbar, status line and columns. */
import { type Ref, useEffect } from 'react';
import { BoardColumns } from './columns.tsx';
import { Share } from './dialogs.tsx';
import { People } from './people.tsx';
import { Title } from './title.tsx';
import { useUndo } from './use-undo.ts';

export function BoardView({ showStatus }: { showStatus: Ref<HTMLDivElement> }) {
  const { undo, redo } = useUndo();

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
        <Title />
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
      <div ref={showStatus} />
      <BoardColumns />
    </main>
  );
}
