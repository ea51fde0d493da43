/** The countdown of invites on a host whose wall clock is wrong. */
import { expect, test } from 'vitest';
import { InviteDeadlines } from '../../../src/features/access-control/invite-deadlines.ts';
import { openTo } from '../../../src/features/access-control/invite-links.ts';
import type { HostId, PersonId } from '../../../src/ids.ts';
import { AccessTable } from '../../../src/features/access-control/table/access-table.ts';
import { VirtualClock } from '../../../toolkit/world/virtual-clock.ts';

test("only the leader's wall clock can expire an invite before its countdown does", () => {
  const invite = { ...openTo('invite', 'editor'), until: 2000 };
  const table = new AccessTable();
  const at = { index: 1, time: 1000, wallTime: 1000 };
  table.enable({ users: [{ device: 'A' as HostId, role: 'owner' }], invites: [invite] }, at);
  const deadlines = new InviteDeadlines({ now: () => 0, wallTime: () => 9000 }, []);
  deadlines.update(table, at.time, false);
  expect(deadlines.hasExpired(invite.id)).toBe(false);
  deadlines.update(table, at.time, true);
  expect(deadlines.hasExpired(invite.id)).toBe(true);
});

test('counts down an invite that is added later, and keeps it expired when the wall clock is set back', () => {
  const invite = { ...openTo('invite', 'editor'), until: 2000 };
  const table = new AccessTable();
  const at = { index: 1, time: 1000, wallTime: 1000 };
  table.enable({ users: [{ device: 'A' as HostId, role: 'owner' }], invites: [] }, at);
  const clock = new VirtualClock();
  const deadlines = new InviteDeadlines(clock, []);
  const hasChanged = (): boolean => deadlines.update(table, at.time, false);
  expect(hasChanged()).toBe(false);
  table.act({ kind: 'invite', invite }, { id: 'A' as PersonId, role: 'owner' }, at);
  expect(hasChanged()).toBe(true);
  clock.pass(999);
  expect(hasChanged()).toBe(false);
  clock.pass(1);
  expect(hasChanged()).toBe(true);
  const reopened = new InviteDeadlines({ now: () => 0, wallTime: () => -1 }, deadlines.stored);
  expect(reopened.hasExpired(invite.id)).toBe(true);
});

test('drops the oldest of more than 1000 deadlines, unless the group still lists the invite', () => {
  const table = new AccessTable();
  const invites = [{ ...openTo('0', 'editor'), until: 2000 }];
  table.enable({ users: [{ device: 'A' as HostId, role: 'owner' }], invites }, { index: 1, time: 0, wallTime: 0 });
  const stored = Array.from({ length: 1002 }, (_, i) => [String(i), 0] as const);
  const deadlines = new InviteDeadlines(new VirtualClock(), stored);
  deadlines.update(table, 0, false);
  expect(deadlines.stored).toEqual(stored.filter(([id]) => id !== '1'));
});
