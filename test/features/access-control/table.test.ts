import { describe, expect, test } from 'vitest';
import { decode, encode } from '../../../src/encoding/msgpack.ts';
import type { HostId, InviteId, PersonId } from '../../../src/ids.ts';
import type { InviteTerms } from '../../../src/group/users.ts';
import {
  decodeOperation,
  encodeOperation,
  NotAllowed,
  type Operation,
  tableLimits,
  type SecretName,
  type Successors,
} from '../../../src/features/access-control/table/operations.ts';
import type { Author } from '../../../src/machine/author.ts';
import type { Moment } from '../../../src/machine/apply/command-policy.ts';
import { AccessTable } from '../../../src/features/access-control/table/access-table.ts';

const dayMs = 24 * 60 * 60 * 1000;

/** A group with the owner A, the editor B and the reader C. Each command advances the time by one second. */
class TestGroup {
  readonly table = new AccessTable();
  index = 0;
  time = 1_000_000;

  constructor() {
    const users = [
      { device: 'A' as HostId, role: 'owner' },
      { device: 'B' as HostId, role: 'editor' },
      { device: 'C' as HostId, role: 'reader' },
    ];
    this.table.enable({ users, invites: [] }, this.next());
  }

  next(): Moment {
    this.index++;
    this.time += 1000;
    return { index: this.index, time: this.time, wallTime: this.time };
  }

  author(device: string): Author {
    return this.table.authorOf(device as HostId) ?? { id: device as PersonId, role: 'nobody' };
  }

  /** Runs an operation, and returns its result or the reason for its refusal. */
  does(device: string, operation: Operation): unknown {
    const author = this.author(device);
    const at = this.next();
    try {
      return this.table.applySystem(encodeOperation(operation), author, at, 'device-and-invite').result;
    } catch (error) {
      if (error instanceof NotAllowed) return error.message;
      throw error;
    }
  }

  roles(): Record<string, string> {
    return Object.fromEntries(this.table.users.map(({ id, role }) => [id, role]));
  }

  joins(device: string, id: string): unknown {
    const proof = new Uint8Array(64);
    return this.does('B', {
      kind: 'join',
      invite: id as InviteId,
      device: device as HostId,
      name: `${device}'s`,
      proof,
    });
  }
}

const invite = (id: string, terms: Partial<InviteTerms> = {}): Operation => ({
  kind: 'invite',
  invite: { id: id as InviteId, role: 'editor', uses: null, until: null, label: '', isForDevice: false, ...terms },
});
const user = (id: string): PersonId => id as PersonId;
const remove = (id: string): Operation => ({ kind: 'remove', user: user(id) });
const setRole = (id: string, role: string): Operation => ({ kind: 'role', user: user(id), role });

