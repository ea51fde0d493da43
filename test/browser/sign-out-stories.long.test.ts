/** `signOut` in real pages, in virtual time. The stories are in `../sync/random-users/sign-outs/`. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type SeedRunner, startSeedRunner } from '../sync/random-users/seed-runner.ts';
import type { Run } from '../sync/random-users/sign-outs/worker.ts';

let runner: SeedRunner<Run>;
beforeAll(async () => {
  runner = await startSeedRunner(new URL('../sync/random-users/sign-outs/', import.meta.url));
});
afterAll(() => runner.close());

const faultsOf = async (run: Omit<Run, 'seed'>) => (await runner.run({ seed: 1, ...run })).faults;

describe.each([false, true])('without a server, with roles: %s', (hasRoles) => {
  test.each([
    ['a sign-out from a closed group tells a member, whose copy is then the last', 'closed'],
    ['it tells her with `discard` too', 'closedWithDiscard'],
    ['it tells her with `forgetUser` too', 'closedWithForgetUser'],
    ['it tells her while the group is still closing', 'justClosed'],
    ['it tells a member who has joined since', 'onlyNewcomerOnline'],
    ['it is withdrawn if the member online lacks a command', 'peerLacksCommand'],
    ['members whose groups are all closed cannot sign out, in turn or at once', 'allClosed'],
    ['members whose links have silently died cannot sign out', 'deadLinks'],
  ] as const)('%s', async (_, story) => {
    expect(await faultsOf({ story, hasRoles, hasServer: false })).toEqual([]);
  });
});

test.each([
  ['a sign-out from a closed group tells the members', 'closed'],
  ['a sign-out from it renews the key of a copy that `keepUser` has deleted', 'copyRemoved'],
  ['a sign-out from it renews the key of a copy that `forgetGroup` has deleted', 'copyForgotten'],
] as const)('with a server, %s', async (_, story) => {
  expect(await faultsOf({ story, hasRoles: true, hasServer: true })).toEqual([]);
});
