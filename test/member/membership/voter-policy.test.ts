import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { neededToCommit } from '../../../src/core/two-voters.ts';
import type { NodeId } from '../../../src/core/types.ts';
import { defaultVoterPolicy, type VoterPolicy } from '../../../src/member/member-options.ts';
import type { MemberFacts } from '../../../src/member/membership/member-facts.ts';
import { explainDecision, type VoterDecision } from '../../../src/member/membership/voter-decision.ts';
import { nextVoterChange, resignationChange, votersToSpare } from '../../../src/member/membership/voter-policy.ts';
import type { VoterRules } from '../../../src/member/membership/seats.ts';

const policy: VoterPolicy = { ...defaultVoterPolicy, votersOfTwo: 2, vanishedMs: 10_000 };

const here = { kind: 'here', forMs: 60_000 } as const;
const left = { kind: 'left', forMs: 0 } as const;
const vanished = (forMs: number): MemberFacts['liveness'] => ({ kind: 'vanished', forMs });

type Facts = Partial<Omit<MemberFacts, 'id'>>;

/** Creates a member that is online, visible, caught up and alone in its browser. */
function member(name: string, facts: Facts = {}): MemberFacts {
  return {
    id: name as NodeId,
    browser: name,
    isVoter: false,
    isLeader: false,
    mayVote: true,
    liveness: here,
    hiddenMs: 0,
    isPhone: false,
    isAlwaysOn: false,
    isCaughtUp: true,
    isRestoring: false,
    ...facts,
  };
}

const leader = member('a', { isVoter: true, isLeader: true });
const voter = (name: string, facts: Facts = {}): MemberFacts => member(name, { isVoter: true, ...facts });

/** Formats a decision, such as `promote d: free-seat`. */
function told(decision: VoterDecision): string {
  const { kind, reason } = decision;
  return kind === 'none' ? reason : `${kind} ${decision.id}: ${reason}`;
}

const decide = (members: readonly MemberFacts[], changes: Partial<VoterRules> = {}): string =>
  told(nextVoterChange(members, { ...policy, ...changes }));

function after(members: readonly MemberFacts[], decision: VoterDecision): MemberFacts[] {
  if (decision.kind === 'none') return [...members];
  if (decision.kind === 'transfer') return members.map((one) => ({ ...one, isLeader: one.id === decision.id }));
  const isVoter = decision.kind === 'promote';
  const successor = decision.kind === 'replace' ? decision.successor : null;
  return members.map((one) => ({
    ...one,
    isVoter: one.id === decision.id ? isVoter : one.isVoter || one.id === successor,
  }));
}

/** Applies decisions until no further change is needed, and returns the members. */
function settled(members: readonly MemberFacts[], given: VoterPolicy): MemberFacts[] {
  let current = [...members];
  for (let steps = 0; steps <= 3 * members.length; steps++) {
    const decision = nextVoterChange(current, given);
    if (decision.kind === 'none') return current;
    current = after(current, decision);
  }
  throw new Error(`no end to the changes of ${JSON.stringify(members)}`);
}

const votersOf = (members: readonly MemberFacts[]): MemberFacts[] => members.filter(({ isVoter }) => isVoter);

const livenesses = fc.record({
  kind: fc.constantFrom<MemberFacts['liveness']['kind']>('here', 'here', 'here', 'left', 'vanished'),
  forMs: fc.constantFrom(0, 1000, 5000, 20_000, Number.POSITIVE_INFINITY),
});

/** Generates groups of one to nine members in up to five browsers. The first member is the leader. */
const groups = fc
  .array(
    fc.record({
      browser: fc.constantFrom('p', 'q', 'r', 's', 't'),
      isVoter: fc.boolean(),
      mayVote: fc.constantFrom(true, true, true, false),
      liveness: livenesses,
      hiddenMs: fc.constantFrom(0, 0, 5000, 100_000),
      isPhone: fc.constantFrom(false, false, true),
      isAlwaysOn: fc.constantFrom(false, false, true),
      isKnown: fc.boolean(),
      isInMemory: fc.constantFrom(false, false, false, true),
      isCaughtUp: fc.constantFrom(true, true, false),
      isRestoring: fc.constantFrom(false, false, false, true),
    }),
    { minLength: 1, maxLength: 9 },
  )
  .map((list) =>
    list.map((facts, i) => {
      const isLeader = i === 0;
      const isVoter = isLeader || (facts.isVoter && facts.mayVote);
      return member(`m${i}`, {
        ...facts,
        isLeader,
        isVoter,
        mayVote: isLeader || facts.mayVote,
        ...(isLeader && { liveness: here, isRestoring: false }),
      });
    }),
  );

