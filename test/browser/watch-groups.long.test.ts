/** `watchGroups` in real pages, in virtual time. The stories are in `../sync/random-users/visits/`. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type SeedRunner, startSeedRunner } from '../sync/random-users/seed-runner.ts';
import type { Run } from '../sync/random-users/visits/worker.ts';

let runner: SeedRunner<Run>;
beforeAll(async () => {
  runner = await startSeedRunner(new URL('../sync/random-users/visits/', import.meta.url));
});
afterAll(() => runner.close());

const faultsOf = async (story: Run['story'], plan: Partial<Run> = {}) =>
  (await runner.run({ seed: 1, hasRoles: false, hasServer: false, story, ...plan })).faults;

describe.each([
  { hasRoles: false, hasServer: false },
  { hasRoles: true, hasServer: false },
  { hasRoles: true, hasServer: true },
])('with roles: $hasRoles, with a server: $hasServer', (plan) => {
  test.each([
    ['one visit sends the waiting changes, and stores them', 'sends'],
    ['a refusal is counted, and shown when the group opens', 'refusal'],
    ['a saved change is not counted, although its user left at once', 'savedAndLeft'],
    ['a refused change is counted, although its user left at once', 'refusedAndLeft'],
    ['a visit changes neither presence nor the last group', 'unnoticed'],
  ] as const)('%s', async (_, story) => {
    expect(await faultsOf(story, plan)).toEqual([]);
  });
});

test.each([
  ["the list follows other tabs, has only the machine's groups, and stops at `close`", 'live'],
  ['a change is sent after its user has left the group for the list', 'afterLeavingPage'],
  ['no group connects unless it has something to send', 'nothingToSend'],
  ['the changes of several closed tabs are sent in their order', 'severalOutboxes'],
  ['a group without a tracker is left to its page, which alone learns of a refusal', 'untracked'],
  ['a group with `onResult` is left to its page', 'withOnResult'],
  ['one tab visits, with backoff, and another takes over', 'oneTabWithBackoff'],
  ['the backoff ends when the network returns', 'backOnline'],
  ['three groups are visited at a time, and each gets its turn', 'fewAtOnce'],
  ['a visit recovers no group whose voters stay away', 'noRecovery'],
  ['a page of any tab takes the group over from a visit at once', 'opensMeanwhile'],
  ['a group can be deleted during a visit, and is not created again', 'deletedMeanwhile'],
  ['a cached page holds no lock, and continues when it returns', 'cached'],
] as const)('%s', async (_, story) => {
  expect(await faultsOf(story)).toEqual([]);
});

test('the changes of a removed user are not sent, and stay counted', async () => {
  expect(await faultsOf('removedUser', { hasRoles: true })).toEqual([]);
});

test.each([
  ['without a visit', 'removedAndInvitedAtOnce'],
  ['after a visit', 'removedAndInvited'],
] as const)('V19 a user who has not seen her removal keeps her changes with a new invite, %s', async (_, story) => {
  expect(await faultsOf(story, { hasRoles: true })).toEqual([]);
});

test('V19 an evicted device keeps its changes, although a visit has learned of the eviction', async () => {
  expect(await faultsOf('evictedDevice', { hasServer: true, hasAccounts: true })).toEqual([]);
});

test("an account's changes are sent only while that account is signed in", async () => {
  expect(await faultsOf('otherAccount', { hasServer: true, hasAccounts: true })).toEqual([]);
});

test.each<[string, Run['story']]>([
  ['V16 a visit gains no vote', 'noVote'],
  ['V16 with `minVoters`, a visit keeps its vote', 'keepsLastingVote'],
  ['V16 with `minVoters`, a visit does not regain a vote that it has lost meanwhile', 'regainsNoLastingVote'],
  ['V17 two visits do not take the vote of an absent member', 'visitsElectNobody'],
  ['V17 a visit that completes a quorum leaves the page able to write', 'completesQuorum'],
  ['V18 a visit sends no upgrade, and the changes that need it keep waiting', 'noUpgrade'],
])('%s', async (_, story) => {
  expect(await faultsOf(story)).toEqual([]);
});