describe('users', () => {
  test('P4 only an owner changes roles and invites', () => {
    const group = new TestGroup();
    expect(group.does('B', setRole('C', 'editor'))).toMatch('the role editor may not do this: ask an owner');
    group.does('A', { kind: 'name', name: 'Ada' });
    expect(group.does('C', invite('i'))).toMatch('ask Ada');
    expect(group.does('A', setRole('B', 'owner'))).toEqual([]);
    expect(group.does('B', setRole('C', 'judge'))).toEqual([]);
    expect(group.roles()).toEqual({ A: 'owner', B: 'owner', C: 'judge' });
  });

  test('P6 the last owner cannot be removed, be demoted or remove their last device', () => {
    const group = new TestGroup();
    for (const operation of [
      remove('A'),
      setRole('A', 'editor'),
      { kind: 'remove-device', device: 'A' as HostId },
    ] as const) {
      expect(group.does('A', operation)).toMatch('the last owner cannot');
    }
    group.does('A', setRole('B', 'owner'));
    // Two owners remove each other: the first entry wins.
    expect(group.does('A', remove('B'))).toEqual([]);
    expect(group.does('B', remove('A'))).toMatch('may not');
    expect(group.roles()).toEqual({ A: 'owner', C: 'reader' });
  });

  test('P7 an editor can take over after 30 days without owner activity, but a reader cannot', () => {
    const group = new TestGroup();
    group.time += 29 * dayMs;
    expect(group.does('B', { kind: 'take-over' })).toMatch('30 days');
    group.time += dayMs;
    expect(group.does('C', { kind: 'take-over' })).toMatch('30 days');
    expect(group.does('B', { kind: 'take-over' })).toBeUndefined();
    expect(group.roles()).toMatchObject({ A: 'owner', B: 'owner' });
  });

  test('P8 a removal revokes all invites, and a demotion revokes those that grant more than the new role', () => {
    const group = new TestGroup();
    for (const [id, role] of Object.entries({ spare: 'owner', editors: 'editor', readers: 'reader' }))
      group.does('A', invite(id, { role }));
    expect(group.does('A', setRole('B', 'reader'))).toEqual(['spare', 'editors']);
    expect(group.joins('D', 'editors')).toMatch('was revoked');
    expect(group.joins('D', 'readers')).toBe('reader');
    expect(group.does('A', remove('B'))).toEqual(['readers']);
    expect(group.joins('E', 'readers')).toMatch('ask the person who sent it for a new one');
  });

  test('P8 an owner gets replacements for revoked invites, with their remaining uses', () => {
    const group = new TestGroup();
    const next = (...ids: string[]): { successors: Successors } => ({
      successors: ids.map((id) => [id as InviteId, `new ${id}`.replace(' ', '-') as InviteId]),
    });
    const open = (): readonly unknown[] =>
      group.table.invites
        .filter(({ endedBy, uses }) => endedBy === null && uses !== 0)
        .map(({ id, role, uses, by }) => [id, role, uses, by]);
    group.does('A', invite('spare', { role: 'owner', uses: 1 }));
    group.does('A', invite('class', { uses: 5, label: 'the class' }));
    group.does('A', invite('over', { until: group.time }));
    group.does('B', invite('phone', { isForDevice: true, uses: 1 }));
    group.joins('D', 'class');
    const ids = ['spare', 'class', 'over', 'phone'];
    expect(group.does('A', { ...remove('D'), ...next(...ids, 'unknown') })).toEqual(ids);
    expect(open()).toEqual([
      ['new-spare', 'owner', 1, 'A'],
      ['new-class', 'editor', 4, 'A'],
    ]);
    expect(group.table.invite('new-class' as InviteId)?.label).toBe('the class');
    expect(group.joins('D', 'class')).toMatch('was revoked');

    // A user who may not invite, or is demoted, gets no replacements: they could grant more than that user has.
    group.joins('phone2', 'new-class');
    group.does('phone2', invite('mine', { isForDevice: true, uses: 1 }));
    group.joins('tablet', 'mine');
    group.does('tablet', { kind: 'remove-device', device: 'phone2' as HostId, ...next('new-spare', 'new-class') });
    expect(open()).toEqual([]);
    group.does('A', setRole('B', 'owner'));
    group.does('A', invite('last', { role: 'owner' }));
    expect(group.does('A', { ...setRole('A', 'editor'), ...next('last') })).toEqual(['last']);
    expect(open()).toEqual([]);
  });

  test('P9 an invite admits users until it is used up or expires, and the refusal gives the reason', () => {
    const group = new TestGroup();
    group.does('A', { kind: 'name', name: 'Ada' });
    group.does('A', invite('twice', { uses: 2 }));
    group.does('A', invite('today', { until: group.time + dayMs }));
    expect([group.joins('D', 'twice'), group.joins('D', 'twice')]).toEqual([
      'editor',
      'this browser is already in the group',
    ]);
    expect([group.joins('E', 'twice'), group.joins('F', 'twice')]).toEqual([
      'editor',
      'this invite was used up: ask Ada for a new one',
    ]);
    expect(group.joins('F', 'today')).toBe('editor');
    group.time += dayMs;
    expect(group.joins('G', 'today')).toMatch(/was valid until 1970-01-02: ask Ada/);
    expect(group.joins('G', 'other')).toMatch('not known');
    expect(group.table.user(user('D'))).toMatchObject({ name: "D's", cameBy: 'twice', invitedBy: 'A' });
  });

  test('P1 a linked device acts as the same user, and a removed device that rejoins is a new user', () => {
    const group = new TestGroup();
    group.does('B', invite('phone', { isForDevice: true, uses: 1, role: 'owner' }));
    expect(group.joins('phone', 'phone')).toBe('editor');
    expect(group.author('phone')).toEqual({ id: 'B', role: 'editor' });
    group.does('A', invite('open'));
    expect(group.does('phone', { kind: 'remove-device', device: 'B' as HostId })).toEqual(['open']);
    expect(group.table.authorOf('B' as HostId)).toBeNull();
    expect(group.author('phone')).toEqual({ id: 'B', role: 'editor' });
    group.does('A', invite('again', { role: 'reader' }));
    group.joins('B', 'again');
    expect(group.author('B').id).not.toBe('B');
    expect(group.table.user(user('B'))?.role).toBe('editor');
  });

  test('P10 a removal makes a secret rotation due, and the table records the name of every secret', () => {
    const group = new TestGroup();
    const renew = (name: string): unknown => group.does('C', { kind: 'secret', name: name as SecretName });
    expect(group.table.isSecretDue).toBe(true);
    renew('s1');
    expect(group.table.isSecretDue).toBe(false);
    group.does('B', remove('B'));
    expect(group.table.isSecretDue).toBe(true);
    renew('s2');
    expect(group.table.secrets).toEqual(['s1', 's2']);
  });

  test('P14 owners and servers may force-recover, but users known to be removed or demoted may not', () => {
    const group = new TestGroup();
    group.does('A', invite('server', { role: 'server' }));
    group.joins('S', 'server');
    for (const id of ['D', 'E']) {
      group.does('A', invite(`owner ${id}`.replace(' ', '-'), { role: 'owner' }));
      group.joins(id, `owner-${id}`);
    }
    group.does('A', remove('D'));
    group.does('A', setRole('E', 'editor'));
    const may = (hasNews: boolean): string =>
      ['A', 'S', 'B', 'C', 'D', 'E', 'X'].filter((id) => group.table.mayRecover(id as HostId, hasNews)).join('');
    expect(may(false)).toBe('AS');
    // B, C and X may have become owners in entries that this replica has not received.
    expect(may(true)).toBe('ASBCX');
    group.does('A', setRole('E', 'owner'));
    expect(may(false)).toBe('ASE');
    expect(group.table.namesLost(() => true)).toEqual(["D's"]);
  });

  test('P15 access control can be enabled only once, and requires an owner', () => {
    const table = new AccessTable();
    const at = { index: 1, time: 1, wallTime: 1 };
    const begins = (device: string, role: string) => (): void =>
      table.enable({ users: [{ device: device as HostId, role }], invites: [] }, at);
    expect(begins('X', 'reader')).toThrow(NotAllowed);
    expect(table.isEnabled).toBe(false);
    begins('X', 'owner')();
    expect(begins('Y', 'owner')).toThrow(NotAllowed);
    expect(table.users.map(({ id }) => id)).toEqual(['X']);
  });

  test('a table round-trips through encode and restore, and truncated bytes change nothing', () => {
    const group = new TestGroup();
    group.does('A', invite('i', { label: 'for the class \ud83d\ude00', until: 5, uses: 3 }));
    group.does('A', remove('C'));
    const bytes = group.table.encode();
    const other = new AccessTable();
    expect(() => other.restore(bytes.slice(0, -1))).toThrow(RangeError);
    expect(other.isEnabled).toBe(false);
    other.restore(bytes);
    expect(other.encode()).toEqual(bytes);
    expect(other.invites).toEqual(group.table.invites);
    expect(other.wasRemoved('C' as HostId)).toBe(true);
  });

  test('a table in the earlier format, without the fields for reporting lost removals, is restored completely', () => {
    const group = new TestGroup();
    group.does('A', remove('C'));
    const [version, users, devices, gone, ...rest] = decode(group.table.encode()) as [number, ...unknown[][][]];
    const cut = (records: unknown[][] = []): unknown[][] => records.map((record) => record.slice(0, -1));
    const earlier = encode([version, cut(users), devices, cut(gone), ...rest]);
    const other = new AccessTable();
    other.restore(earlier);
    expect(other.users).toEqual(group.table.users);
    expect(other.wasRemoved('C' as HostId)).toBe(true);
  });

  test('decoding fails for a malformed operation or a field outside its limits', () => {
    const read = (operation: Operation) => () => decodeOperation(encodeOperation(operation));
    expect(read({ kind: 'name', name: 'x'.repeat(tableLimits.text + 1) })).toThrow(RangeError);
    expect(read(setRole('A', ''))).toThrow(RangeError);
    expect(read(invite('i', { until: Number.MAX_SAFE_INTEGER }))).toThrow(RangeError);
    expect(() => decodeOperation(Uint8Array.of(1))).toThrow(RangeError);
  });
});

