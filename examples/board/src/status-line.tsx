/** Says whether this user's changes are saved, and otherwise what they wait for. */
import type { Cause, Split } from 'flotilla';
import { useConnection, usePendingInOtherTabs, useVersions } from 'flotilla/react';
import { useHasUnsavedText } from './drafts.ts';
import { useGroup, usePending } from './group.ts';
import { ContinueWithout, JoinSharedBoard } from './recovery.tsx';
import { ContinueFromHere, CopyToNewBoard } from './server-loss.tsx';
import { useWaitingChanges } from './waiting-changes.tsx';

const changes = (count: number) => `${count} unsaved ${count === 1 ? 'change' : 'changes'}`;

const describe = ({ isSurvivor }: Split) =>
  isSurvivor
    ? 'Somebody has continued on a separate version of this board, and is asked to join this one'
    : 'This board is separate from the shared one, so the others do not get your changes';

/** Returns the names of the browsers that the board waits for, as far as they are known; null if it waits for none. */
function missingNames(cause: Cause | undefined) {
  if (cause?.kind === 'no-quorum') return cause.missing.map(({ name }) => name);
  return cause?.kind === 'stale-data' ? [] : null;
}

export function StatusLine({ reopen }: { reopen: () => void }) {
  const group = useGroup();
  const split = useConnection(() => group.split);
  // `UpdateNotice` explains a `versionProblem`.
  const own = useConnection((status) => status.problem !== status.versionProblem && status.problem);
  const problem = [split && describe(split), own].filter(Boolean).join('; ');
  const missing = useConnection(({ cause }) => missingNames(cause));
  const loss = useConnection(() => group.serverLoss);
  const pending = usePending().length;
  const { strandedCommands } = useVersions();
  const elsewhere = usePendingInOtherTabs() - strandedCommands;
  const waiting = useWaitingChanges().length + strandedCommands;
  const hasText = useHasUnsavedText();
  const unsaved = [
    pending > 0 && changes(pending),
    elsewhere > 0 && `${changes(elsewhere)} in another tab`,
    waiting > 0 && `${changes(waiting)} waiting for an update of the app`,
    hasText && 'unsaved text in a field',
  ]
    .filter(Boolean)
    .join(', ');

  function sentence() {
    if (problem) return unsaved ? `${problem} (${unsaved})` : problem;
    if (pending > 0) return 'Saving…';
    return unsaved ? `You have ${unsaved}` : 'All changes are saved';
  }

  return (
    <div className={`status ${problem ? 'has-problem' : unsaved && 'is-unsaved'}`}>
      <p role="status">{sentence()}</p>
      {split?.isSurvivor && <button onClick={() => group.dismissSplit()}>Dismiss</button>}
      {split?.isSurvivor === false && <JoinSharedBoard reopen={reopen} />}
      {missing && !loss && <ContinueWithout names={missing} reopen={reopen} />}
      {loss === 'lost' && <ContinueFromHere reopen={reopen} />}
      {loss === 'deleted' && <CopyToNewBoard />}
    </div>
  );
}
