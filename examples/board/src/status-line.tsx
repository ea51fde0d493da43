/** Says whether this user's changes are saved, and otherwise what they wait for. */
import { useConnection } from 'flotilla/react';
import { ContinueWithout } from './dialogs.tsx';
import { copies, useGroup, usePending } from './group.ts';

export function StatusLine({ reopen }: { reopen: () => void }) {
  const isCopy = copies.useValue().includes(useGroup().id);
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
