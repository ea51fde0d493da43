/** Which groups a server agrees to host: `--max-groups`, `--max-group-mb`, and groups that it has lost. */
import { expect, test, vi } from 'vitest';
import { newInviteKey, noInviteKey } from '../../../../src/features/access-control/keys/invite-key.ts';
import { randomBytes } from '../../../../src/identity/crypto.ts';
import { deriveTopic, fullAccess } from '../../../../src/identity/derived-keys.ts';
import type { DecodedInvite } from '../../../../src/identity/invite.ts';
import { backendOwner, type EntryChange } from '../../../../src/server/hosting/catalog/group-index.ts';
import { describeEvent, problemLog } from '../../../../src/server/namespaces/problem-log.ts';
import { addGroup, groupId, inviteOf, openCore, openDatabase, openIndex, polling, startDate } from '../fixture.ts';

const access = fullAccess();
const inviteTo = (letter: string): DecodedInvite => ({ group: groupId(letter), access, signaling: null });

test('limits the groups of each token, also when they are registered concurrently', async () => {
  const core = await openCore(await openDatabase(), { maxGroups: 2 });
  const answers = await Promise.all(['A', 'B', 'C'].map((letter) => core.keep(inviteTo(letter), 'one')));
  expect(answers).toMatchObject([null, null, { code: 'too-many-groups' }]);
  expect(await core.keep(inviteTo('A'), 'one')).toBeNull();
  expect(await core.keep(inviteTo('C'), 'two')).toBeNull();
});

test('logs once that maxGroups is near, and once that it has refused a group', async () => {
  const lines: string[] = [];
  const logProblem = problemLog((event) => lines.push(describeEvent(event)), '');
  const core = await openCore(await openDatabase(), { maxGroups: 5, logProblem });
  const counts = [];
  for (const letter of 'ABCDEFGFA') {
    await core.keep(inviteTo(letter), null);
    counts.push(lines.length);
  }
  expect(counts).toEqual([0, 0, 0, 1, 1, 2, 2, 2, 2]);
  expect(lines).toEqual([
    expect.stringMatching(/^maxGroups: over 75%/),
    expect.stringMatching(/^maxGroups: .*refused/),
  ]);
  await core.keep(inviteTo('H'), 'another token');
  expect(lines).toHaveLength(2);
});

test('refuses a known group with another secret', async () => {
  const database = await openDatabase();
  const core = await openCore(database);
  await core.keep(inviteTo('A'), null);
  expect(await core.keep({ ...inviteTo('A'), access: fullAccess() }, null)).toMatchObject({ code: 'invalid' });
  expect(await database.group(groupId('A'))).toMatchObject({ access });
});

test('refuses another secret for a group that has been used', async () => {
  const database = await openDatabase();
  const group = await addGroup(database);
  await (await openIndex(database)).update(group, { usedAt: startDate });
  const core = await openCore(database);
  const invite = await inviteOf(database, group);
  expect(await core.keep({ ...invite, access: fullAccess() }, null)).toMatchObject({ code: 'invalid' });
  expect(await core.keep(invite, null)).toBeNull();
});

test.each(['awaited', 'imported', 'deleted'] as const)('reports a group that is %s as recovering', async (state) => {
  const database = await openDatabase();
  const index = await openIndex(database);
  if (state !== 'deleted') await index.add(inviteTo('A'), { restore: state });
  else await index.retainCheckpoint(groupId('A'), { generation: [], index: 5, version: 1, table: null });
  const core = await openCore(database);
  expect(await core.keep(inviteTo('A'), null)).toMatchObject({ code: 'recovering' });
});

test.each<[string, number, EntryChange, string | undefined]>([
  ['hosts a group below the size limit', 500, {}, undefined],
  ['hosts a group whose log exceeds the limit, until it is compacted', 2000, {}, undefined],
  ['refuses a much larger group, but loads it to hand it over', 5000, {}, 'full'],
  ['refuses a group that it has handed over, but loads it to measure it', 500, { handedOverBytes: 1500 }, 'full'],
  ['hosts a group that it has handed over under a lower limit', 500, { handedOverBytes: 900 }, undefined],
])('%s', async (_, bytes, entry, code) => {
  const database = await openDatabase();
  const group = await addGroup(database, 'x'.repeat(bytes));
  await (await openIndex(database)).update(group, entry);
  const core = await openCore(database, { maxGroupBytes: 1000 });
  const refusal = await core.keep(await inviteOf(database, group), null);
  expect([refusal?.code, core.groups.length]).toEqual([code, 1]);
});

test('refuses a deleted group, and stores nothing for it', async () => {
  const core = await openCore(await openDatabase());
  const { index, database } = core.deps;
  await index.tombstones.add(groupId('A'), []);
  expect(await core.keep(inviteTo('A'), null)).toMatchObject({ code: 'deleted' });
  expect([await index.entry(groupId('A')), await database.groupIds()]).toEqual([null, []]);
});

