/** The page of one board: opens its group, and says why if that waits or fails. */
import { isGroupId, openInApp } from 'flotilla';
import { useOpenGroup, useSyncStatus } from 'flotilla/react';
import { Link, useNavigate, useParams } from 'react-router';
import { BoardView } from './board-view.tsx';
import { createCopy } from './copy.ts';
import { Leave } from './dialogs.tsx';
import { ErrorBoundary, Message } from './failure.tsx';
import { GroupProvider, options } from './group.ts';
import { History } from './history.tsx';
import { syncOptions } from './sync.ts';

export function BoardPage() {
  const { id = '' } = useParams();
  const navigate = useNavigate();
  const opened = useOpenGroup(openInApp, { ...options, id }, id);
  const { state, show } = useSyncStatus(opened, {
    ...syncOptions,
    copy: async (board) => navigate(`/boards/${await createCopy(board)}`),
  });

  // A blocked board may be stale. Its fields can go with it, because their text is in drafts.
  return (
    <>
      <nav>
        <Link to="/">← My boards</Link>
        {opened.status === 'open' && (
          <GroupProvider key={id} group={opened.group}>
            <History isBlocked={state === 'blocked'} />
          </GroupProvider>
        )}
        {isGroupId(id) && <Leave id={id} />}
      </nav>
      {opened.status === 'open' && state !== 'blocked' ? (
        <GroupProvider key={id} group={opened.group}>
          <ErrorBoundary>
            <BoardView showStatus={show} />
          </ErrorBoundary>
        </GroupProvider>
      ) : (
        <Message show={show} />
      )}
    </>
  );
}
