/** Configuration transitions (rules M3, M4, M6, M7, M10, M18, M19), modelled on etcd-io/raft `confchange/testdata`. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  configurationFault,
  bootstrapConfiguration,
  isJoint,
  isMember,
  isVoter,
  memberKind,
  type MembershipChange,
  type MembershipStep,
  membersOf,
} from '../../src/core/configuration.ts';
import { exclusionOf, maxBanned, maxRemoved } from '../../src/core/configuration.ts';
import { decodeConfiguration, encodeConfiguration } from '../../src/core/configuration.ts';
import { leftJoint } from '../../src/core/configuration.ts';
import { nextConfiguration } from '../../src/core/next-configuration.ts';
import { emptyState } from '../../src/core/initial-state.ts';
import { Raft } from '../../src/core/raft.ts';
import { seededRandom } from '../../src/core/random.ts';
import type { Configuration, NodeId, PersistentState } from '../../src/core/types.ts';
import { bytes, node, shape, steps, text } from './cluster.ts';
import { cases } from '../cases.ts';

/** Builds a configuration from voters written as `a b c`, then applies the steps in `story` one at a time. */
function founded(voters: string, story = ''): Configuration {
  let configuration = bootstrapConfiguration(voters.split(' ').map(node));
  for (const step of steps(story)) configuration = demandChange(configuration, simple([step]));
  return configuration;
}

const simple = (list: readonly MembershipStep[]): MembershipChange => ({ kind: 'simple', steps: list });
const joint = (list: readonly MembershipStep[], autoLeave = false): MembershipChange => ({
  kind: 'enter-joint',
  steps: list,
  autoLeave,
});

function demandChange(configuration: Configuration, change: MembershipChange, version = 1): Configuration {
  const next = nextConfiguration(configuration, change, version);
  if (typeof next === 'string') throw new Error(`refused: ${next}`);
  return next;
}

const outcome = (result: ReturnType<typeof nextConfiguration>): string =>
  typeof result === 'string' ? result : shape(result);

describe('a simple change', () => {
  test.each([
    ['a b c', '', 'voter d', 'a b c d'],
    ['a b c', '', 'remove c', 'a b'],
    ['a b c', '', 'learner d', 'a b c | d'],
    ['a b c', '', 'learner d, learner e', 'a b c | d e'],
    ['a b c', 'learner d', 'voter d', 'a b c d'],
    ['a b c', 'learner d', 'remove d', 'a b c'],
    ['a b c', '', 'learner c', 'a b | c'],
    ['a b c', 'learner d', 'voter e, remove d', 'a b c e'],
    ['a b c', '', 'voter d, remove d', 'a b c'],
    ['a b c', '', 'voter b', 'a b c'],
    ['a b c', '', 'remove x', 'a b c'],
    ['a b c', '', '', 'a b c'],
    ['a b c', 'learner d', 'learner d', 'a b c | d'],
    // M3: changing more than one voter needs a joint configuration.
    ['a b c', '', 'voter d, voter e', 'needs-joint'],
    ['a b c', '', 'voter d, remove a', 'needs-joint'],
    ['a b c', 'learner d', 'voter d, learner a', 'needs-joint'],
    // M7: at least one voter must remain.
    ['a', '', 'remove a', 'no-voter-left'],
    ['a', '', 'learner a', 'no-voter-left'],
  ])('M3 M7 on voters %s (after "%s") with the steps "%s" results in: %s', (voters, before, change, after) => {
    expect(outcome(nextConfiguration(founded(voters, before), simple(steps(change)), 9))).toBe(after);
  });
});