const policies = fc.record({
  voters: fc.constantFrom(1, 3, 5, 7),
  votersOfTwo: fc.constantFrom<1 | 2>(1, 2),
  stableMs: fc.constant(policy.stableMs),
  vanishedMs: fc.constant(policy.vanishedMs),
  hiddenMs: fc.constantFrom(0, policy.hiddenMs),
});

test('V1 the order in which members are listed does not matter', async () => {
  const shuffled = groups.chain((members) =>
    fc.tuple(fc.constant(members), fc.shuffledSubarray(members, { minLength: members.length })),
  );
  await fc.assert(
    fc.property(shuffled, policies, ([members, inAnyOrder], given) => {
      expect(nextVoterChange(inAnyOrder, given)).toEqual(nextVoterChange(members, given));
    }),
  );
});

test('V1 voter changes terminate under constant conditions, and the leader stays a voter (scylladb#23888)', async () => {
  await fc.assert(
    fc.property(groups, policies, (members, given) => {
      const end = settled(members, given);
      expect(end.find(({ isLeader }) => isLeader)?.isVoter).toBe(true);
      expect(votersOf(end).every(({ mayVote }) => mayVote)).toBe(true);
    }),
  );
});

test('V1 a voter is replaced only by a strictly better candidate', () => {
  const voters = [leader, voter('b'), voter('c')];
  expect(decide([...voters, member('d', { liveness: { kind: 'here', forMs: 1e9 } })])).toBe('settled');
  expect(decide([leader, voter('b', { isPhone: true }), voter('c'), member('d')])).toBe('promote d: better');
  expect(decide([leader, voter('b', { isPhone: true }), voter('c'), voter('d')])).toBe('demote b: surplus');
});

test('V2 every change leaves a live majority, also when the new voter fails at once (raft-autopilot#55)', async () => {
  await fc.assert(
    fc.property(groups, policies, (members, given) => {
      const decision = nextVoterChange(members, given);
      if (decision.kind === 'none') return;
      const next = after(members, decision);
      expect(votersToSpare(next)).toBeGreaterThanOrEqual(0);
      // Growing from one voter to two cannot tolerate that failure.
      if (decision.kind === 'demote' || decision.kind === 'transfer' || votersOf(members).length === 1) return;
      // A replacement does not raise the quorum.
      if (decision.kind === 'replace') return;
      const failed = next.map((one) => (one.id === decision.id ? { ...one, liveness: vanished(0) } : one));
      expect(votersToSpare(failed)).toBeGreaterThanOrEqual(0);
    }),
  );
});

test('V2 with an odd number of voters and one of them gone, the group demotes before it promotes', () => {
  const away = [leader, voter('b'), voter('c', { liveness: vanished(5000) }), member('d')];
  expect(decide(away)).toBe('awaiting-return');
  const gone = [leader, voter('b'), voter('c', { liveness: vanished(10_000) }), member('d')];
  expect(decide(gone)).toBe('demote c: vanished');
  const demoted = [leader, voter('b'), member('c', { liveness: vanished(10_000) }), member('d')];
  expect(decide(demoted)).toBe('promote d: free-seat');
});

test('V3 every online browser gets one voter before any browser gets two', async () => {
  await fc.assert(
    fc.property(groups, policies, (members, given) => {
      // Make all members eligible, so that only their browsers decide.
      const able = members.map((one) => ({
        ...one,
        mayVote: true,
        liveness: here,
        isCaughtUp: true,
        isRestoring: false,
        hiddenMs: one.isPhone ? 0 : one.hiddenMs,
        browser: one.isAlwaysOn ? one.id : one.browser,
      }));
      const end = votersOf(settled(able, given));
      const browsers = (list: readonly MemberFacts[]): number => new Set(list.map(({ browser }) => browser)).size;
      expect(browsers(end)).toBe(Math.min(end.length, browsers(able)));
    }),
  );
});

