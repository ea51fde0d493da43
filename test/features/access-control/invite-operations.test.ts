/** The limits and the expiry of invites, applied directly to an `AccessTable`. */
import { expect, test } from 'vitest';
import { RaftError } from '../../../src/errors.ts';
import { readGroupDate, toGroupDate } from '../../../src/features/access-control/invite-expiry.ts';
import { openTo } from '../../../src/features/access-control/invite-links.ts';
import { addInvite, checkInvite } from '../../../src/features/access-control/table/invite-operations.ts';
import { tableLimits } from '../../../src/features/access-control/table/operations.ts';
import { AccessTable } from '../../../src/features/access-control/table/access-table.ts';
import type { InviteTerms } from '../../../src/group/users.ts';
import type { HostId, InviteId, PersonId } from '../../../src/ids.ts';

const at = { index: 1, time: 1000, wallTime: 2000 };
const ann = { id: 'ann' as PersonId, role: 'owner' };
const ben = { id: 'ben' as PersonId, role: 'owner' };
const invite = openTo('invite', 'editor');

function tableWith(invites: readonly InviteTerms[]): AccessTable {
  const table = new AccessTable();
  const users = [ann, ben].map(({ id, role }) => ({ device: id as string as HostId, role }));
  table.enable({ users, invites }, at);
  return table;
}

test("a device link replaces only its author's previous device link", () => {
  const table = tableWith([]);
  const deviceLink = (id: string): InviteTerms => ({ ...openTo(id, 'owner'), isForDevice: true });
  table.act({ kind: 'invite', invite: deviceLink('of ben') }, ben, at);
  table.act({ kind: 'invite', invite: deviceLink('first') }, ann, at);
  table.act({ kind: 'invite', invite }, ann, at);
  expect(table.invitesById.size).toBe(3);
  table.act({ kind: 'invite', invite: deviceLink('second') }, ann, at);
  expect([...table.invitesById.keys()]).toEqual(['of ben', 'invite', 'second']);
});

test.each([{ endedBy: ann.id }, { uses: 0 }])('a full table drops an invite with %o, but no valid one', (end) => {
  const others = Array.from({ length: tableLimits.invites - 1 }, (_, i) => openTo(String(i), 'reader'));
  const table = tableWith([...others, invite]);
  const add = (): void => addInvite(table, openTo('new', 'editor'), ann);
  expect(add).toThrow('revoke one first');
  table.invitesById.set(invite.id, { ...checkInvite(table, invite.id, at), ...end });
  add();
  expect([table.invite(invite.id), table.invitesById.size]).toEqual([null, tableLimits.invites]);
});

test.each(['time', 'wallTime'])('P9 an invite expires as soon as `%s` reaches its end', (clock) => {
  const table = tableWith([{ ...invite, until: 5000 }]);
  expect(checkInvite(table, invite.id, { ...at, [clock]: 4999 }).id).toBe(invite.id);
  expect(() => checkInvite(table, invite.id, { ...at, [clock]: 5000 })).toThrow('was valid until');
});

test.each([
  [-200_000, 0],
  [-60_000, 40_000],
  [-59_999, 100_000],
  [1999, 100_000],
  [2000, 102_000],
])('with a clock skew of %i ms, an expiry at 100000 is committed as %i', (skewMs, until) => {
  expect(toGroupDate(100_000, skewMs)).toBe(until);
});

test("reads the group's date after a refusal, which is committed, but not after a timeout", async () => {
  const table = tableWith([]);
  const read = (device: string, code: 'NOT_ALLOWED' | 'TIMEOUT'): Promise<number | null> => {
    const act = (): Promise<never> => Promise.reject(new RaftError(code, 'failed'));
    return readGroupDate(act, () => table, device as HostId, 'unused' as InviteId);
  };
  expect(await read('ann', 'NOT_ALLOWED')).toBe(at.wallTime);
  expect(await read('stranger', 'NOT_ALLOWED')).toBeNull();
  await expect(read('ann', 'TIMEOUT')).rejects.toMatchObject({ code: 'TIMEOUT' });
});