describe('a joint change', () => {
  test.each([
    ['a b c', '', 'voter d, voter e', 'a b c d e + a b c', 'a b c d e'],
    ['a b c', '', 'remove b, remove c', 'a + a b c', 'a'],
    ['a b c', '', 'voter d, voter e, voter f, remove a, remove b, remove c', 'd e f + a b c', 'd e f'],
    ['a', '', 'voter b, remove a', 'b + a', 'b'],
    ['a b c', '', '', 'a b c + a b c', 'a b c'],
    // M6: a demoted voter becomes a learner only when the joint configuration is left.
    ['a b c', '', 'learner c', 'a b + a b c > c', 'a b | c'],
    ['a b c', '', 'learner c, voter c', 'a b c + a b c', 'a b c'],
    ['a b c', '', 'learner c, remove c', 'a b + a b c', 'a b'],
    ['a b c', '', 'remove c, learner c', 'a b + a b c > c', 'a b | c'],
    ['a b c', 'learner d', 'learner a, voter d', 'b c d + a b c > a', 'b c d | a'],
    ['a b c', '', 'learner d', 'a b c + a b c | d', 'a b c | d'],
  ])(
    'M6 on voters %s (after "%s") with the steps "%s" enters %s and ends in %s',
    (voters, before, change, between, after) => {
      const entered = demandChange(founded(voters, before), joint(steps(change)));
      expect(shape(entered)).toBe(between);
      expect(shape(demandChange(entered, { kind: 'leave-joint' }))).toBe(after);
    },
  );

  test.each(['remove a, remove b', 'learner a, remove b'])(
    'M7 on voters a b with the steps "%s" is rejected because no voter would remain',
    (change) => {
      expect(nextConfiguration(founded('a b'), joint(steps(change)), 9)).toBe('no-voter-left');
    },
  );

  test('M1 allows no other change until the joint configuration is left, which is possible only once', () => {
    const entered = demandChange(founded('a b c'), joint(steps('voter d, remove a'), true), 5);
    expect(shape(entered)).toBe('b c d + a b c (auto)');
    expect(nextConfiguration(entered, simple(steps('learner e')), 6)).toBe('joint');
    expect(nextConfiguration(entered, joint(steps('learner e')), 6)).toBe('joint');
    const left = demandChange(entered, { kind: 'leave-joint' }, 6);
    expect([shape(left), left.version]).toEqual(['b c d', 6]);
    expect(nextConfiguration(left, { kind: 'leave-joint' }, 7)).toBe('not-joint');
  });

  test('M6 keeps demoted and removed voters as voters until the joint configuration is left', () => {
    const entered = demandChange(founded('a b c'), joint(steps('learner c, remove b')));
    for (const id of ['a', 'b', 'c'].map(node)) expect(isVoter(entered, id)).toBe(true);
    const left = leftJoint(entered, 2);
    expect([isVoter(left, node('c')), isMember(left, node('c'))]).toEqual([false, true]);
    expect(isMember(left, node('b'))).toBe(false);
  });
});

test('M15 the initial configuration has version 0 and sorted voters without duplicates', () => {
  expect(bootstrapConfiguration(['c', 'a', 'c', 'b'].map(node))).toEqual({
    version: 0,
    voters: ['a', 'b', 'c'],
    outgoing: [],
    learners: [],
    learnersNext: [],
    autoLeave: false,
    readers: [],
    removed: [],
    banned: [],
  });
});