test('V3 promotion prefers visible pages, then hidden pages, then phones', () => {
  const some = [leader, voter('b')];
  const phone = member('c', { isPhone: true });
  const hidden = member('d', { hiddenMs: 90_000 });
  expect(decide([...some, phone, hidden])).toBe('promote d: free-seat');
  expect(decide([...some, phone, hidden, member('e')])).toBe('promote e: free-seat');
  expect(decide([...some, phone])).toBe('promote c: free-seat');
  expect(decide([...some, member('c', { liveness: { kind: 'here', forMs: 100 } })])).toBe('awaiting-candidate');
});

test('V1 a hidden voter is replaced by a visible page, but not by another hidden page', () => {
  const voters = [leader, voter('b'), voter('c', { hiddenMs: 100_000 })];
  expect(decide([...voters, member('d', { hiddenMs: 1 })])).toBe('settled');
  expect(decide([...voters, member('d')])).toBe('promote d: better');
});

test('V4 a voter that is restoring a snapshot keeps its vote, however long it is silent', () => {
  const silent = voter('c', { liveness: vanished(100_000) });
  expect(decide([leader, voter('b'), { ...silent, isRestoring: true }])).toBe('awaiting-return');
  expect(decide([leader, voter('b'), silent])).toBe('demote c: vanished');
});

test('V5 a voter is demoted immediately after a graceful shutdown, and after vanishedMs if it is unreachable', () => {
  expect(decide([leader, voter('b'), voter('c', { liveness: left })])).toBe('demote c: left');
  expect(decide([leader, voter('b'), voter('c', { liveness: vanished(9999) })])).toBe('awaiting-return');
  expect(decide([leader, voter('b'), voter('c', { liveness: vanished(10_000) })])).toBe('demote c: vanished');
});

test('V5 nothing changes without a live majority', async () => {
  await fc.assert(
    fc.property(groups, policies, (members, given) => {
      const { kind, reason } = nextVoterChange(members, given);
      if (votersToSpare(members) < 0) expect([kind, reason]).toEqual(['none', 'no-majority']);
      else expect(reason).not.toBe('no-majority');
    }),
  );
});

test('V5 with a live majority, every voter that has left or timed out is eventually demoted', async () => {
  await fc.assert(
    fc.property(groups, policies, (members, given) => {
      const end = settled(members, given);
      if (votersToSpare(end) < 0) return;
      const isGone = ({ liveness, isRestoring }: MemberFacts): boolean =>
        liveness.kind === 'left' ||
        (liveness.kind === 'vanished' && liveness.forMs >= policy.vanishedMs && !isRestoring);
      expect(votersOf(end).filter(isGone)).toEqual([]);
    }),
  );
});

test('V6 votersToSpare is the number of live voters beyond those needed to commit', async () => {
  await fc.assert(
    fc.property(groups, (members) => {
      const voters = votersOf(members);
      const live = voters.filter(
        ({ liveness, isRestoring, isLeader }) => isLeader || (liveness.kind === 'here' && !isRestoring),
      );
      const spare = votersToSpare(members);
      expect(live.length - spare).toBe(neededToCommit(voters.length));
    }),
  );
  expect(votersToSpare([leader])).toBe(0);
  expect(votersToSpare([leader, voter('b')])).toBe(1);
  expect(votersToSpare([leader, voter('b'), voter('c')])).toBe(1);
  expect(votersToSpare([leader, voter('b', { liveness: left })])).toBe(0);
});

test.each([{ voters: 1 }, { votersOfTwo: 1 }] as const)(
  'V8 the only vote moves to an always-on member: %o',
  (given) => {
    const server = member('s', { isAlwaysOn: true });
    expect(decide([leader, { ...server, mayVote: false }], given)).toBe('settled');
    expect(decide([leader, server], given)).toBe('promote s: always-on');
    expect(decide([leader, { ...server, isVoter: true }], given)).toBe('awaiting-handover');
    const leading = { ...server, isVoter: true, isLeader: true };
    expect(decide([voter('a'), leading], given)).toBe('demote a: surplus');
    expect(decide([member('t', { isAlwaysOn: true }), leading], given)).toBe('settled');
  },
);

test('V1 a visible voter keeps its vote if hiddenMs is 0', () => {
  expect(decide([leader, voter('b'), voter('c'), member('d')], { hiddenMs: 0 })).toBe('settled');
});

