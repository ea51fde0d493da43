/** The page of one board: opens its group, and says why if that waits or fails. */
import { isGroupId, openInApp } from 'flotilla';
import { useOpenGroup } from 'flotilla/react';
import { Link, useParams } from 'react-router';
import { BoardView } from './board-view.tsx';
import { Leave } from './dialogs.tsx';
import { GroupProvider, options, sentenceOf } from './group.ts';

export function BoardPage() {
  const { id = '' } = useParams();
  const opened = useOpenGroup(openInApp, { ...options, id }, id);

  function content() {
    if (opened.status === 'opening') return <Message text={opened.waiting?.reason ?? 'Opening…'} />;
    if (opened.status === 'failed') return <Message text={sentenceOf(opened.error)} retry={opened.reopen} />;
    if (opened.stopped) return <Message text={opened.stopped.userMessage} retry={opened.reopen} />;
    return (
      <GroupProvider key={id} group={opened.group}>
        <BoardView reopen={opened.reopen} />
      </GroupProvider>
    );
  }

  return (
    <>
      <nav>
        <Link to="/">← My boards</Link>
        {isGroupId(id) && <Leave id={id} />}
      </nav>
      {content()}
    </>
  );
}

function Message({ text, retry }: { text: string; retry?: () => void }) {
  return (
    <main className="message">
      <h1>Board</h1>
      <p role={retry ? 'alert' : 'status'}>{text}</p>
      {retry && <button onClick={retry}>Open again</button>}
    </main>
  );
}