describe('a read-only member', () => {
  test.each([
    ['a b c', '', 'reader r', 'a b c | r ~ r'],
    ['a b c', 'learner d', 'reader r', 'a b c | d r ~ r'],
    ['a b c', 'reader r', 'reader r', 'a b c | r ~ r'],
    ['a b c', 'reader r', 'remove r', 'a b c'],
    ['a b c', 'reader r', 'learner r', 'a b c | r'],
    ['a b c', 'learner r', 'reader r', 'a b c | r ~ r'],
    ['a b c', 'reader r', 'learner r, voter r', 'reader-is-reader'],
    ['a b c', 'reader r', 'remove r, voter r', 'reader-is-reader'],
    ['a b c', 'reader r', 'voter r', 'reader-is-reader'],
    ['a b c', '', 'reader r, voter r', 'reader-is-reader'],
    ['a b c', '', 'reader c', 'reader-is-reader'],
    ['a b c', '', 'remove c, reader c', 'reader-is-reader'],
  ])('M18 on voters %s (after "%s"), the steps "%s" result in: %s', (voters, story, change, expected) => {
    expect(outcome(nextConfiguration(founded(voters, story), simple(steps(change)), 1))).toBe(expected);
  });

  test('M18 stays read-only through a joint change, and an outgoing voter cannot become read-only', () => {
    const entered = demandChange(founded('a b c', 'reader r'), joint(steps('voter d, learner c')));
    expect(shape(entered)).toBe('a b d + a b c | r ~ r > c');
    expect(shape(leftJoint(entered, 2))).toBe('a b d | c r ~ r');
    expect(outcome(nextConfiguration(founded('a b c'), joint(steps('voter d, remove c, reader c')), 1))).toBe(
      'reader-is-reader',
    );
  });

  test('M18 is distinguished from learners and voters by `memberKind`', () => {
    const configuration = founded('a b', 'learner l, reader r');
    const kinds = ['a', 'l', 'r', 'x'].map((name) => memberKind(configuration, node(name)));
    expect(kinds).toEqual(['voter', 'learner', 'reader', null]);
  });
});

describe('excluding a member', () => {
  test('M10 removed members are recorded in order of removal', () => {
    const configuration = founded('a b c d', 'learner l, remove d, remove l, remove b');
    expect(configuration.removed).toEqual(['d', 'l', 'b']);
    expect(['d', 'a', 'x'].map((name) => exclusionOf(configuration, node(name)))).toEqual(['removed', null, null]);
  });

  test('M10 a voter removed by a joint change is excluded only after the joint configuration is left', () => {
    const entered = demandChange(founded('a b c', 'learner l'), joint(steps('voter d, remove c, remove l')));
    expect(entered.removed).toEqual(['l']);
    expect(exclusionOf(entered, node('c'))).toBeNull();
    const left = leftJoint(entered, 2);
    expect(left.removed).toEqual(['l', 'c']);
    expect(exclusionOf(left, node('c'))).toBe('removed');
  });

  test('M10 adding and removing the same id in one change, in either order, records no removal', () => {
    const configuration = founded('a b c');
    expect(demandChange(configuration, simple(steps('voter d, remove d'))).removed).toEqual([]);
    expect(demandChange(configuration, simple(steps('remove c, voter c'))).removed).toEqual([]);
  });

  test('M10 at most `maxRemoved` removals are recorded, and the oldest is evicted first', () => {
    let configuration = founded('a');
    for (let i = 0; i <= maxRemoved; i++) {
      for (const story of [`learner n${i}`, `remove n${i}`]) {
        configuration = demandChange(configuration, simple(steps(story)));
      }
    }
    expect(configuration.removed).toHaveLength(maxRemoved);
    expect(configuration.removed[0]).toBe('n1');
    expect(configuration.removed.at(-1)).toBe(`n${maxRemoved}`);
  });

  test('M19 a ban removes every member whose id has the banned prefix, and no other', () => {
    const configuration = founded('a b x-1', 'learner x-2, reader x-3, learner xa');
    const banned = demandChange(configuration, simple(steps('ban x-')));
    expect(shape(banned)).toBe('a b | xa');
    expect(banned.removed).toEqual(['x-1', 'x-2', 'x-3']);
    const verdicts = ['x-1', 'x-4', 'xa', 'y'].map((name) => exclusionOf(banned, node(name)));
    expect(verdicts).toEqual(['banned', 'banned', null, null]);

    const lifted = demandChange(banned, simple(steps('unban x-, unban y-')));
    expect(lifted.banned).toEqual([]);
    expect(['x-1', 'x-4'].map((name) => exclusionOf(lifted, node(name)))).toEqual(['removed', null]);
  });

  test('M19 banning several voters needs a joint configuration, and excludes them only after it is left', () => {
    const configuration = founded('a b c x-1 x-2');
    expect(outcome(nextConfiguration(configuration, simple(steps('ban x-')), 1))).toBe('needs-joint');
    const entered = demandChange(configuration, joint(steps('ban x-'), true));
    expect(shape(entered)).toBe('a b c + a b c x-1 x-2 (auto)');
    expect(['x-1', 'x-3'].map((name) => exclusionOf(entered, node(name)))).toEqual([null, 'banned']);
    const left = leftJoint(entered, 2);
    expect(['x-1', 'x-3'].map((name) => exclusionOf(left, node(name)))).toEqual(['banned', 'banned']);
  });

  test('M19 a ban overrides a demotion to learner in the same change', () => {
    const entered = demandChange(founded('a b x-1'), joint(steps('learner x-1, ban x-')));
    expect(shape(entered)).toBe('a b + a b x-1');
  });

  test('M7 M19 a ban is rejected if it covers all voters or exceeds `maxBanned`', () => {
    expect(outcome(nextConfiguration(founded('a1 a2', 'learner b'), joint(steps('ban a')), 1))).toBe('no-voter-left');
    const full = Array.from({ length: maxBanned }, (_, i) => `ban x${i}-`).join(', ');
    const configuration = demandChange(founded('a'), simple(steps(full)));
    expect(configuration.banned).toHaveLength(maxBanned);
    expect(outcome(nextConfiguration(configuration, simple(steps('ban y')), 1))).toBe('too-many-banned');
    expect(outcome(nextConfiguration(configuration, simple(steps('ban x7-')), 1))).toBe('a');
    expect(outcome(nextConfiguration(configuration, simple(steps('unban x7-, ban y')), 1))).toBe('a');
  });
});

