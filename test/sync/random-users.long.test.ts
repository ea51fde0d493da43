/**
 * Random users with accounts and roles share browsers, while the operator rolls back and erases. The pages run the real
 * entry point against the real server in virtual time. After each deletion, a search of all raw storage shows that the
 * promised texts are gone, and that no others are.
 *
 * `FIRST_SEED=1000 SEEDS=500` chooses the seeds. A seed that fails prints all its steps.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type SeedRunner, startSeedRunner } from './random-users/seed-runner.ts';
import type { Race } from './random-users/sign-in-races.ts';
import type { Run } from './random-users/worker.ts';

const { FIRST_SEED = '2', SEEDS = process.env.CASES === 'all' ? '40' : '1' } = process.env;
const seeds = Array.from({ length: Number(SEEDS) }, (_, i) => Number(FIRST_SEED) + i);

/** A batch of this size must have everything below. */
const fullBatch = 40;
const expected = [
  ...['submission', 'draft', 'refusal', 'retry of a kept change', 'discarding a kept change', 'change of role'],
  ...['new tab', 'closing a tab', 'reload', 'crash', 'reopening', 'offline period'],
  ...['history', 'history beside a tab without it'],
  ...['rollback', 'repeated rollback', 'undone rollback', 'unsaved text is still stored'],
  ...['adding an own lost command', "adding another user's lost command", 'discarding a copy', 'review'],
  ...['erasure', 'erasure after a rollback', 'erasure of unsaved work', 'deletion on the server'],
  ...['change of user', 'sign-out', 'refused sign-out', 'forgetting', 'forgetting a group with a copy'],
  'search: remains after an erasure in a browser',
  'search: remains after an erasure on the server',
  'search: remains after a sign-out',
  'search: remains after forgetting',
  'search: remains after a change of user',
  'search: remains after discarding the copies',
  'search: remains after a deletion on the server',
];

const happened = new Set<string>();
let runner: SeedRunner<Run>;
beforeAll(async () => void (runner = await startSeedRunner(new URL('random-users/', import.meta.url))));
afterAll(() => runner.close());

test.each(seeds)('each deletion deletes what it promises, and no more: seed %i', async (seed) => {
  const { faults, counts, story } = await runner.run({ seed });
  for (const what of Object.keys(counts)) happened.add(what);
  expect(faults, faults.length > 0 ? story.join('\n') : '').toEqual([]);
});

test("an erased user's outbox is not offered to others after a rollback", async () => {
  const { faults, story } = await runner.run({ seed: 422_912 });
  expect(faults, story.join('\n')).toEqual([]);
});

test.each<[string, Race]>([
  ['a call that the next sign-in has overtaken does not return the group', 'overtakenCall'],
  ["the next user's call succeeds if the previous user's request reaches the server later", 'lateRequest'],
  ['an overtaken call with a token of its own does not take the browser back', 'ownToken'],
  ["a late answer for the previous user does not delete the next user's data", 'lateAnswer'],
  ["the next user's call succeeds while the previous user's call stores the group", 'simultaneousAnswers'],
  ['a frozen tab of the previous user cannot leave a command for the next user to send', 'frozenTab'],
  ["openGroup refuses the previous user's store after the browser has moved", 'interruptedSignIn'],
  ['openGroup returns a halted group, whose user it cannot check', 'haltedPage'],
  ["the next user is refused until the previous user's change is sent, as hers", 'unsentChange'],
  ['a draft refuses the next user too', 'unsentDraft'],
])('%s', async (_title, race) => {
  const { faults, story } = await runner.run({ seed: 1, race });
  expect(faults, story.join('\n')).toEqual([]);
});

test.runIf(seeds.length >= fullBatch)('the seeds have exercised every kind of step and search', () => {
  expect(expected.filter((what) => !happened.has(what))).toEqual([]);
});