test('V7 always-on members hold a majority of the votes, so the group survives all pages closing at once', async () => {
  await fc.assert(
    fc.property(groups, policies, (members, given) => {
      // Each always-on member has its own store. All members are eligible.
      const able = members.map((one) => ({
        ...one,
        mayVote: true,
        liveness: here,
        isCaughtUp: true,
        isRestoring: false,
      }));
      const apart = able.map((one) =>
        one.isAlwaysOn ? { ...one, browser: one.id, isPhone: false, hiddenMs: 0 } : one,
      );
      if (!apart.some(({ isAlwaysOn }) => isAlwaysOn)) return;
      const end = votersOf(settled(apart, given));
      const staying = end.filter(({ isAlwaysOn }) => isAlwaysOn).length;
      // With two voters, the always-on member is the leader and can commit alone.
      if (end.length > 2) expect(2 * staying).toBeGreaterThan(end.length);
    }),
  );
  const server = member('s', { isAlwaysOn: true });
  expect(decide([leader, voter('b'), voter('c'), server])).toBe('demote c: surplus');
  expect(decide([leader, voter('b'), server])).toBe('promote s: better');
  expect(decide([leader, voter('b'), { ...server, isVoter: true }])).toBe('demote b: surplus');
  expect(decide([{ ...server, isVoter: true, isLeader: true }, voter('b'), member('c')])).toBe('settled');
});

test.each([
  [1, '1'],
  [2, '2'],
  [3, '3'],
  [4, '3'],
  [5, '5'],
  [6, '5'],
  [9, '5'],
])('a group of %i browsers has %s voters', (count, expected) => {
  const others = Array.from({ length: count - 1 }, (_, i) => member(`m${i}`));
  expect(String(votersOf(settled([leader, ...others], policy)).length)).toBe(expected);
});

test('the votersOfTwo option sets how many of two members vote', () => {
  expect(decide([leader, member('b')])).toBe('promote b: free-seat');
  expect(decide([leader, member('b')], { votersOfTwo: 1 })).toBe('settled');
  expect(decide([leader, voter('b')], { votersOfTwo: 1 })).toBe('demote b: surplus');
  expect(decide([leader, voter('b')], { voters: 1 })).toBe('demote b: surplus');
});

test('an even number of voters is reduced only after a departed member has stayed offline for vanishedMs', () => {
  const others = ['b', 'c', 'd'].map((name) => voter(name));
  const reloaded = (liveness: MemberFacts['liveness']): MemberFacts => member('e', { liveness });
  expect(decide([leader, ...others, reloaded({ kind: 'left', forMs: 9000 })])).toBe('awaiting-candidate');
  expect(decide([leader, ...others, reloaded({ kind: 'left', forMs: 10_000 })])).toBe('demote d: surplus');
});

test('a decision is explained in a sentence', () => {
  const decision = nextVoterChange([leader, voter('b'), voter('c', { liveness: left })], policy);
  expect(explainDecision(decision)).toBe('c demoted: its page was closed');
  expect(explainDecision(nextVoterChange([leader], policy))).toBe('no change of voters is needed');
});

test('a second voter is promoted immediately, but later candidates must first stay connected for stableMs', () => {
  expect(decide([leader, member('b', arrived)])).toBe('promote b: free-seat');
  expect(decide([leader, voter('b'), member('c', arrived)])).toBe('awaiting-candidate');
});

const pages = groups.map((members) => members.map((one) => ({ ...one, isAlwaysOn: false })));
const withMinimum = fc
  .tuple(policies, fc.constantFrom(3, 5, 7))
  .map(([given, minVoters]) => ({ ...given, minVoters, voters: Math.max(given.voters, minVoters) }));

test('V9 no change goes below `minVoters` or loses the majority, and the changes end', async () => {
  await fc.assert(
    fc.property(pages, withMinimum, (members, given) => {
      const floor = Math.min(given.minVoters, votersOf(members).length);
      const next = after(members, nextVoterChange(members, given));
      expect(votersOf(next).length).toBeGreaterThanOrEqual(floor);
      expect(votersToSpare(next)).toBeGreaterThanOrEqual(Math.min(0, votersToSpare(members)));
      expect(settled(members, given).find(({ isLeader }) => isLeader)?.isVoter).toBe(true);
    }),
    { numRuns: 1000 },
  );
});

