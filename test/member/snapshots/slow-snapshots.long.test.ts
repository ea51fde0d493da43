/**
 * Snapshot transfers on links with limited bandwidth: sent once, resumed, and not overtaken by a busy group.
 *
 * @module-tag full
 */
import { describe, expect, test } from 'vitest';
import type { NodeId } from '../../../src/core/types.ts';
import type { MachineDefinition } from '../../../src/machine/machine.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { statelessMachine } from '../../../src/machine/define/stateless-machine.ts';
import type { MemberOptions } from '../../../src/member/member-options.ts';
import { World } from '../world.ts';

interface State {
  readonly texts: readonly string[];
  readonly count: number;
}

const initial: State = { texts: [], count: 0 };

/** A text is added to the state, and a number only counts. */
const texts = defineMachine({
  name: 'texts',
  initial,
  apply: (state, command: string | number) => ({
    state: { texts: typeof command === 'string' ? [...state.texts, command] : state.texts, count: state.count + 1 },
    result: null,
  }),
});

type Group = World<State, string | number, null>;

const kilobits = (rate: number): number => (rate * 1000) / 8;
const chunkBytes = 60 * 1024;
const stateBytes = 1_000_000;

/** Takes a snapshot every 20 entries and retains no entry that it covers, so that compaction is frequent. */
const options: Partial<MemberOptions> = {
  snapshots: { entries: 20, bytes: 1e9 },
  raft: { electionTicks: 20, heartbeatTicks: 4, trailingEntries: 0 },
};

function until(group: Group, holds: () => boolean, what: string): void {
  for (let second = 0; second < 600 && !holds(); second += 0.1) group.clock.pass(100);
  expect(holds(), what).toBe(true);
}

/** Creates a group in which `a` is the leader, and has a snapshot of about `stateBytes`. */
function filled(names: readonly string[] = ['a']): Group {
  const group: Group = new World(texts, names, options);
  const leader = group.elect();
  if (leader !== 'a') group.member(leader).transferLeadership('a' as NodeId);
  group.clock.until(() => group.leader === 'a', 'the leader');
  for (let i = 0; i < 20; i++) group.propose('a', 'x'.repeat(stateBytes / 20));
  group.clock.pass(1000);
  for (const name of names) group.member(name).takeSnapshot();
  group.clock.pass(1000);
  group.networkDelay = () => 40;
  return group;
}

/** Makes `a` propose ten small commands per second, until the returned function is called. */
const keepWriting = (group: Group): (() => void) => group.clock.every(100, () => group.propose('a', 1));

/** Returns the snapshot bytes sent to a member, and the ids of their snapshots. */
function sentTo({ sent }: Group, name: string): { readonly bytes: number; readonly ids: number } {
  const chunks = sent.flatMap((message) => (message.to === name && 'data' in message ? [message] : []));
  const bytes = chunks.reduce((sum, { data }) => sum + data.byteLength, 0);
  return { bytes, ids: new Set(chunks.map(({ snapshot }) => snapshot.id)).size };
}

const received = (group: Group): number => group.member('g').status().download?.receivedBytes ?? 0;
const hasState = (group: Group): boolean => group.member('g').state.texts.length === 20;
const addLearner = (group: Group): unknown =>
  group.member('a').proposeMembership([{ kind: 'add-learner', id: 'g' as NodeId }]);

/** Closes the link between two members, and opens a new one after `ms` milliseconds. */
function interrupt(group: Group, one: string, other: string, ms: number): void {
  group.isolate(other);
  group.replaceLink(one, other);
  group.clock.pass(ms);
  group.heal();
  group.replaceLink(one, other);
}

describe.each(['learner', 'observer'] as const)('a new %s', (kind) => {
  function joining(rate: number): Group {
    const group = filled();
    group.join('g');
    group.limit('a', 'g', kilobits(rate));
    if (kind === 'learner') addLearner(group);
    return group;
  }

  test.each([32, 128, 2000])('K7 receives each chunk once at %i kbit/s', (rate) => {
    const group = joining(rate);
    const { bytes } = group.process('a').disk.state?.snapshot ?? {};
    until(group, () => hasState(group), 'the state');
    expect(sentTo(group, 'g')).toEqual({ bytes, ids: 1 });
  });

  test('K8 needs one snapshot, and then catches up from entries, while the group compacts its log', () => {
    const group = joining(256);
    const stop = keepWriting(group);
    until(group, () => group.member('g').state.count > group.member('a').state.count - 5, 'catching up');
    expect(sentTo(group, 'g').ids).toBe(1);
    expect(sentTo(group, 'g').bytes).toBeLessThan(1.01 * stateBytes);
    group.clock.pass(5000);
    stop();
    expect(group.process('a').disk.state?.entries.length).toBeLessThan(45);
  });

  test.each([0, 30_000])('K7 resumes on a new link after %i ms', (ms) => {
    const group = joining(512);
    until(group, () => received(group) > stateBytes / 2, 'half of the snapshot');
    const before = received(group);
    interrupt(group, 'a', 'g', ms);
    group.sent.length = 0;
    until(group, () => hasState(group), 'the state');
    expect(sentTo(group, 'g').bytes).toBeLessThan(stateBytes - before + chunkBytes);
  });

  test('K7 resumes if another link, which has sent fewer bytes, takes over', () => {
    const group = joining(512);
    until(group, () => received(group) > stateBytes - 2 * chunkBytes, 'most of the snapshot');
    // The sender has queued the last chunk and handled all responses, so it sends nothing over the other link.
    group.clock.pass(400);
    group.switchLink('a', 'g');
    until(group, () => hasState(group), 'the state');
  });
});

