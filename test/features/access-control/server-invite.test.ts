import { expect, test } from 'vitest';
import { ChangeSignal } from '../../../src/features/access-control/change-signal.ts';
import { noInviteKey } from '../../../src/features/access-control/keys/invite-key.ts';
import { ServerInvite, type ServerInviteInit } from '../../../src/features/access-control/server-invite.ts';
import { encodeInvite } from '../../../src/identity/invite.ts';
import type { GroupRecord } from '../../../src/storage/database.ts';
import { VirtualClock } from '../../../toolkit/world/virtual-clock.ts';

test('a removed browser without a quorum registers the group with a link that grants no role', async () => {
  const clock = new VirtualClock();
  const record = {
    group: 'A'.repeat(22),
    access: { kind: 'full', secret: new Uint8Array(16) },
    signaling: null,
    keys: {},
  } as unknown as GroupRecord;
  const member = { hasQuorum: false, isEmpty: false };
  const table = { isEnabled: true, wasRemoved: () => true };
  const replica = { changes: new ChangeSignal(clock), role: null, member, table, current: { record, member } };
  const invite = new ServerInvite({ replica, record, clock, hasMay: true } as unknown as ServerInviteInit);
  const results: unknown[] = [];
  void invite.forServer().then((result) => results.push(result));
  clock.pass(5000);
  await new Promise(setImmediate);
  const { group, access, signaling } = record;
  expect(results).toEqual([encodeInvite({ group, access, signaling, key: noInviteKey })]);
});
