/** The sentences of `PendingUpgrade.userMessage`. */
import { expect, test } from 'vitest';
import { describeUpgrade } from '../../../src/features/versions/describe-upgrade.ts';
import type { AwaitedOwner, AwaitedVoter } from '../../../src/group/versions.ts';

const voter = (name: string | null, isConnected = true, isSameBrowser = false) =>
  ({ name, isConnected, isSameBrowser }) as AwaitedVoter;
const owners = (...names: (string | null)[]) => names.map((name) => ({ name }) as AwaitedOwner);

test.each([
  ['for Ann, Ben and 2 other browsers to reload', [voter('Ann'), voter(null), voter('Ben'), voter(null)], null],
  ['for another tab of this browser to reload', [voter('Ann', true, true)], null],
  ['for Ann to reload and for another browser to come online', [voter(null, false), voter('Ann')], null],
  ['for an owner to open the new version', [], owners(null)],
  ['for an owner (A, B or C) to open the new version', [], owners('A', null, 'B', 'C', 'D')],
  ['for the server', [voter('Ann')], owners()],
])('says that the update is waiting %s', (expected, voters, awaited) => {
  expect(describeUpgrade({ voters, owners: awaited })).toBe(`The update is waiting ${expected}.`);
});