test.each<[string, Partial<Record<keyof Configuration, readonly string[]>>]>([
  ['a list of ids is unsorted or has duplicates', { voters: ['b', 'a'] }],
  ['a member is both a voter and a learner', { learners: ['a'] }],
  ['`learnersNext` has a member that is not being demoted', { outgoing: ['a'], learnersNext: ['a'] }],
  ['a read-only member is not a learner', { readers: ['r'] }],
  ['`removed` has duplicate ids', { removed: ['x', 'y', 'x'] }],
  ['a list of ids is unsorted or has duplicates', { banned: ['y', 'x'] }],
])('D10 a replica rejects a stored configuration in which %s', (fault, lists) => {
  const founding = emptyState(['a', 'b'].map(node));
  const configuration = { ...founding.start.configuration, ...(lists as object) };
  const begin = (persistent: PersistentState): Raft => new Raft({ id: node('a'), persistent, random: seededRandom(1) });
  expect(() => begin({ ...founding, start: { ...founding.start, configuration } })).toThrow(
    `D10: invalid stored configuration: ${fault}`,
  );
});

const names = ['a', 'b', 'c', 'd', 'e'].map(node);
const someStep: fc.Arbitrary<MembershipStep> = fc.oneof(
  {
    weight: 12,
    arbitrary: fc.record({
      kind: fc.constantFrom('add-voter', 'add-voter', 'add-learner', 'add-reader', 'remove'),
      id: fc.constantFrom(...names),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({ kind: fc.constantFrom('ban', 'unban'), prefix: fc.constantFrom<string[]>(...names) }),
  },
);
const someSteps = fc.array(someStep, { minLength: 1, maxLength: 4 });
const someChange: fc.Arbitrary<MembershipChange> = fc.oneof(
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('simple'), steps: someSteps }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('enter-joint'), steps: someSteps, autoLeave: fc.boolean() }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('leave-joint') }) },
);
const someChanges = fc.array(someChange, { maxLength: 20 });

/** Returns every configuration that the changes produce in turn, skipping rejected changes. */
function history(changes: readonly MembershipChange[]): Configuration[] {
  const all = [bootstrapConfiguration(names.slice(0, 3))];
  for (const [i, change] of changes.entries()) {
    const next = nextConfiguration(all.at(-1) ?? bootstrapConfiguration([]), change, i + 1);
    if (typeof next !== 'string') all.push(next);
  }
  return all;
}

