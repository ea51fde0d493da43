/** The access-control table at its limit. Cost is counted in records read, not in time. */
import { expect, test, vi } from 'vitest';
import type { HostId, InviteId, PersonId } from '../../../src/ids.ts';
import { tableLimits } from '../../../src/features/access-control/table/operations.ts';
import { AccessTable } from '../../../src/features/access-control/table/access-table.ts';

const device = (number: number): HostId => `device${number}` as HostId;
const user = (number: number): PersonId => `device${number}` as PersonId;
const at = (index: number) => ({ index, time: 1, wallTime: 1 });
const owner = { id: user(0), role: 'owner' };
const terms = { id: 'all' as InviteId, role: 'editor', uses: null, until: null, label: '', isForDevice: false };

function fullTable(): AccessTable {
  const table = new AccessTable();
  table.enable({ users: [{ device: device(0), role: 'owner' }], invites: [terms] }, at(0));
  const join = { kind: 'join', name: '', proof: new Uint8Array(64) } as const;
  for (let i = 1; i < tableLimits.users; i++) table.act({ ...join, invite: terms.id, device: device(i) }, owner, at(i));
  table.act({ kind: 'invite', invite: { ...terms, id: 'phone' as InviteId, isForDevice: true } }, owner, at(10_000));
  table.act({ ...join, invite: 'phone' as InviteId, device: device(-1) }, owner, at(10_001));
  return table;
}

test("looks up a user's devices without scanning all devices", () => {
  const table = fullTable();
  const scans = vi.spyOn(Map.prototype as unknown as Record<symbol, () => unknown>, Symbol.iterator);
  const devices = table.users.slice(0, 100).map(({ id }) => table.devicesOf(id));
  const count = scans.mock.calls.length;
  scans.mockRestore();
  expect(count).toBe(0);
  expect(devices.slice(0, 2)).toEqual([[device(0), device(-1)], [device(1)]]);
});

test('keeps the devices of each user through removals and a snapshot', () => {
  const table = fullTable();
  table.act({ kind: 'remove', user: user(1) }, owner, at(10_002));
  const restored = new AccessTable();
  restored.restore(table.encode());
  expect(restored.devicesOf(user(0))).toEqual([device(0), device(-1)]);
  for (const each of [table, restored]) {
    each.act({ kind: 'remove-device', device: device(0) }, owner, at(10_003));
    expect([0, 1, 2].map((number) => each.devicesOf(user(number)))).toEqual([[device(-1)], [], [device(2)]]);
  }
});
