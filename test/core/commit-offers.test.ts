/** Commit offers (R28), the reads that cover them (Q10), and a server's second copy on a learner (W9). */
import { describe, expect, test } from 'vitest';
import type { OfferRequests } from '../../src/core/offer-requests.ts';
import { maxOfferedBytes, type OfferRules, standardOfferRules as standard } from '../../src/core/offer-rules.ts';
import type { Message } from '../../src/core/types.ts';
import { Cluster, type ClusterInit, ledBy, node, ofKind, sent } from './cluster.ts';

const options = { heartbeatTicks: 1, electionTicks: 10 };

type Broken = Partial<OfferRules>;

/** Tests a condition that the simulator has no mutant for: the scenario must pass, and fail once it is broken. */
function testCondition(title: string, broken: Broken, scenario: (rules: Broken) => void): void {
  test(title, () => {
    scenario({});
    expect(() => scenario(broken)).toThrow(expect.objectContaining({ name: 'AssertionError' }));
  });
}

const requests = (asking: string, sources = asking): OfferRequests => ({
  asksForOffers: (peer) => asking.includes(peer),
  isRecoverySource: (peer) => sources.includes(peer),
});

/** Returns a cluster that `a` leads. By default it has three voters, of which all ask for offers. */
function group(init: ClusterInit = {}, offerRequests = requests('abcde'), offerRules: Broken = {}): Cluster {
  const cluster = ledBy('a', { options, offers: { offerRequests, offerRules }, ...init });
  cluster.settle();
  return cluster;
}

const isOffer = (message: Message): boolean => message.kind === 'AppendEntries' && message.offered !== undefined;
const offeredTo = ({ wire }: Cluster): string[] => [...new Set(wire.filter(isOffer).map(({ to }) => to))];

/** Delivers what the leader has sent to a member, but not the responses. */
const deliverTo = (cluster: Cluster, name: string): void => cluster.deliver(...cluster.take(({ to }) => to === name));

function propose(cluster: Cluster, command = 'x'): void {
  cluster.propose('a', command);
  cluster.work('a');
}