test('V9 an offline or less stable voter is replaced in one change, or else keeps its vote', () => {
  const voters = [leader, voter('b'), voter('c', { liveness: left })];
  expect(decide(voters, { minVoters: 3 })).toBe('at-minimum');
  expect(decide([...voters, member('d', { isCaughtUp: false })], { minVoters: 3 })).toBe('awaiting-candidate');
  expect(decide([...voters, member('d')], { minVoters: 3 })).toBe('replace c: left');
  const withPhone = [leader, voter('b', { isPhone: true }), voter('c'), member('d')];
  expect(decide(withPhone, { minVoters: 5 })).toBe('replace b: less-stable');
});

test('V9 `minVoters` has no effect beside an always-on member', async () => {
  await fc.assert(
    fc.property(groups, withMinimum, (others, given) => {
      const members = [...others, member('server', { isAlwaysOn: true })];
      expect(nextVoterChange(members, given)).toEqual(nextVoterChange(members, { ...given, minVoters: undefined }));
    }),
  );
});

test.each([
  ['nobody', [], 'at-minimum'],
  ['an online voter that the majority needs', ['b'], 'demote d: left'],
  ['two online voters', ['b', 'c'], 'demote d: left'],
  ['an offline voter', ['e'], 'at-minimum'],
  ['an online voter, and an offline voter that can be removed first', ['b', 'e'], 'at-minimum'],
])('V9 P16 `minVoters` yields only if no removal can proceed: removing %s', (_, removed: string[], decision) => {
  const voters = [leader, voter('b'), voter('c'), voter('d', { liveness: left }), voter('e', { liveness: left })];
  const members = voters.map((one) => ({ ...one, isRevoked: removed.includes(one.id) }));
  expect(decide(members, { minVoters: 5 })).toBe(decision);
});

test('V9 P16 `minVoters` holds if a removal leaves exactly a majority online', () => {
  const members = [leader, voter('b', { isRevoked: true }), voter('c'), voter('d', { liveness: left })];
  expect(decide(members, { minVoters: 5 })).toBe('at-minimum');
});

test.each([{ voters: 1 }, { votersOfTwo: 1 }] as const)(
  'P17 the successor of a revoked leader keeps its vote: %o',
  (rules) => {
    expect(decide([leader, voter('b')], rules)).toBe('demote b: surplus');
    expect(decide([{ ...leader, isRevoked: true }, voter('b')], rules)).toBe('settled');
  },
);

const phone = { isPhone: true };
const hiddenPhone = { isPhone: true, hiddenMs: 1 };
const arrived = { liveness: { kind: 'here', forMs: 0 } } as const;
const names = (members: readonly MemberFacts[]): string => members.map(({ id }) => id).join('');
const finalVoters = (members: readonly MemberFacts[], changes: Partial<VoterRules> = {}): string =>
  names(votersOf(settled(members, { ...policy, ...changes })));

test('V13 a hidden phone transfers the leadership to an able voter, non-phones first', () => {
  const some = [{ ...leader, ...hiddenPhone }, voter('b', phone)];
  expect(decide([...some, voter('c')])).toBe('transfer c: leader-hidden');
  expect(decide([...some, voter('c', { hiddenMs: 1 }), voter('d')])).toBe('transfer d: leader-hidden');
  expect(decide([...some, voter('c', { cannotLead: true })])).toBe('transfer b: leader-hidden');
  expect(decide([...some, voter('c', { liveness: vanished(0) })])).toBe('transfer b: leader-hidden');
  expect(decide([{ ...leader, ...hiddenPhone }, voter('b', hiddenPhone)])).toBe('settled');
  expect(decide([{ ...leader, hiddenMs: 1 }, voter('b')])).toBe('settled');
});

test('V13 a hidden phone gives its vote to a visible member at once, non-phones first', () => {
  const voters = [leader, voter('b', hiddenPhone), voter('c')];
  expect(finalVoters([...voters, member('d', { ...phone, ...arrived })])).toBe('acd');
  expect(finalVoters([...voters, member('d', phone), member('e', arrived)])).toBe('ace');
  expect(finalVoters([leader, voter('b', hiddenPhone), member('c', phone)])).toBe('ac');
});