describe('guards of the table', () => {
  const secret: Operation = { kind: 'secret', name: 'S' as SecretName };

  test("a join needs the signature of the invite's key", () => {
    const group = new TestGroup();
    group.does('A', invite('i'));
    const join = { invite: 'i' as InviteId, device: 'D' as HostId, name: '', proof: new Uint8Array(64) };
    const body = encodeOperation({ kind: 'join', ...join });
    expect(() => group.table.applySystem(body, group.author('B'), group.next(), 'device')).toThrow(NotAllowed);
    expect(group.joins('D', 'i')).toBe('editor');
  });

  test('only an owner may upgrade the group', () => {
    const group = new TestGroup();
    expect(['A', 'B', 'C'].map((device) => group.table.mayUpgrade(group.author(device)))).toEqual([true, false, false]);
  });

  test('a session is valid only if a member of its own device opened it', () => {
    const { table } = new TestGroup();
    const standing = (proposer: string) =>
      table.classify({ session: 'B.session', proposer, isSigned: true }, false, 1, 'device', true);
    expect([standing('B.member'), standing('A.member')]).toEqual(['valid', 'invalid']);
  });

  test('a signed command has no effect before access control is enabled', () => {
    const standing = (isSigned: boolean) =>
      new AccessTable().classify({ session: 'B.session', proposer: null, isSigned }, false, 0, 'none', false);
    expect([standing(false), standing(true)]).toEqual(['valid', 'invalid']);
  });

  test('a user has a limited number of devices', () => {
    const group = new TestGroup();
    group.does('C', invite('i', { isForDevice: true }));
    for (let i = 1; i < tableLimits.devicesOfUser; i++) expect(group.joins(`C${i}`, 'i')).toBe('reader');
    group.joins('last', 'i');
    expect(group.table.authorOf('last' as HostId)).toBeNull();
  });

  test('a group has a limited number of users', () => {
    const group = new TestGroup();
    group.does('A', invite('i'));
    for (let i = 3; i <= tableLimits.users; i++) group.joins(`P${i}`, 'i');
    expect(group.table.users).toHaveLength(tableLimits.users);
  });

  test('a revoked invite cannot be created again', () => {
    const group = new TestGroup();
    group.does('A', invite('i'));
    group.does('A', { kind: 'revoke', invite: 'i' as InviteId });
    group.does('C', invite('i', { isForDevice: true }));
    expect(group.table.invite('i' as InviteId)).toMatchObject({ by: 'A', endedBy: 'A' });
  });

  test("commands that the library sends by itself do not count as an owner's activity", () => {
    const group = new TestGroup();
    group.time += 31 * dayMs;
    group.does('A', secret);
    group.does('B', { kind: 'take-over' });
    expect(group.roles()).toMatchObject({ B: 'owner' });
  });
});