describe('a commit offer', () => {
  test('R28 lets a follower commit before the leader, and replaces the commit notification', () => {
    const cluster = group({}, requests('b'));
    propose(cluster);
    deliverTo(cluster, 'b');
    deliverTo(cluster, 'c');
    expect(['a', 'b', 'c'].map((name) => cluster.member(name).commands)).toEqual([[], ['x'], []]);
    deliverTo(cluster, 'a');
    expect(cluster.member('a').commands).toEqual(['x']);
    expect(cluster.wire.map(({ to }) => to)).toEqual(['c']);
  });

  test('R28 replaces the commit notification also if an append without an offer follows it', () => {
    const cluster = group({}, requests('b'));
    propose(cluster);
    deliverTo(cluster, 'b');
    // No offer is made while a membership change is pending.
    cluster.change('a', 'learner d');
    cluster.work('a');
    expect(cluster.take(({ to }) => to === 'b').map(isOffer)).toEqual([false]);
    deliverTo(cluster, 'a');
    expect(['a', 'b'].map((name) => cluster.member(name).commands)).toEqual([['x'], ['x']]);
    expect(cluster.wire.filter(({ to }) => to === 'b')).toEqual([]);
  });

  test('R28 changes no message if nobody asks', () => {
    const messagesOf = (cluster: Cluster): Message[] => {
      for (const command of ['x', 'y']) cluster.replicate('a', command);
      cluster.tick(3);
      return cluster.trace.flatMap((event) => ('message' in event ? event.message : []));
    };
    const plain = messagesOf(group({ offers: {} }));
    expect(messagesOf(group({}, requests('')))).toEqual(plain);
    expect(plain.length).toBeGreaterThan(0);
    expect(plain.some(isOffer)).toBe(false);
  });

  test("R28 waits for the leader's write, which runs in parallel with the append", () => {
    const cluster = group();
    cluster.member('a').slowDisk = true;
    propose(cluster);
    deliverTo(cluster, 'b');
    expect(cluster.member('b').log).toContain('x');
    expect(cluster.member('b').commands).toEqual([]);
    cluster.member('a').flushAll();
    cluster.work('a');
    deliverTo(cluster, 'b');
    expect(cluster.member('b').commands).toEqual(['x']);
  });

  test("R28 waits for the follower's write", () => {
    const cluster = group();
    const b = cluster.member('b');
    const { commit } = b.status;
    b.slowDisk = true;
    propose(cluster);
    deliverTo(cluster, 'b');
    expect(b.status.commit).toBe(commit);
    b.flushAll();
    expect(b.status.commit).toBe(commit + 1);
  });

  test('R28 is forgotten with its leader', () => {
    const cluster = group();
    const b = cluster.member('b');
    const { commit, term } = b.status;
    b.slowDisk = true;
    propose(cluster);
    deliverTo(cluster, 'b');
    cluster.deliver(sent('c>b', 'Heartbeat', term + 1));
    b.flushAll();
    expect(b.status.commit).toBe(commit);
  });

  const coversUnsent: Broken = { offeredIndex: ({ durable }) => durable };
  testCondition('R28 covers only the entries that the member has been sent', coversUnsent, (rules) => {
    const cluster = group({ options: { ...options, persistsFirst: true, maxMessageBytes: 1 } }, requests('b'), rules);
    cluster.propose('a', 'x');
    propose(cluster, 'y');
    const { lastIndex } = cluster.member('a').status;
    expect(cluster.take(isOffer)).toMatchObject([{ offered: lastIndex - 1 }, { offered: lastIndex }]);
  });

  const trustsOffer: Broken = { acceptedOffer: ({ offered }) => offered };
  testCondition('R28 counts only as far as its append proves that the logs match', trustsOffer, (offerRules) => {
    const cluster = new Cluster({ disks: { b: { log: '1:x 1:stale', term: 2 } }, offers: { offerRules } });
    cluster.deliver(sent('a>b', 'AppendEntries', 2, { prevIndex: 1, prevTerm: 1, commit: 1, offered: 2 }));
    expect(cluster.member('b').commands).toEqual(['x']);
  });

  test.each([
    [['a', 'b'], ['b']],
    [
      ['a', 'b', 'c'],
      ['b', 'c'],
    ],
    [['a', 'b', 'c', 'd'], []],
    [['a', 'b', 'c', 'd', 'e'], []],
  ])('R28 among the voters %j goes to %j', (voters, expected) => {
    const members = ['a', 'b', 'c', 'd', 'e'];
    const cluster = group({ members, configuration: { voters, learners: members.slice(voters.length) } });
    propose(cluster);
    expect(offeredTo(cluster)).toEqual(expected);
  });

  test('R28 needs both majorities of a joint configuration', () => {
    const configuration = { voters: ['a', 'b', 'c'], outgoing: ['a', 'b', 'd'] };
    const cluster = group({ members: ['a', 'b', 'c', 'd'], configuration });
    propose(cluster);
    expect(offeredTo(cluster)).toEqual(['b']);
  });

  const ignoresTerm: Broken = { mayOffer: (of) => standard.mayOffer({ ...of, knowsCommit: true }) };
  testCondition('R28 is not made before the leader has committed in its term', ignoresTerm, (offerRules) => {
    // The old entries are applied, so that none can be a pending change, and the followers get them one at a time.
    const cluster = new Cluster({
      options: { ...options, maxMessageBytes: 1 },
      disks: { a: { log: '1:x 1:y', term: 1, commit: 2 } },
      offers: { offerRequests: requests('abc'), offerRules },
    });
    cluster.campaign('a');
    const [first] = cluster.trace.filter(
      (event) => (event.name === 'Commit' && event.node === 'a') || ('message' in event && isOffer(event.message)),
    );
    expect(first).toMatchObject({ name: 'Commit', node: 'a' });
  });

  test('R28 is not made while a membership change is unapplied', () => {
    const cluster = group();
    cluster.member('a').slowMachine = true;
    cluster.change('a', 'learner d');
    cluster.settle();
    propose(cluster);
    expect(offeredTo(cluster)).toEqual([]);
    cluster.settle();
    cluster.member('a').apply();
    propose(cluster, 'y');
    expect(offeredTo(cluster)).toEqual(['b', 'c']);
  });

  test('R28 is not made in the notice to a removed voter, whose copy completes no quorum', () => {
    const cluster = group();
    cluster.member('a').slowMachine = true;
    cluster.change('a', 'remove c');
    cluster.settle();
    propose(cluster);
    cluster.member('a').apply();
    cluster.work('a');
    expect(cluster.member('a').raft.configuration.voters).toEqual(['a', 'b']);
    expect(cluster.wire.filter(({ to, kind }) => to === 'c' && kind === 'AppendEntries')).toHaveLength(2);
    expect(offeredTo(cluster)).toEqual(['b']);
  });

  const ignoresBacklog: Broken = { mayOffer: (of) => standard.mayOffer({ ...of, backlogBytes: 0 }) };
  testCondition('R28 is not made behind a large transfer, for which reads would wait', ignoresBacklog, (rules) => {
    const cluster = group({}, requests('abc'), rules);
    propose(cluster, 'x'.repeat(maxOfferedBytes + 1));
    expect(offeredTo(cluster)).toEqual([]);
    // The entry commits through `b`, and is still in flight to `c`.
    deliverTo(cluster, 'b');
    deliverTo(cluster, 'a');
    propose(cluster, 'y');
    expect(offeredTo(cluster)).toEqual(['b']);
  });

  test('R28 is not made to a member whose link has closed', () => {
    const cluster = group();
    propose(cluster);
    cluster.take();
    cluster.member('a').raft.reportUnreachable(node('b'));
    cluster.member('a').raft.reportReachable(node('b'));
    cluster.work('a');
    expect(cluster.wire.filter(ofKind('AppendEntries')).map(isOffer)).toEqual([false]);
  });

  test('R28 that the link refuses is followed by the commit index, and repeats no entry', () => {
    const cluster = group();
    const a = cluster.member('a');
    a.slowDisk = true;
    propose(cluster);
    const appends = cluster.take(({ to }) => to === 'b');
    a.flushAll();
    cluster.work('a');
    for (const offer of cluster.take(({ to }) => to === 'b'))
      if (offer.kind === 'AppendEntries') a.raft.reportUnsent(offer);
    cluster.deliver(...appends);
    deliverTo(cluster, 'a');
    expect(cluster.wire.filter(({ to }) => to === 'b')).toMatchObject([{ entries: [], commit: a.status.lastIndex }]);
  });
});