test('K9 a snapshot that is discarded because it would evict one being sent is taken again after the transfer', () => {
  const group = filled();
  const stored = (): number => group.process('a').disk.state?.snapshot?.index ?? 0;
  group.join('g');
  group.limit('a', 'g', kilobits(128));
  addLearner(group);
  until(group, () => received(group) > 0, 'the first chunk');
  // On a slow disk, the third snapshot starts before the second is durable.
  group.diskDelay = () => 200;
  const first = stored();
  for (let batch = 0; batch < 2; batch++) {
    for (let i = 0; i < 20; i++) group.propose('a', 1);
    group.clock.pass(1000);
  }
  until(group, () => stored() > first, 'the second snapshot');
  const second = stored();
  group.clock.pass(10_000);
  expect([stored(), hasState(group)]).toEqual([second, false]);
  until(group, () => stored() > second, 'the third snapshot');
  expect(sentTo(group, 'g').ids).toBe(1);
});

test('K7 a learner resumes a snapshot that a newer one has replaced, if the log has the entries after it', () => {
  const group: Group = new World(texts, ['a'], { ...options, raft: { ...options.raft, trailingEntries: 10 } });
  group.elect();
  for (let i = 0; i < 20; i++) group.propose('a', 'x'.repeat(stateBytes / 20));
  group.clock.pass(1000);
  group.join('g');
  group.limit('a', 'g', kilobits(512));
  addLearner(group);
  until(group, () => received(group) > stateBytes / 2, 'half of the snapshot');
  group.isolate('g');
  group.clock.pass(20_000);
  group.member('a').takeSnapshot();
  interrupt(group, 'a', 'g', 1000);
  expect(group.member('a').metrics().counters.snapshotsTaken).toBe(2);
  until(group, () => hasState(group), 'the state');
  expect(sentTo(group, 'g').ids).toBe(1);
});

test('K7 an observer that becomes a learner continues its transfer', () => {
  const group = filled();
  group.join('g');
  group.limit('a', 'g', kilobits(512));
  until(group, () => received(group) > stateBytes / 4, 'part of the snapshot');
  addLearner(group);
  until(group, () => hasState(group), 'the state');
  expect(sentTo(group, 'g').bytes).toBeLessThan(stateBytes + 2 * chunkBytes);
});

test('K7 a new leader with the same snapshot sends only the rest of it', () => {
  const group = filled();
  group.join('b');
  group.member('a').proposeMembership([{ kind: 'add-learner', id: 'b' as NodeId }]);
  until(group, () => group.member('b').state.texts.length === 20, 'a second member');
  group.clock.pass(2000);
  group.member('a').proposeMembership([{ kind: 'add-voter', id: 'b' as NodeId }]);
  group.clock.pass(1000);
  group.join('g');
  for (const name of ['a', 'b']) group.limit(name, 'g', kilobits(512));
  addLearner(group);
  until(group, () => received(group) > stateBytes / 2, 'half of the snapshot');
  const before = received(group);
  group.sent.length = 0;
  group.member('a').transferLeadership('b' as NodeId);
  until(group, () => hasState(group), 'the state');
  expect(group.leader).toBe('b');
  expect(sentTo(group, 'g').bytes).toBeLessThan(stateBytes - before + chunkBytes);
});

test('K8 a learner gets the state although the log grows faster than its link', () => {
  const group = filled();
  const bulk = (): unknown => group.propose('a', 'y'.repeat(20_000));
  group.join('g');
  group.limit('a', 'g', kilobits(512));
  addLearner(group);
  const stop = group.clock.every(100, bulk);
  group.clock.pass(20_000);
  stop();
  expect(group.member('g').state.texts.length).toBeGreaterThanOrEqual(20);
  expect(sentTo(group, 'g').ids).toBe(1);
});

