/**
 * Checks that the access-control rules hold under random actions, and that each rule is necessary.
 * `ACCESS_CONTROL_SEEDS=10000` runs more seeds.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type AccessRules, standardAccessRules } from '../../../src/features/access-control/table/access-rules.ts';
import { firstSeeds, mutantTest, PinnedSeeds } from '../../pinned-seeds.ts';
import { PlayedGroup, Wrong } from './played-group.ts';

const seedCount = Number(process.env.ACCESS_CONTROL_SEEDS ?? 150);
const steps = 120;

// Capturing stack traces for refusals would take most of the run time.
const { stackTraceLimit } = Error;
beforeAll(() => {
  Error.stackTraceLimit = 0;
});
afterAll(() => {
  Error.stackTraceLimit = stackTraceLimit;
});

/** Returns a description of the first seed that causes a violation, or null if none does. */
function search(broken: Partial<AccessRules>, first: number, last: number): string | null {
  for (let seed = first; seed <= last; seed++) {
    const group = new PlayedGroup(seed, { ...standardAccessRules, ...broken });
    try {
      group.play(steps);
    } catch (error) {
      if (!(error instanceof Wrong)) throw error;
      return `seed ${seed}: ${error.message}\n${group.story}`;
    }
  }
  return null;
}

test('under random actions, users have exactly the permissions that they were granted', () => {
  expect(search({}, 1, seedCount)).toBeNull();
});

const right = standardAccessRules;
const yes = (): boolean => true;
const no = (): boolean => false;
const atAnyTime: AccessRules['mayTakeOver'] = (of) => right.mayTakeOver({ ...of, silentMs: Infinity });

const seeds = new PinnedSeeds(import.meta.url);

test.each<[name: string, broken: Partial<AccessRules>, wrong: RegExp]>([
  [
    'P1 a stolen device that acts as its owner again',
    { isFirstDevice: (of) => !of.isTaken },
    /rejoined as a removed user/,
  ],
  ['P2 a command that another device has signed', { isOfDevice: yes }, /in the name of/],
  ['P5 a command from before a removal', { isSessionOfNow: yes }, /from before .* was admitted/],
  ['P4 roles that are ignored', { hasRight: ({ role }) => role !== null }, /without permission|may not write/],
  [
    'P4 a writer who is denied write access',
    { hasRight: (of) => of.right !== 'write' && right.hasRight(of) },
    /may write/,
  ],
  ['P6 a last owner who can leave', { mayLoseOwner: yes }, /the group has no owner/],
  ['P7 no takeover after all owners are inactive', { mayTakeOver: no }, /nobody can become one/],
  ['P7 an editor who takes over at any time', { mayTakeOver: atAnyTime }, /from an active owner/],
  ['P8 links that outlive a removal', { endsInvite: no }, /with an earlier invite/],
  [
    'P8 links that outlive a demotion',
    { endsInvite: (of) => of.left === null && right.endsInvite(of) },
    /with an earlier invite/,
  ],
  [
    'P9 a link that is used too often',
    { letsIn: (of) => right.letsIn({ ...of, usesLeft: null }) },
    /exceeded its use limit/,
  ],
  ['P9 a link that never expires', { letsIn: (of) => right.letsIn({ ...of, until: null }) }, /after it expired/],
  [
    'P9 a link that a wrong clock keeps valid',
    { letsIn: (of) => right.letsIn({ ...of, time: 0 }) },
    /after it expired/,
  ],
  ['P15 access control that is enabled twice', { mayEnable: yes }, /enabled a second time|without permission/],
  ...(['begin', 'removal', 'leave', 'recovery'] as const).map((cause): [string, Partial<AccessRules>, RegExp] => [
    `P10 no secret rotation on ${cause}`,
    { isSecretDue: (after) => after !== cause && right.isSecretDue(after) },
    /knows its current secret/,
  ]),
])('%s: the randomized test detects this injected bug', mutantTest, (name, broken, wrong) =>
  seeds.expectDetected(name, {
    detects: (seed) => wrong.test(search(broken, seed, seed) ?? ''),
    passes: (seed) => search({}, seed, seed) === null,
    candidates: firstSeeds(1000),
  }),
);