describe('a read beside an offer', () => {
  /** Lets `b` commit an entry whose acknowledgement is delayed, and lets `c` confirm a read that starts afterwards. */
  function readAfterEarlyCommit(reader: string, rules: Broken = {}): { cluster: Cluster; acknowledgements: Message[] } {
    const cluster = group({}, requests('abc'), rules);
    propose(cluster);
    deliverTo(cluster, 'b');
    const acknowledgements = cluster.take(({ from }) => from === 'b');
    cluster.take();
    cluster.member(reader).raft.readIndex();
    cluster.work(reader);
    const isOfRead = ({ kind, to }: Message): boolean => !kind.startsWith('AppendEntries') && to !== 'b';
    while (cluster.wire.some(isOfRead)) cluster.deliver(...cluster.take(isOfRead));
    return { cluster, acknowledgements };
  }

  test.each(['a', 'c'])('Q10 on %s waits for the entry that a follower has committed', (reader) => {
    const { cluster, acknowledgements } = readAfterEarlyCommit(reader);
    expect(cluster.member('b').commands).toEqual(['x']);
    expect(cluster.member(reader).reads).toEqual([]);
    expect(cluster.member('a').raft.pendingReads).toBe(1);
    cluster.deliver(...acknowledgements);
    cluster.settle();
    expect(cluster.member(reader).reads).toMatchObject([{ index: cluster.member('b').status.commit }]);
  });

  test('Q10 covers the highest offer, also after a lower one to a slower member', () => {
    const cluster = group({ options: { ...options, persistsFirst: true, maxMessageBytes: 1, maxInflightMessages: 2 } });
    const a = cluster.member('a');
    const exchange = (name: string): void => {
      deliverTo(cluster, name);
      cluster.deliver(...cluster.take(({ from }) => from === name));
    };
    // `c` has not acknowledged `w` and `x`, so its window is full while `b` commits `y` and `z` early.
    for (const command of ['w', 'x']) propose(cluster, command);
    exchange('b');
    for (const command of ['y', 'z']) propose(cluster, command);
    deliverTo(cluster, 'b');
    const acknowledgements = cluster.take(({ from }) => from === 'b');
    const { commit } = cluster.member('b').status;
    // The acknowledgement of `w` makes room for `y` alone.
    deliverTo(cluster, 'c');
    cluster.deliver(...cluster.take(({ from }) => from === 'c').slice(0, 1));
    expect(cluster.wire.findLast(isOffer)).toMatchObject({ to: 'c', offered: commit - 1 });
    cluster.read('a');
    cluster.work('a');
    exchange('c');
    cluster.deliver(...acknowledgements);
    cluster.settle();
    expect(cluster.member('b').commands).toEqual(['w', 'x', 'y', 'z']);
    expect(a.reads).toMatchObject([{ index: commit }]);
  });

  const releasesAny: Broken = { mayReleaseRead: () => true };
  testCondition('Q10 fails if the leader steps down: the next log may never reach its index', releasesAny, (rules) => {
    const { cluster } = readAfterEarlyCommit('a', rules);
    const a = cluster.member('a');
    cluster.deliver(sent('c>a', 'Heartbeat', a.status.term + 1));
    expect(a.failedReads).toHaveLength(1);
    expect(a.raft.pendingReads).toBe(0);
  });
});

