/** An application for `chaos.spec.ts`, which proposes commands of its own. `?plant=` adds a fault to the library. */
import { Raft } from '../../src/core/raft.ts';
import { openFromUrl } from '../../src/index.ts';
import { Sessions } from '../../src/machine/apply/sessions.ts';
import { Reads } from '../../src/member/reads.ts';
import { ledger } from './ledger-machine.ts';

const given = new URLSearchParams(location.search);

if (given.get('plant') === 'stale-read') {
  Reads.prototype.add = (settle) => {
    queueMicrotask(() => settle({ kind: 'ready', index: 0 }));
    return () => undefined;
  };
}

if (given.get('plant') === 'double-apply') {
  // The leader appends some commands again, as it does after a resend, and the sessions fail to skip them.
  const propose: Raft['propose'] = Reflect.get(Raft.prototype, 'propose');
  let batches = 0;
  Raft.prototype.propose = function (...batch): ReturnType<typeof propose> {
    const result = propose.apply(this, batch);
    if (++batches % 20 === 0) propose.apply(this, batch);
    return result;
  };
  const checkSequence: Sessions['checkSequence'] = Reflect.get(Sessions.prototype, 'checkSequence');
  Sessions.prototype.checkSequence = function (...proposal): ReturnType<typeof checkSequence> {
    const check = checkSequence.apply(this, proposal);
    return check.kind === 'repeated' ? { kind: 'next' } : check;
  };
}

const group = await openFromUrl({ machine: ledger, signaling: given.get('signaling') ?? '', iceServers: [] });
setInterval(() => void group.propose({ op: 'visit' }).catch(() => undefined), 2000);
