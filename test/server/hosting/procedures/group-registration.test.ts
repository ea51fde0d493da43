/** Which groups a server agrees to host: `--max-groups`, `--max-group-mb`, and groups that it has lost. */
import { expect, test } from 'vitest';
import { fullAccess } from '../../../../src/identity/derived-keys.ts';
import type { DecodedInvite } from '../../../../src/identity/invite.ts';
import type { EntryChange } from '../../../../src/server/hosting/catalog/group-index.ts';
import { describeEvent, problemLog } from '../../../../src/server/namespaces/problem-log.ts';
import { addGroup, groupId, inviteOf, openCore, openDatabase, openIndex, startDate } from '../fixture.ts';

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