test('K8 a learner that falls behind after its snapshot gets a newer one, if that is smaller than the entries', () => {
  const group: Group = new World(texts, ['a'], options);
  const write = (): void => {
    for (let i = 0; i < 40; i++) group.propose('a', 1);
  };
  group.elect();
  write();
  group.clock.pass(1000);
  group.networkDelay = () => 40;
  group.join('g');
  group.limit('a', 'g', kilobits(32));
  addLearner(group);
  const stop = group.clock.every(100, write);
  group.clock.pass(10_000);
  stop();
  until(group, () => group.member('g').state.count === group.member('a').state.count, 'catching up');
  expect(sentTo(group, 'g').ids).toBeGreaterThan(1);
});

test('K8 a learner that has downloaded most of the log gets the rest of it, and not a new snapshot', () => {
  const group: Group = new World(texts, ['a'], { ...options, snapshots: { entries: 1e9, bytes: 1e9 } });
  group.elect();
  for (let i = 0; i < 20; i++) group.propose('a', 'x'.repeat(stateBytes / 20));
  group.clock.pass(1000);
  group.join('g');
  group.limit('a', 'g', kilobits(512));
  addLearner(group);
  until(group, () => group.member('g').state.count >= 8, 'part of the log');
  group.member('a').takeSnapshot();
  until(group, () => hasState(group), 'the state');
  expect(group.process('a').disk.state?.start.index).toBeGreaterThan(5);
  expect(sentTo(group, 'g').bytes).toBe(0);
});

test('a former sync source does not resend its chunks', () => {
  const group = filled(['a', 'b']);
  group.join('g');
  group.limit('b', 'g', kilobits(2000));
  group.member('g').fetchFrom('b' as NodeId);
  until(group, () => received(group) > 0, 'a chunk');
  addLearner(group);
  group.clock.pass(20_000);
  const offsets = group.sent.flatMap((sent) => (sent.kind === 'CommittedSnapshot' ? [sent.offset] : []));
  expect(hasState(group)).toBe(true);
  expect(offsets).toEqual([...new Set(offsets)]);
});

test.each([false, true])('an observer receives a large command once (it repeats its request: %s)', (repeats) => {
  const group = filled();
  group.join('g');
  until(group, () => hasState(group), 'the state');
  group.limit('a', 'g', kilobits(128));
  group.propose('a', 'z'.repeat(200_000));
  group.clock.pass(2000);
  const request = group.sent.findLast(({ kind }) => kind === 'Fetch');
  if (repeats && request !== undefined) group.member('a').receive(request);
  until(group, () => group.member('g').state.count === 21, 'the command');
  group.clock.pass(5000);
  const responses = group.sent.filter((sent) => sent.kind === 'CommittedEntries' && sent.entries.length > 0);
  expect(responses).toHaveLength(1);
});

describe('a log-only member that copies a snapshot', () => {
  function copying(rate: number): Group {
    const group = filled();
    group.code.set('g', statelessMachine as unknown as MachineDefinition<State, string | number, null>);
    group.join('g');
    addLearner(group);
    until(group, () => (group.process('g').disk.state?.snapshot ?? null) !== null, 'its first snapshot');
    group.clock.pass(1000);
    group.limit('a', 'g', kilobits(rate));
    group.sent.length = 0;
    for (let i = 0; i < 20; i++) group.propose('a', i);
    return group;
  }

  const hasCopied = (group: Group): boolean => (group.process('g').disk.state?.snapshot?.index ?? 0) > 40;

  test.each([32, 128, 2000])('receives each chunk once at %i kbit/s', (rate) => {
    const group = copying(rate);
    until(group, () => hasCopied(group), 'the copy');
    expect(sentTo(group, 'g')).toEqual({ bytes: group.process('g').disk.state?.snapshot?.bytes, ids: 1 });
  });

  test('receives a chunk once if it repeats its request while the source reads that chunk', () => {
    const group = copying(2000);
    group.clock.until(() => group.sent.some(({ kind }) => kind === 'CopySnapshot'), 'the first request');
    group.process('a').faults.delay = () => 50;
    group.loses = (message) => {
      if (message.kind === 'CopySnapshot') group.clock.after(40, () => group.member('a').receive(message));
      return false;
    };
    until(group, () => hasCopied(group), 'the copy');
    expect(sentTo(group, 'g').bytes).toBe(group.process('g').disk.state?.snapshot?.bytes);
  });

  test('finishes while its source takes newer snapshots', () => {
    const group = copying(256);
    const stop = keepWriting(group);
    until(group, () => hasCopied(group), 'the copy');
    stop();
    expect(sentTo(group, 'g').bytes).toBeLessThan(stateBytes + 4 * chunkBytes);
  });

  test.each([0, 30_000])('resumes on a new link after %i ms', (ms) => {
    const group = copying(512);
    until(group, () => sentTo(group, 'g').bytes > stateBytes / 2, 'half of the snapshot');
    group.member('a').peerDisconnected('g' as NodeId);
    interrupt(group, 'a', 'g', ms);
    until(group, () => hasCopied(group), 'the copy');
    expect(sentTo(group, 'g').bytes).toBeLessThan(stateBytes + 2 * chunkBytes);
  });
});
