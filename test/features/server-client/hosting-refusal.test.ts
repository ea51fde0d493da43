/** How a page reads the refusals of today's server. `server-status.test.ts` has those of released servers. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { noInviteKey } from '../../../src/features/access-control/keys/invite-key.ts';
import { refusedBy } from '../../../src/features/server-client/hosting-refusal.ts';
import { fullAccess } from '../../../src/identity/derived-keys.ts';
import { quotaExhausted } from '../../../src/server/edge/hosting/refusals.ts';
import { overBudget } from '../../../src/server/edge/signaling/topics-object.ts';
import { join } from '../../../src/server/namespaces/join-call.ts';
import { keep } from '../../../src/server/namespaces/keep-call.ts';
import { refusalPhrases } from '../../../src/transport/refusal-phrases.ts';
import { addGroup, groupId, inviteOf, openCore, openDatabase, openIndex } from '../../server/hosting/fixture.ts';

const invite = { group: groupId('A'), access: fullAccess(), signaling: null };

/** Checks what end users are told, and which facts the page concludes. */
async function expectReading(refusal: unknown, words: string, facts = {}): Promise<void> {
  const { userProblem, loss, isReplaced } = await refusedBy(Response.json(refusal, { status: 503 }));
  expect(userProblem).toContain(words);
  expect({ loss, isReplaced }).toEqual(facts);
}

test('the phrases are those of 0.8.0, and wire-format.md lists them', () => {
  const phrases = Object.values(refusalPhrases);
  expect(phrases).toEqual([
    'expired',
    'was replaced',
    'has not restored',
    'is recovering the group',
    'not sealed for this server',
    'daily quota',
    'maxDailyRequestsPerAddress',
  ]);
  const page = readFileSync(new URL('../../../docs/internals/wire-format.md', import.meta.url), 'utf8');
  expect(phrases.filter((phrase) => !page.includes(`| \`${phrase}\``))).toEqual([]);
});

test('tells an expired group from one that the namespace has never had', async () => {
  const core = await openCore(await openDatabase());
  for (const letter of 'AB') await core.deps.index.former.add(groupId(letter), null);
  await expectReading(await core.keep(invite, null), 'has expired', { loss: 'deleted' });
  await expectReading(await core.keep({ ...invite, group: groupId('C') }, null), 'invite link');
});

test.each([
  ['awaited', 'has not restored', { loss: 'lost' }],
  ['imported', 'is recovering', {}],
] as const)('recognizes a server whose backup is %s', async (restore, words, facts) => {
  const database = await openDatabase();
  await (await openIndex(database)).add(invite, { restore });
  const core = await openCore(database);
  await expectReading(await core.keep(invite, null), words, facts);
});

test('recognizes a replaced server, with the same key or another', async () => {
  const core = await openCore(await openDatabase());
  const request = { visitor: { owner: null, account: { user: 'ann', role: 'writer' } }, body: new Uint8Array(200) };
  const refusals = [
    await core.keep({ ...invite, key: noInviteKey }, null),
    (await keep(core, request)).json,
    (await join(core.deps, 'name', request)).json,
  ];
  for (const refusal of refusals) await expectReading(refusal, 'may restore', { loss: 'lost', isReplaced: true });
});

test('does not take a rolled-back server for a replaced or recovering one', async () => {
  const database = await openDatabase();
  const group = await addGroup(database);
  await database.updateGroup(group, { isCopy: true });
  const core = await openCore(database);
  await expectReading(await core.keep(await inviteOf(database, group), null), 'may restore', { loss: 'lost' });
});

test('recognizes a group that is too large', async () => {
  const database = await openDatabase();
  const group = await addGroup(database, 'x'.repeat(5000));
  const core = await openCore(database, { maxGroupBytes: 1000 });
  const refusal = await core.keep(await inviteOf(database, group), null);
  await expectReading(refusal, 'too large (');
});

test("recognizes a Worker's daily limits", async () => {
  await expectReading(quotaExhausted, 'this site has reached its daily limit');
  await expectReading(overBudget, 'your network has reached its daily limit');
});