function quorums({ voters, outgoing }: Configuration): NodeId[][] {
  const everybody = [...new Set([...voters, ...outgoing])];
  const subsets = everybody.reduce<NodeId[][]>((all, id) => [...all, ...all.map((set) => [...set, id])], [[]]);
  const isMajority = (half: readonly NodeId[], set: readonly NodeId[]): boolean =>
    half.length === 0 || 2 * half.filter((id) => set.includes(id)).length > half.length;
  return subsets.filter((set) => isMajority(voters, set) && isMajority(outgoing, set));
}

function allMeet(one: Configuration, other: Configuration): boolean {
  const others = quorums(other);
  return quorums(one).every((quorum) => others.every((set) => set.some((id) => quorum.includes(id))));
}

describe('after any sequence of membership changes', () => {
  test('M7 every configuration is well-formed, and has a voter', async () => {
    await fc.assert(
      fc.property(someChanges, (changes) => {
        for (const configuration of history(changes)) {
          expect(configurationFault(configuration)).toBeNull();
          const { voters, outgoing, learners, learnersNext, autoLeave, readers, removed } = configuration;
          expect(learners.filter((id) => isVoter(configuration, id))).toEqual([]);
          expect(learnersNext.filter((id) => voters.includes(id) || !outgoing.includes(id))).toEqual([]);
          expect(readers.filter((id) => !learners.includes(id))).toEqual([]);
          expect(removed.filter((id) => isMember(configuration, id))).toEqual([]);
          expect(voters).not.toEqual([]);
          expect(isJoint(configuration) || (!autoLeave && learnersNext.length === 0)).toBe(true);
          expect(membersOf(configuration)).toEqual([...new Set([...voters, ...outgoing, ...learners])].sort());
        }
      }),
      { numRuns: cases(500) },
    );
  });

  test('M3 M4 every quorum before a change intersects every quorum after it', async () => {
    await fc.assert(
      fc.property(someChanges, (changes) => {
        const all = history(changes);
        for (const [i, after] of all.slice(1).entries()) {
          const before = all[i] ?? after;
          expect(allMeet(before, after), `${shape(before)} -> ${shape(after)}`).toBe(true);
        }
      }),
      { numRuns: 40 },
    );
  });

  test('M18 a read-only member is never a voter in the next configuration', async () => {
    await fc.assert(
      fc.property(someChanges, (changes) => {
        const all = history(changes);
        for (const [i, after] of all.slice(1).entries()) {
          expect(all[i]?.readers.filter((id) => isVoter(after, id))).toEqual([]);
        }
      }),
      { numRuns: cases(500) },
    );
  });

  test('M10 every former member is still a member or is listed in `removed`', async () => {
    await fc.assert(
      fc.property(someChanges, (changes) => {
        const ever = new Set<NodeId>();
        for (const configuration of history(changes)) {
          for (const id of membersOf(configuration)) ever.add(id);
          expect([...ever].sort()).toEqual([...membersOf(configuration), ...configuration.removed].sort());
        }
      }),
      { numRuns: cases(500) },
    );
  });

  test('M3 a joint change, and the same steps one by one, end in the same configuration', async () => {
    await fc.assert(
      fc.property(someChanges, someSteps, (changes, list) => {
        const start = history(changes)
          .filter((configuration) => !isJoint(configuration))
          .at(-1);
        if (start === undefined) throw new Error('the founding configuration is not joint');
        const entered = nextConfiguration(start, joint(list), 100);
        fc.pre(typeof entered !== 'string');
        let oneByOne = start;
        for (const step of list) {
          const next = nextConfiguration(oneByOne, simple([step]), 100);
          fc.pre(typeof next !== 'string');
          oneByOne = next;
        }
        // Applied one by one, removals are ordered differently, and an id that is added and then removed is recorded.
        const known = [...membersOf(start), ...start.removed];
        const inOrder = ({ removed, ...rest }: Configuration): Configuration => ({
          ...rest,
          removed: removed.filter((id) => known.includes(id)).sort(),
        });
        expect(inOrder(leftJoint(entered, 100))).toEqual(inOrder(oneByOne));
      }),
    );
  });
});