test("O1 refuses a page's group in a backend's namespace, and the backend's former group with another secret", async () => {
  const core = await openCore(await openDatabase(), { maxGroups: 0 });
  const { index } = core.deps;
  await index.former.add(groupId('A'), await deriveTopic(groupId('A'), access));
  expect(await core.keep(inviteTo('B'), null)).toMatchObject({ code: 'one-group' });
  expect(await core.keep({ ...inviteTo('A'), access: fullAccess() }, null)).toMatchObject({ code: 'invalid' });
  expect(await index.all()).toEqual([]);
});

test('a server that waits to be admitted takes the newest invite, but never the placeholder for one', async () => {
  const database = await openDatabase();
  const core = await openCore(database);
  const [first, second] = [newInviteKey(randomBytes), newInviteKey(randomBytes)];
  const stored = [];
  for (const key of [first, noInviteKey, second]) {
    expect(await core.keep({ ...inviteTo('A'), key }, null)).toBeNull();
    stored.push((await database.group(groupId('A')))?.keys?.cameBy);
  }
  expect(stored).toEqual([first, first, second]);
});

test('does not claim to host a group that will never admit it, until a page sends an invite', async () => {
  const core = await openCore(await openDatabase());
  expect(await core.keep({ ...inviteTo('A'), key: noInviteKey }, null)).toMatchObject({ code: 'recovering' });
  expect(await core.keep({ ...inviteTo('A'), key: newInviteKey(randomBytes) }, null)).toBeNull();
});

test('does not claim to host a group whose store was rolled back', async () => {
  const database = await openDatabase();
  const group = await addGroup(database);
  await database.updateGroup(group, { isCopy: true });
  const core = await openCore(database);
  expect(await core.keep(await inviteOf(database, group), null)).toMatchObject({ code: 'recovering' });
});

test('hosts an imported group as soon as it has a quorum', async () => {
  const database = await openDatabase();
  const group = await addGroup(database);
  const core = await openCore(database);
  const invite = await inviteOf(database, group);
  await core.keep(invite, null);
  await expect.poll(() => core.groups[0]?.status().quorum.reached, polling).toBe(true);
  await core.deps.index.update(group, { restore: 'imported' });
  expect(await core.keep(invite, null)).toBeNull();
});

test.each(['stored', 'awaited', 'new'])('a failed load frees the id only of a new group: %s', async (state) => {
  const database = await openDatabase();
  const invite = state === 'stored' ? await inviteOf(database, await addGroup(database)) : inviteTo('A');
  const core = await openCore(database);
  const { index, host } = core.deps;
  if (state === 'awaited') await index.add(invite, { restore: state });
  vi.spyOn(host, 'join').mockRejectedValue(new Error('no disk'));
  expect(await core.keep(invite, null)).toMatchObject({ code: 'full' });
  expect((await index.entry(invite.group)) === null).toBe(state === 'new');
});

test('does not claim to host a group that is deleted during its registration', async () => {
  const core = await openCore(await openDatabase());
  const { index, groups } = core.deps;
  const load = groups.load.bind(groups);
  vi.spyOn(groups, 'load').mockImplementationOnce(async (id, invite) => {
    const hosted = await load(id, invite);
    await index.tombstones.add(id, []);
    return hosted;
  });
  expect(await core.keep(inviteTo('A'), null)).toMatchObject({ code: 'deleted' });
});

test('O2 takes back only the group that has expired last, because earlier ones have outdated permissions', async () => {
  const core = await openCore(await openDatabase());
  const { index } = core.deps;
  for (const id of [groupId('A'), groupId('B')]) await index.former.add(id, await deriveTopic(id, access));
  expect(await core.keep(inviteTo('A'), null)).toMatchObject({ code: 'one-group' });
  await core.keep(inviteTo('B'), null);
  expect(index.backendGroups).toEqual([groupId('B')]);
});

test.each(['created', 'expired'])('O2 takes no group back if a successor is %s meanwhile', async (event) => {
  const core = await openCore(await openDatabase());
  const { index } = core.deps;
  await index.former.add(groupId('A'), null);
  const addIf = index.addIf.bind(index);
  vi.spyOn(index, 'addIf').mockImplementationOnce(async (...given) => {
    await (event === 'created'
      ? index.add(inviteTo('B'), { owner: backendOwner })
      : index.former.add(groupId('B'), null));
    return addIf(...given);
  });
  expect(await core.keep(inviteTo('A'), null)).toMatchObject({ code: 'recovering' });
  expect(await index.entry(groupId('A'))).toBeNull();
});

test('a new invite does not interrupt a server that has the data', async () => {
  const database = await openDatabase();
  const invite = await inviteOf(database, await addGroup(database));
  const core = await openCore(database);
  const hosted = await core.deps.groups.load(invite.group);
  await core.keep({ ...invite, key: newInviteKey(randomBytes) }, null);
  expect(hosted?.group.status().stopped).toBeNull();
});

test('a server that was removed rejoins as a new member', async () => {
  const database = await openDatabase();
  const core = await openCore(database);
  const join = async () => {
    await core.keep({ ...inviteTo('A'), key: newInviteKey(randomBytes) }, null);
    return (await database.group(groupId('A'))) ?? expect.unreachable();
  };
  const { group, member, keys = expect.unreachable() } = await join();
  await database.updateGroup(group, { keys: { ...keys, isOut: true } });
  expect((await join()).member).not.toBe(member);
});
