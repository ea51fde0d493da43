/** Says whether this user's changes are saved, and otherwise what they wait for. */
import { useConnection, usePendingInOtherTabs } from 'flotilla/react';
import { ContinueWithout } from './dialogs.tsx';
import { useHasUnsavedText } from './drafts.ts';
import { copies, useGroup, usePending } from './group.ts';

const changes = (count: number) => `${count} unsaved ${count === 1 ? 'change' : 'changes'}`;

export function StatusLine({ reopen }: { reopen: () => void }) {
  const isCopy = copies.useValue().includes(useGroup().id);
  const problem = useConnection((status) => status.problem ?? (isCopy && 'This copy is not shared with anybody'));
  const missing = useConnection(({ cause }) => cause?.kind === 'no-quorum' && cause.missing.map(({ name }) => name));
  const pending = usePending().length;
  const elsewhere = usePendingInOtherTabs();
  const hasText = useHasUnsavedText();
  const unsaved = [
    pending > 0 && changes(pending),
    elsewhere > 0 && `${changes(elsewhere)} in another tab`,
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
      {missing && <ContinueWithout names={missing} reopen={reopen} />}
    </div>
  );
}