test('M4 the quorum intersection check fails for a direct change from three voters to five', () => {
  expect(allMeet(bootstrapConfiguration(names.slice(0, 3)), bootstrapConfiguration(names))).toBe(false);
});

describe('the encoding of a configuration entry', () => {
  test('round-trips with arbitrary ids, and takes its version from the entry index', async () => {
    const someId = fc
      .oneof(fc.string({ unit: 'binary', maxLength: 8 }), fc.constantFrom('', '"', '%41', '\u{1F600}', '\uD800'))
      .map(node);
    await fc.assert(
      fc.property(someChanges, fc.uniqueArray(someId, { minLength: 1 }), fc.nat(), (changes, ids, version) => {
        for (const configuration of [...history(changes), bootstrapConfiguration(ids)]) {
          const data = encodeConfiguration(configuration);
          expect(decodeConfiguration(data, version)).toEqual({ ...configuration, version });
          expect(data.every((byte) => byte < 128)).toBe(true);
        }
      }),
    );
  });

  test.each([
    ['empty input', ''],
    ['invalid JSON', 'voters'],
    ['an invalid escape sequence', '"\\u00zz"'],
    ['null', 'null'],
    ['a number', '7'],
    ['a list', '[]'],
    ['an object without lists', '{}'],
  ])('decodes to null for malformed data: %s', (_, data) => expect(decodeConfiguration(bytes(data), 1)).toBeNull());

  const fields = {
    voters: ['a'],
    outgoing: [],
    learners: [],
    learnersNext: [],
    autoLeave: false,
    readers: [],
    removed: [],
    banned: [],
  };

  test('decodes from a JSON object with valid fields', () => {
    expect(decodeConfiguration(bytes(JSON.stringify(fields)), 3)).toEqual({ ...founded('a'), version: 3 });
  });

  test.each<[string, Partial<Record<keyof Configuration, unknown>>]>([
    ['voters that are not a list', { voters: 'abc' }],
    ['an id that is not a string', { voters: [1] }],
    ['a missing autoLeave', { autoLeave: undefined }],
    ['a duplicate voter', { voters: ['a', 'a'] }],
    ['a learner that votes', { learners: ['a'] }],
    ['a voter that is also in learnersNext', { outgoing: ['a'], learnersNext: ['a'] }],
    ['an id in learnersNext that is not an outgoing voter', { outgoing: ['a'], learnersNext: ['b'] }],
    ['a reader that is not a learner', { readers: ['b'] }],
    ['a ban that is not a string', { banned: [1] }],
    ['no list of removed members', { removed: undefined }],
  ])('decodes to null for invalid fields: %s', (_, wrong) => {
    expect(decodeConfiguration(bytes(JSON.stringify({ ...fields, ...wrong })), 1)).toBeNull();
  });

  test('decodes random bytes to null, and corrupted bytes to null or a well-formed configuration', async () => {
    const whole = encodeConfiguration(demandChange(founded('a b c', 'learner d'), joint(steps('voter d, remove a'))));
    const someDamage = fc.record({ at: fc.nat(whole.length - 1), byte: fc.nat(255) });
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 64 }), fc.array(someDamage, { maxLength: 3 }), (noise, damage) => {
        expect(decodeConfiguration(noise, 1)).toBeNull();
        const damaged = Uint8Array.from(whole);
        for (const { at, byte } of damage) damaged[at] = byte;
        const decoded = decodeConfiguration(damaged, 1);
        if (decoded !== null) expect(configurationFault(decoded)).toBeNull();
      }),
      { numRuns: cases(500) },
    );
  });

  test('is human-readable JSON', () => {
    expect(text(encodeConfiguration(founded('a b')))).toContain('"voters":["a","b"]');
  });
});