describe('a server with one other voter', () => {
  const server = { leavesVote: false, persistsFirst: true };

  /** `a` is the server, `b` votes, and `c` is a learner. */
  const served = (offerRequests = requests('c'), init: ClusterInit = {}, rules: Broken = {}): Cluster =>
    group(
      { configuration: { voters: ['a', 'b'], learners: ['c'] }, optionsOf: { a: server }, ...init },
      offerRequests,
      rules,
    );

  /** Returns the commands of the leader and the learner, after a command that the other voter has not received. */
  function withoutVoter(cluster: Cluster): string[][] {
    cluster.isolate('b');
    cluster.replicate('a', 'x');
    return ['a', 'c'].map((name) => cluster.member(name).commands);
  }

  test("W9 commits on a learner's copy, and offers the entry in its append", () => {
    const cluster = served();
    propose(cluster);
    expect(cluster.wire.filter(({ to }) => to === 'c').map(isOffer)).toEqual([true]);
    deliverTo(cluster, 'c');
    expect(cluster.member('c').commands).toEqual(['x']);
    deliverTo(cluster, 'a');
    expect(cluster.member('a').commands).toEqual(['x']);
  });

  test.each<[string, () => Cluster]>([
    ['does not ask', () => served(requests('', 'c'))],
    ['is no source for a recovery', () => served(requests('c', ''))],
    ['is led by a page', () => served(requests('c'), { optionsOf: {} })],
  ])('W9 waits for the voter if the learner %s', (_, open) => {
    expect(withoutVoter(open())).toEqual([[], []]);
  });

  test('W9 does not count a reader', () => {
    const cluster = served(requests('c'), { configuration: { voters: ['a', 'b'] } });
    cluster.change('a', 'reader c');
    cluster.tick(3);
    expect(cluster.member('c').status.lastIndex).toBe(cluster.member('a').status.lastIndex);
    expect(withoutVoter(cluster)).toEqual([[], []]);
  });

  test('W9 does not count a learner among three voters', () => {
    const configuration = { voters: ['a', 'b', 'd'], learners: ['c'] };
    const cluster = served(requests('c'), { members: ['a', 'b', 'c', 'd'], configuration });
    cluster.isolate('d');
    expect(withoutVoter(cluster)).toEqual([[], []]);
  });

  test('W9 does not count a learner until the other voter knows that there are only two', () => {
    const configuration = { voters: ['a', 'b', 'd'], learners: ['c'] };
    const cluster = served(requests('c'), { members: ['a', 'b', 'c', 'd'], configuration });
    cluster.isolate('b');
    cluster.change('a', 'learner d');
    cluster.settle();
    expect(cluster.shape('a')).toBe('a b | c d');
    // `b` and `d` are still a majority of the previous voters, and could overwrite what only `a` and `c` have.
    cluster.isolate('d');
    expect(withoutVoter(cluster)).toEqual([[], []]);
    cluster.heal();
    cluster.tick(3);
    cluster.isolate('b');
    cluster.replicate('a', 'y');
    expect(cluster.member('c').commands).toEqual(['x', 'y']);
  });

  const ignoresChange: Broken = { countsLearner: (of) => standard.countsLearner({ ...of, hasUnappliedChange: false }) };
  testCondition('W9 does not count a learner while a membership change is unapplied', ignoresChange, (rules) => {
    const cluster = served(requests('c'), {}, rules);
    cluster.isolate('b');
    cluster.change('a', 'voter c');
    expect(withoutVoter(cluster)).toEqual([[], []]);
  });

  const votesAnyway: Broken = { mayVoteInAdvance: () => true };
  testCondition('W9 grants no vote in advance while an offer is open', votesAnyway, (rules) => {
    const cluster = served(requests('c'), {}, rules);
    const a = cluster.member('a');
    propose(cluster);
    deliverTo(cluster, 'c');
    cluster.take();
    // This change clears the record of W6, which otherwise prevents the vote.
    cluster.change('a', 'voter c');
    cluster.work('a');
    expect(a.disk.state.hardState.mayLeadAlone).not.toBe(true);
    a.raft.leave();
    cluster.work('a');
    expect(cluster.take(ofKind('TimeoutNow'))).toMatchObject([{ vote: null }]);
  });
});