test('V13 without a successor, hiding leaves two voters beside a non-phone, else three, or `minVoters`', () => {
  const hidden = ['b', 'c', 'd', 'e'].map((name, i) => voter(name, { isPhone: true, hiddenMs: 1 + i }));
  expect(finalVoters([leader, ...hidden])).toBe('ab');
  expect(finalVoters([{ ...leader, ...phone }, ...hidden])).toBe('abc');
  expect(finalVoters([leader, ...hidden], { minVoters: 3 })).toBe('abc');
  expect(finalVoters([leader, ...hidden], { minVoters: 5 })).toBe('abcde');
  expect(finalVoters([leader, member('b', hiddenPhone), member('c', hiddenPhone)])).toBe('ab');
  expect(decide([leader, voter('b', hiddenPhone), voter('c', { liveness: vanished(0) })])).toBe('demote c: surplus');
});

test('V13 a phone that reloads is still expected', () => {
  const voters = [leader, voter('b'), voter('c'), voter('d')];
  expect(decide([...voters, member('e', { ...hiddenPhone, liveness: left })])).toBe('awaiting-candidate');
});

test('V13 does not apply with an explicit `hiddenMs`, a single vote or a server', () => {
  const hiddenLeader = { ...leader, ...hiddenPhone };
  const members = [hiddenLeader, voter('b', hiddenPhone), voter('c')];
  expect(decide(members, { keepsHiddenPhones: true })).toBe('settled');
  expect(decide(members, { votersOfTwo: 1 })).toBe('settled');
  expect(finalVoters(members, { voters: 1 })).toBe('a');
  expect(decide([hiddenLeader, voter('s', { isAlwaysOn: true })])).toBe('settled');
});

test('V13 among pages, changes end, keep a majority online, and stay above the floor of hiding', async () => {
  const withPhones = pages.map((members) =>
    members.map((one) => ({ ...one, isPhone: one.isPhone || one.hiddenMs > 0 })),
  );
  await fc.assert(
    fc.property(withPhones, fc.oneof(policies, withMinimum), (members, given) => {
      expect(votersToSpare(settled(members, given))).toBeGreaterThanOrEqual(Math.min(0, votersToSpare(members)));
      const online = members.map((one) => ({ ...one, liveness: here, isRestoring: false }));
      if (given.voters === 1 || given.votersOfTwo === 1) return;
      const end = votersOf(settled(online, given));
      const floor = end.every(({ isPhone }) => isPhone) ? 3 : 2;
      expect(end.length).toBeGreaterThanOrEqual(Math.min(floor, votersOf(online).length));
    }),
    { numRuns: 1000 },
  );
});

const known = { isKnown: true };
const team = [{ ...leader, ...known }, voter('b', known)];

test('V14 a successor is at least as likely to return as the voter that it replaces', () => {
  const replace = (ofVoter: Facts, ofMember: Facts): string =>
    decide([...team, voter('c', { liveness: left, ...ofVoter }), member('d', ofMember)], { minVoters: 3 });
  expect(replace(known, {})).toBe('at-minimum');
  expect(replace(known, known)).toBe('replace c: left');
  expect(replace({}, {})).toBe('replace c: left');
  expect(replace({}, { isInMemory: true, ...known })).toBe('at-minimum');
  expect(replace({ isInMemory: true }, {})).toBe('replace c: left');
  expect(replace({ ...known, ...hiddenPhone, liveness: here }, {})).toBe('settled');
  expect(replace({ liveness: here }, { ...known, ...phone })).toBe('replace c: less-stable');
});

test('V14 known browsers get free seats first, and members in memory last', () => {
  const others = [member('c', { isInMemory: true }), member('d', phone)];
  expect(finalVoters([...team, ...others], { minVoters: 3 })).toBe('abd');
  expect(finalVoters([...team, ...others, member('e', { ...known, ...phone })], { minVoters: 3 })).toBe('abe');
  expect(finalVoters([...team, ...others])).toBe('abc');
  expect(finalVoters([leader, voter('b', { ...known, liveness: left }), member('c')], { minVoters: 3 })).toBe('abc');
});

test('V14 an offline new voter is replaced before an offline known one', () => {
  const gone = [voter('d', { ...known, liveness: vanished(99_000) }), voter('e', { liveness: left })];
  expect(finalVoters([...team, voter('c', known), ...gone, member('f', known)], { minVoters: 5 })).toBe('abcdf');
});

