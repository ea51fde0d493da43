/** Tests the checker of invariant S24. `test/features/access-control/access-rules.test.ts` shows what it catches. */
import { expect, test } from 'vitest';
import { encodeOperation, type Operation } from '../../../../src/features/access-control/table/operations.ts';
import { AccessTable } from '../../../../src/features/access-control/table/access-table.ts';
import type { HostId, InviteId, PersonId } from '../../../../src/ids.ts';
import { AccessJudge } from '../../../../toolkit/simulation/checkers/access-judge.ts';

const [ann, ben, phone] = ['ann', 'ben', 'phone'] as [HostId, HostId, HostId];

test('invariant S24 accepts a device invite of a user who was demoted and then promoted again', () => {
  const table = new AccessTable();
  const users = [ann, ben].map((device) => ({ device, role: 'owner' }));
  table.enable({ users, invites: [] }, { index: 0, time: 0, wallTime: 0 });
  const violations: string[] = [];
  const judge = new AccessJudge({
    wrong: (what) => violations.push(what),
    humanOf: (device) => (device === phone ? ben : device),
    guests: [ann, ben],
    silentMs: Infinity,
  });
  let index = 0;
  const act = (by: HostId, operation: Operation): void => {
    const at = { index: ++index, time: 0, wallTime: 0 };
    const done = judge.watch(table, { by, signer: by, opened: index, act: operation, at });
    table.applySystem(encodeOperation(operation), table.authorOf(by) ?? expect.fail(), at, 'device-and-invite');
    done(true);
  };
  const invite = { id: 'link' as InviteId, role: 'reader', uses: 1, until: null, label: '', isForDevice: true };
  const user = 'ben' as PersonId;
  act(ann, { kind: 'role', user, role: 'editor' });
  act(ben, { kind: 'invite', invite });
  act(ann, { kind: 'role', user, role: 'owner' });
  act(ann, { kind: 'role', user, role: 'editor' });
  act(ann, { kind: 'role', user, role: 'owner' });
  act(ann, { kind: 'join', invite: invite.id, device: phone, name: '', proof: new Uint8Array(64) });
  expect(table.authorOf(phone)?.role).toBe('owner');
  expect(violations).toEqual([]);
});
