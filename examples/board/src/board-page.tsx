/** The page of one board: opens its group, and says why if that waits or fails. */
import { isGroupId, openInApp } from 'flotilla';
import { useConnection, useOpenGroup } from 'flotilla/react';
import { Link, useParams } from 'react-router';
import { BoardView } from './board-view.tsx';
import { Leave } from './dialogs.tsx';
import { GroupProvider, options, sentenceOf, useGroup } from './group.ts';
import { ErrorBoundary, Halted, needsOtherVersion } from './updates.tsx';

export function BoardPage() {
  const { id = '' } = useParams();
  const opened = useOpenGroup(openInApp, { ...options, id }, id);

  function content() {
    if (opened.status === 'opening') return <Message text={opened.waiting?.reason ?? 'Opening…'} />;
    if (opened.status === 'failed') return <Failure error={opened.error} reopen={opened.reopen} />;
    if (opened.stopped) return <Failure error={opened.stopped} reopen={opened.reopen} />;
    return (
      <GroupProvider key={id} group={opened.group}>
        <ErrorBoundary group={opened.group}>
          <OpenBoard reopen={opened.reopen} />
        </ErrorBoundary>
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

/** A halted page has a stale state, so it shows no board. Its group stays open, because the others may need its vote. */
function OpenBoard({ reopen }: { reopen: () => void }) {
  const group = useGroup();
  const halted = useConnection(({ member }) => member.halted);
  return halted ? <Halted error={halted} group={group} /> : <BoardView reopen={reopen} />;
}

function Failure({ error, reopen }: { error: unknown; reopen: () => void }) {
  return needsOtherVersion(error) ? <Halted error={error} /> : <Message text={sentenceOf(error)} retry={reopen} />;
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
