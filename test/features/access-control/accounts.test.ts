import { expect, test } from 'vitest';
import { decode } from '../../../src/encoding/msgpack.ts';
import { restrictionsIn } from '../../../src/features/access-control/lost-restrictions.ts';
import {
  decodeOperation,
  encodeOperation,
  type Operation,
} from '../../../src/features/access-control/table/operations.ts';
import { AccessTable } from '../../../src/features/access-control/table/access-table.ts';
import type { HostId, InviteId, PersonId } from '../../../src/ids.ts';
import { CarriedRights } from '../../../src/server/hosting/recovery/carried-rights.ts';

const [ann, backend] = ['a@example.org', 'backend'] as [PersonId, PersonId];
const link = { id: 'link' as InviteId, role: 'owner', uses: null, until: null, label: '', isForDevice: false };
const dayMs = 24 * 60 * 60 * 1000;

/** A table that a backend has created, with one invite for owners. */
class Board {
  readonly table = new AccessTable();
  #index = 0;

  constructor(hasAccounts = true) {
    const users = [{ device: 'backend' as HostId, role: 'owner' }];
    this.table.enable({ users, invites: [link] }, { index: 0, time: 0, wallTime: 0 });
    if (hasAccounts) this.act({ kind: 'accounts' });
  }

  act(operation: Operation, device = 'backend', time = 0): void {
    const author = this.table.authorOf(device as HostId);
    if (author === null) throw new Error(`${device} is not in the group`);
    const at = { index: ++this.#index, time, wallTime: time };
    this.table.applySystem(encodeOperation(operation), author, at, 'device-and-invite');
  }

  signIn(role: string, device: string, user: string = ann, by = 'backend'): string | undefined {
    this.act({ kind: 'sign-in', user: user as PersonId, role, name: '', device: device as HostId }, by);
    return this.table.authorOf(device as HostId)?.role;
  }

  joinAsGuest(device: string): void {
    this.act({ kind: 'join', invite: link.id, device: device as HostId, name: '', proof: new Uint8Array(64) });
  }
}

test('P20 a table keeps its format and rejects accounts until its creator enables them', () => {
  const board = new Board(false);
  board.joinAsGuest('guest');
  expect(() => board.signIn('editor', 'laptop')).toThrow('not in the group');
  expect(() => board.act({ kind: 'remove', user: ann }, 'backend', dayMs)).toThrow('not in the group');
  expect(() => board.act({ kind: 'accounts' }, 'guest')).toThrow('only the creator');
  expect(board.table.user(backend)?.seen).toBe(0);
  expect(decode(board.table.encode(), 4)).toMatchObject({ 0: 1, length: 8 });
});

test('P21 only the backend admits accounts, and their ids never meet those of devices', () => {
  const board = new Board();
  board.signIn('owner', 'laptop');
  board.joinAsGuest('guest');
  expect(() => board.signIn('editor', 'mine', 'ben', 'laptop')).toThrow('only the application');
  for (const id of ['backend', 'guest', 'laptop']) expect(() => board.signIn('editor', 'x', id)).toThrow('no account');
  expect(() => board.signIn('editor', 'backend')).toThrow('cannot be removed');
  expect(() => board.signIn('server', 'phone')).toThrow('role server');
  board.act({ kind: 'role', user: 'later' as PersonId, role: 'reader' });
  board.joinAsGuest('later');
  expect(board.table.accountOf('later' as HostId)).toBeNull();
  expect(() =>
    board.act({ kind: 'invite', invite: { ...link, id: 'x' as InviteId, isForDevice: true } }, 'laptop'),
  ).toThrow('sign in');
});

test('P21 the 33rd device of an account evicts the one that was admitted first', () => {
  const board = new Board();
  for (let i = 0; i <= 32; i++) board.signIn('editor', `device${i}`);
  expect(board.table.devicesOf(ann)).toMatchObject({ 0: 'device1', length: 32 });
  expect([board.table.wasRemoved('device0' as HostId), board.signIn('editor', 'device0')]).toEqual([true, 'editor']);
});

test('P30 a device counts as merely evicted only until its user is removed', () => {
  const board = new Board();
  for (let i = 0; i <= 32; i++) board.signIn('editor', `device${i}`);
  const evicted = (): string[] => ['device0', 'device1'].filter((id) => board.table.wasEvicted(id as HostId, ann));
  expect(evicted()).toEqual(['device0']);
  board.act({ kind: 'remove', user: ann });
  board.act({ kind: 'readmit', user: ann });
  board.signIn('editor', 'device32');
  expect(evicted()).toEqual([]);
});

test('P22 a role that an owner has set outlasts a stale token and leaving, until `authorize` changes', () => {
  const board = new Board();
  board.signIn('owner', 'laptop');
  board.act({ kind: 'role', user: ann, role: 'reader' });
  expect(board.signIn('owner', 'phone')).toBe('reader');
  board.act({ kind: 'remove', user: ann }, 'phone');
  expect([board.signIn('owner', 'phone'), board.signIn('editor', 'phone')]).toEqual(['reader', 'editor']);
});

test.each(['stays', 'leaves'])(
  'P23 a removal revokes the invites of an account that %s, until it is readmitted',
  (how) => {
    const board = new Board();
    board.signIn('owner', 'laptop');
    board.signIn('owner', 'other', 'ben');
    if (how === 'leaves') board.act({ kind: 'remove', user: ann }, 'laptop');
    board.act({ kind: 'remove', user: ann });
    expect(() => board.signIn('owner', 'phone')).toThrow('was removed');
    expect(() => board.joinAsGuest('phone')).toThrow('revoked');
    expect(() => board.act({ kind: 'readmit', user: ann }, 'other')).toThrow('only the application');
    const { operations } = restrictionsIn(board.table, 0, () => true);
    expect(operations.map((bytes) => decodeOperation(bytes))).toContainEqual({ kind: 'remove', user: ann });
    board.act({ kind: 'readmit', user: ann });
    expect(board.signIn('owner', 'laptop')).toBe('owner');
  },
);

test('P23 a restore notices the restrictions of accounts that have no device', () => {
  const board = new Board();
  for (const operation of [
    { kind: 'role', user: ann, role: 'reader' },
    { kind: 'remove', user: ann },
  ] as const) {
    const before = new CarriedRights(board.table.encode());
    board.act(operation);
    const after = new CarriedRights(board.table.encode());
    expect([after.hasSamePermissions(before), after.account(ann)]).toEqual([false, board.table.account(ann)]);
  }
});

test('P24 pages cannot remove, demote or replace the backend', () => {
  const board = new Board();
  board.signIn('owner', 'laptop');
  const operations: Operation[] = [
    { kind: 'remove', user: backend },
    { kind: 'role', user: backend, role: 'editor' },
    { kind: 'remove-device', device: 'backend' as HostId },
    { kind: 'accounts' },
  ];
  for (const operation of operations) expect(() => board.act(operation, 'laptop')).toThrow(/backend|creator/);
  board.signIn('editor', 'phone', 'ben');
  expect(() => board.act({ kind: 'take-over' }, 'phone', 31 * dayMs)).toThrow('backend');
  expect(['laptop', 'backend'].map((id) => board.table.mayRecover(id as HostId, true))).toEqual([false, true]);
});