test('V14 no sequence of changes lowers the number of known voters within `minVoters`', async () => {
  const lasting = (members: readonly MemberFacts[]): number =>
    votersOf(members).filter(({ isKnown, isInMemory }) => isKnown && !isInMemory).length;
  await fc.assert(
    fc.property(pages, withMinimum, (members, given) => {
      expect(lasting(settled(members, given))).toBeGreaterThanOrEqual(Math.min(given.minVoters, lasting(members)));
    }),
    { numRuns: 1000 },
  );
});

test('V10 V15 a resignation leaves a majority online, with a successor if necessary', () => {
  const resign = (...members: MemberFacts[]) => resignationChange(members);
  const resigned = voter('b', { hasResigned: true });
  const absent = voter('c', { liveness: left });
  expect(resign(leader, resigned, voter('c'))).toEqual({ kind: 'demote', id: 'b', reason: 'resigned' });
  expect(resign(leader, voter('b', { isGuest: true }))).toEqual({ kind: 'demote', id: 'b', reason: 'guest' });
  expect(resign(leader, resigned, absent)).toBeNull();
  expect(resign(leader, resigned, { ...absent, hasResigned: true })).toMatchObject({ kind: 'demote', id: 'c' });
  const learners = [member('d', { isInMemory: true }), member('e')];
  expect(resign(leader, resigned, absent, ...learners)).toMatchObject({ kind: 'replace', id: 'b', successor: 'e' });
  expect(resign(leader, { ...resigned, liveness: left }, absent, ...learners)).toBeNull();
});

test('V9 above the minimum, a lost voter is replaced only if its seat is wanted or lasting', () => {
  const four = [...team, voter('c', known), voter('d', { ...known, liveness: vanished(10_000) })];
  expect(decide([...four, member('e', known)], { minVoters: 3 })).toBe('demote d: vanished');
  expect(decide([...four, member('e', known), member('f', known)], { minVoters: 3 })).toBe('replace d: vanished');
  const withNew = [...four.with(2, voter('c')), member('e', known)];
  expect(decide(withNew, { minVoters: 3 })).toBe('replace d: vanished');
});

test('V13 a hidden leader keeps its vote until it has a successor, and an offline non-phone lowers no floor', () => {
  const hidden = [{ ...leader, ...hiddenPhone }, voter('b', hiddenPhone), voter('c', hiddenPhone)];
  expect(decide([...hidden, member('d')])).toBe('replace b: hidden');
  const absent = voter('c', { liveness: vanished(0) });
  expect(decide([{ ...leader, ...phone }, voter('b', hiddenPhone), absent])).toBe('awaiting-return');
});

test('V2 offline voters are demoted first, the longest offline before the others', () => {
  const online = [leader, voter('b'), voter('c', phone)];
  expect(decide([...online, voter('d', { liveness: vanished(0) })])).toBe('demote d: surplus');
  const lost = [voter('d', { liveness: left }), voter('e', { liveness: vanished(20_000) })];
  expect(decide([...online, ...lost])).toBe('demote e: vanished');
});

test('V2 an even number of voters grows while one is offline, and otherwise waits for it', () => {
  const pair = [leader, voter('b', { liveness: vanished(0) })];
  expect(decide([...pair, member('c'), member('d')])).toBe('promote c: free-seat');
  expect(decide(pair)).toBe('awaiting-return');
});

test('V3 the member that has been online longest is promoted, and a briefly hidden voter stays', () => {
  const older = member('d', { liveness: { kind: 'here', forMs: 90_000 } });
  expect(decide([leader, voter('b'), member('c'), older])).toBe('promote d: free-seat');
  expect(decide([leader, voter('b'), voter('c', { hiddenMs: 5000 }), older])).toBe('settled');
  expect(decide([leader, voter('b'), member('c', { mayVote: false })])).toBe('settled');
});

test('V8 an always-on member does not wait for a long `stableMs`, and is not awaited while it is offline', () => {
  expect(decide([leader, voter('b'), member('s', { isAlwaysOn: true })], { stableMs: 1e9 })).toBe('promote s: better');
  const offline = voter('s', { isAlwaysOn: true, liveness: vanished(0) });
  expect(decide([leader, offline], { voters: 1 })).toBe('demote s: surplus');
});
