import { expect, test } from 'vitest';
import type { NodeId } from '../../../src/core/types.ts';
import { AdmissionRecheck } from '../../../src/features/access-control/admission-recheck.ts';
import { ChangeSignal } from '../../../src/features/access-control/change-signal.ts';
import { hostOf } from '../../../src/ids.ts';
import type { Admission, RefusalNotice } from '../../../src/transport/transport.ts';
import { VirtualClock } from '../../../toolkit/world/virtual-clock.ts';

const idOf = (letter: string): NodeId => `${letter.repeat(22)}.IIIIIIIIIII` as NodeId;
const ours = idOf('A');
const theirs = idOf('B');
const peer = hostOf(theirs);
const admission: Admission = { member: theirs, tab: theirs, kind: 'full', machineVersion: 1, point: null };
const refusal: RefusalNotice = { peer, by: 'them', reason: 'no-secret', detail: '', admission };

function start(hasQuorum: boolean) {
  const clock = new VirtualClock();
  const changes = new ChangeSignal(clock);
  const member = { hasQuorum };
  const recheck = new AdmissionRecheck({ device: hostOf(ours), changes, member });
  let count = 0;
  void recheck.run(() => count++);
  /** Returns the number of reconnects, once all pending promise callbacks have run. */
  const reconnects = async (): Promise<number> => {
    await new Promise(setImmediate);
    return count;
  };
  const loseLeader = (): void => {
    member.hasQuorum = false;
    changes.notify();
  };
  return { clock, recheck, reconnects, loseLeader };
}

test('reconnects after a refusal, and pauses before it does so again', async () => {
  const { clock, recheck, reconnects } = start(false);
  recheck.refused(refusal);
  expect(await reconnects()).toBe(1);
  recheck.refused(refusal);
  expect(await reconnects()).toBe(1);
  clock.pass(1000);
  expect(await reconnects()).toBe(2);
});

test.each(['refusal', 'denial'])('acts on a %s only once the leader is lost', async (kind) => {
  const { recheck, reconnects, loseLeader } = start(true);
  if (kind === 'refusal') recheck.refused(refusal);
  else recheck.denied({ reason: 'removed-incarnation', detail: '' });
  expect(await reconnects()).toBe(0);
  loseLeader();
  expect(await reconnects()).toBe(1);
});

test('forgets the refusal of a peer that has connected since', async () => {
  const { recheck, reconnects, loseLeader } = start(true);
  recheck.refused(refusal);
  recheck.connected(peer);
  loseLeader();
  expect(await reconnects()).toBe(0);
});

test.each<[string, Partial<RefusalNotice>]>([
  ['this host', { by: 'us' }],
  ['a host that has another reason', { reason: 'malformed' }],
  ['an unidentified host', { peer: null }],
  ['a host that is not admitted', { admission: null }],
  ['a reader', { admission: { ...admission, kind: 'read-only' } }],
  ['another tab of this browser', { admission: { ...admission, member: ours } }],
])('ignores a refusal by %s', async (_who, change) => {
  const { recheck, reconnects } = start(false);
  recheck.refused({ ...refusal, ...change });
  expect(await reconnects()).toBe(0);
});

test.each([
  ['is no removal', 'invite-ended', true],
  ['has already stopped a member without a leader', 'removed-incarnation', false],
] as const)('ignores a denial that %s', async (_, reason, hasQuorum) => {
  const { recheck, reconnects, loseLeader } = start(hasQuorum);
  recheck.denied({ reason, detail: '' });
  loseLeader();
  expect(await reconnects()).toBe(0);
});
