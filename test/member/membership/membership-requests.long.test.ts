/** A membership change that any member requests is applied at most once, even when messages are lost (M9, C1). */
import { describe, expect, test } from 'vitest';
import { decodeConfiguration } from '../../../src/core/configuration.ts';
import { seededRandom } from '../../../src/core/random.ts';
import type { Configuration, Index, NodeId } from '../../../src/core/types.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { defaultMemberOptions, type MemberOptions } from '../../../src/member/member-options.ts';
import {
  type CancelMembershipRequest,
  type MembershipOutcome,
} from '../../../src/member/membership/membership-requests.ts';
import type { MemberMessage, MembershipRequest } from '../../../src/transport/messages.ts';
import { World } from '../world.ts';

const list = defineMachine({
  name: 'list',
  initial: [] as string[],
  apply: (state, command: string) => ({ state: [...state, command], result: state.length + 1 }),
});

interface Change {
  outcome: MembershipOutcome | null;
  readonly cancel: CancelMembershipRequest;
}

class Group extends World<string[], string, number> {
  /** Creates a group in which all members have applied the leader's first entry. */
  static led(options: Partial<MemberOptions> = {}, names = ['a', 'b', 'c']): { group: Group; leader: string } {
    const group = new Group(list, names, options);
    const leader = group.elect();
    group.clock.until(() => names.every((name) => group.member(name).status().applied > 0), 'a first entry');
    return { group, leader };
  }

  change(name: string, request: MembershipRequest, ifVersion: Index | null = null): Change {
    const change: Change = {
      outcome: null,
      cancel: this.member(name).requestChange(request, ifVersion, (outcome) => {
        if (change.outcome !== null) throw new Error('a change ended twice');
        change.outcome = outcome;
      }),
    };
    return change;
  }

  ends(change: Change): MembershipOutcome {
    this.clock.until(() => change.outcome !== null, 'the change to end');
    if (change.outcome === null) throw new Error('it has not ended');
    return change.outcome;
  }

  done(...changes: Change[]): void {
    for (const change of changes) expect(this.ends(change)).toEqual({ kind: 'done' });
  }

  /** Returns the committed configurations in the stored log of a member. */
  configurations(name: string): Configuration[] {
    const { entries, hardState } = this.process(name).disk.state ?? { entries: [], hardState: { commit: 0 } };
    return entries.flatMap(({ index, kind, data }) => {
      const configuration =
        kind === 'configuration' && index <= hardState.commit ? decodeConfiguration(data, index) : null;
      return configuration === null ? [] : [configuration];
    });
  }

  settle(): void {
    this.clock.pass(3000);
  }
}

const ban = (prefix: string): MembershipRequest => ({ kind: 'ban', prefix });
const id = (name: string) => name as NodeId;

/** Loses the first message of a kind. */
function loseFirst(group: Group, kind: MemberMessage['kind']): void {
  let isLost = false;
  group.loses = (message) => {
    if (isLost || message.kind !== kind) return false;
    isLost = true;
    return true;
  };
}

describe('a membership change', () => {
  test('can be requested by any member, and is in effect on that member when it completes', () => {
    const { group } = Group.led();
    for (const name of ['a', 'b', 'c']) {
      group.done(group.change(name, ban(`${name}x`)));
      expect(group.member(name).configuration.banned).toContain(`${name}x`);
    }
    group.settle();
    expect(group.configurations('a').map(({ banned }) => banned)).toEqual([['ax'], ['ax', 'bx'], ['ax', 'bx', 'cx']]);
  });

  test('F5 is relayed for a member that has no link to the leader, and so is a refusal', () => {
    const { group, leader } = Group.led({}, ['a', 'b', 'c', 'd', 'e']);
    const [far = '', near = ''] = group.followers();
    group.refuses = ({ from, to }) => [leader, far].every((name) => name === from || name === to);
    group.done(group.change(far, ban('x')));
    expect(group.member(far).configuration.banned).toEqual(['x']);
    const unknown = group.change(far, { kind: 'promote', id: id('nobody') });
    expect(group.ends(unknown)).toMatchObject({ kind: 'failed', error: { code: 'NOT_A_MEMBER' } });
    group.done(group.change(far, { kind: 'transfer', id: id(near) }));
    expect(group.leader).toBe(near);
  });

  test('F5 can be requested by an observer', () => {
    const { group, leader } = Group.led({}, ['a']);
    group.join('d');
    group.clock.until(() => group.member('d').status().applied > 0, 'the visitor to be fed');
    group.done(group.change('d', ban('x')));
    expect(group.member(leader).configuration.banned).toEqual(['x']);
  });

  test.each(['ChangeRequest', 'ChangeRefused'] as const)('M9 is done once when its first %s is lost', (kind) => {
    const { group, leader } = Group.led();
    const [follower = ''] = group.followers();
    loseFirst(group, kind);
    const changes = [group.change(leader, ban('x')), group.change(follower, ban('y'))];
    group.done(...changes);
    group.settle();
    expect(group.configurations(leader).map(({ banned }) => banned)).toEqual([['x'], ['x', 'y']]);
  });

  test('M9 that the leader appended but did not commit is completed by the next leader', () => {
    const { group, leader } = Group.led();
    const [follower = ''] = group.followers();
    group.loses = ({ kind, from }) => kind === 'AppendEntries' && from === leader;
    const change = group.change(follower, ban('x'));
    const took = () =>
      group
        .member(leader)
        .logTail(10)
        .some(({ committed }) => !committed);
    group.clock.until(took, 'the leader to take it');
    group.close(leader);
    group.loses = () => false;
    group.done(change);
    group.settle();
    expect(group.configurations(follower).map(({ banned }) => banned)).toEqual([['x']]);
  });

  test('M9 that is committed without the requester knowing is not repeated by the next leader', () => {
    const { group, leader } = Group.led();
    const [author = '', other = ''] = group.followers();
    const change = group.change(author, ban('x'));
    group.loses = ({ kind, to }) => to === author && (kind === 'AppendEntries' || kind === 'Heartbeat');
    group.clock.until(() => group.member(other).configuration.banned.length > 0, 'the others to have it');
    group.close(leader);
    group.loses = () => false;
    group.done(change);
    group.done(group.change(author, { kind: 'unban', prefix: 'x' }));
    group.settle();
    expect(group.configurations(other).map(({ banned }) => banned)).toEqual([['x'], []]);
  });

  test('M9 that is committed and then reverted is not repeated when the requester retries', () => {
    const { group, leader } = Group.led();
    const [author = ''] = group.followers();
    const change = group.change(author, ban('x'));
    group.loses = ({ kind, to }) => to === author && kind === 'AppendEntries';
    group.clock.until(() => group.member(leader).configuration.banned.length > 0, 'the change');
    group.done(group.change(leader, { kind: 'unban', prefix: 'x' }));
    group.clock.pass(5000);
    expect(group.sent.filter(({ kind }) => kind === 'ChangeRequest').length).toBeGreaterThan(2);
    expect(change.outcome).toBeNull();
    group.loses = () => false;
    group.done(change);
    group.settle();
    expect(group.configurations(leader).map(({ banned }) => banned)).toEqual([['x'], []]);
  });

  test('M9 completes at most once each when several members request opposing changes concurrently', () => {
    const { group } = Group.led();
    const changes = ['a', 'b', 'c'].flatMap((name) => [
      group.change(name, ban('x')),
      group.change(name, { kind: 'unban', prefix: 'x' }),
    ]);
    group.done(...changes);
    group.settle();
    expect(group.configurations('a').length).toBeLessThanOrEqual(changes.length);
  });

  test('M9 for an outdated configuration version fails with MEMBERS_CHANGED', () => {
    const { group, leader } = Group.led();
    const [follower = ''] = group.followers();
    const { version } = group.member(leader).configuration;
    // The follower has not received the first change when it requests the second.
    const first = group.change(leader, ban('x'), version);
    const second = group.change(follower, ban('y'), version);
    group.done(first);
    expect(group.ends(second)).toMatchObject({ error: { code: 'MEMBERS_CHANGED', outcome: 'not-done' } });
    expect(() => group.change(leader, ban('z'), version)).toThrow('changed since the request was made');
    expect(group.member(leader).configuration.banned).toEqual(['x']);
  });

  test('C1 for a configuration version that never exists fails as not-done when canceled', () => {
    const { group } = Group.led();
    const change = group.change('b', ban('x'), 1000);
    group.clock.pass(5000);
    change.cancel('TIMEOUT', 'no answer');
    expect(change.outcome).toMatchObject({ error: { code: 'MEMBERS_CHANGED', outcome: 'not-done' } });
    change.cancel('TIMEOUT', 'no answer');
  });

  test('C1 that was sent but not answered has an unknown outcome when canceled', () => {
    const { group } = Group.led();
    const [follower = ''] = group.followers();
    group.loses = ({ kind }) => kind === 'ChangeRequest';
    const change = group.change(follower, ban('x'));
    group.clock.pass(5000);
    change.cancel('TIMEOUT', 'no answer');
    expect(change.outcome).toMatchObject({ error: { code: 'TIMEOUT', outcome: 'unknown' } });
  });

  test('C1 that was never sent fails as not-done when it is canceled or its member closes', () => {
    const { group } = Group.led();
    const [follower = ''] = group.followers();
    group.refuses = ({ kind }) => kind === 'ChangeRequest';
    const one = group.change(follower, ban('x'));
    const other = group.change(follower, ban('y'));
    group.clock.pass(5000);
    one.cancel('TIMEOUT', 'no answer');
    expect(one.outcome).toMatchObject({ error: { code: 'TIMEOUT', outcome: 'not-done' } });
    group.close(follower);
    expect(other.outcome).toMatchObject({ error: { code: 'CLOSED', outcome: 'not-done' } });
    expect(() => group.change(follower, ban('z'))).toThrow('closed');
  });

  test('C5 is refused when 100 changes are already pending', () => {
    const { group } = Group.led();
    const [follower = ''] = group.followers();
    group.refuses = ({ kind }) => kind === 'ChangeRequest';
    for (let i = 0; i < 100; i++) group.change(follower, ban(`x${i}`));
    expect(() => group.change(follower, ban('one more'))).toThrow('100 membership changes are already pending');
  });

  test('that needs joint consensus completes only after the joint configuration is left', () => {
    const { group, leader } = Group.led({}, ['x1', 'x2', 'a', 'b', 'c']);
    const author = ['a', 'b', 'c'].find((name) => name !== leader) ?? '';
    group.done(group.change(author, ban('x')));
    expect(group.member(author).configuration).toMatchObject({ outgoing: [], voters: ['a', 'b', 'c'] });
    group.settle();
    expect(group.configurations(author).map(({ outgoing }) => outgoing.length)).toEqual([5, 0]);
  });
});

describe('K5 a membership change whose requester catches up from a snapshot', () => {
  const options = {
    raft: { ...defaultMemberOptions.raft, trailingEntries: 2 },
    snapshots: { entries: 10, bytes: 1e9 },
  };

  /** Requests a change, isolates the requester until the leader has compacted its log, and reconnects it. */
  function missed(
    meanwhile: (group: Group, leader: string) => void,
    isTaken: boolean,
  ): { group: Group; change: Change } {
    const { group, leader } = Group.led(options);
    const [author = '', other = ''] = group.followers();
    group.loses = ({ kind, to }) =>
      (kind === 'ChangeRequest' && !isTaken) || (to === author && kind === 'AppendEntries');
    const change = group.change(author, ban('x'));
    group.clock.pass(20);
    group.isolate(author);
    if (isTaken) group.clock.until(() => group.member(other).configuration.banned.length > 0, 'the change');
    meanwhile(group, leader);
    for (let i = 0; i < 40; i++) group.propose(leader, String(i));
    group.clock.until(() => group.member(other).state.length === 40, 'the others to go on');
    group.settle();
    group.loses = () => false;
    group.heal();
    group.clock.until(() => group.member(author).state.length === 40, 'the author to catch up');
    return { group, change };
  }

  test('succeeds if the new configuration contains the change', () => {
    const { group, change } = missed(() => undefined, true);
    group.done(change);
  });

  test('C1 has an unknown outcome if the change was applied and then reverted', () => {
    const { group, change } = missed((all, leader) => {
      all.done(all.change(leader, { kind: 'unban', prefix: 'x' }));
    }, true);
    expect(group.ends(change)).toMatchObject({ error: { code: 'MEMBERS_CHANGED', outcome: 'unknown' } });
  });

  test('C1 has an unknown outcome if the configuration changed otherwise, even though no leader got the request', () => {
    const { group, change } = missed((all, leader) => {
      all.done(all.change(leader, ban('y')));
    }, false);
    expect(group.ends(change)).toMatchObject({ error: { code: 'MEMBERS_CHANGED', outcome: 'unknown' } });
    group.done(group.change('a', ban('x')));
  });
});

describe('leadership', () => {
  test('T1 is transferred to the voter that any member names', () => {
    const { group, leader } = Group.led();
    const [author = '', target = ''] = group.followers();
    group.done(group.change(author, { kind: 'transfer', id: id(target) }));
    expect(group.member(author).status().leader).toBe(target);
    group.done(group.change(leader, { kind: 'transfer', id: id(target) }));
  });

  test('T1 transfer is retried while the target lags, and completes once the target catches up', () => {
    const { group, leader } = Group.led();
    const [target = ''] = group.followers();
    group.isolate(target);
    group.propose(leader, 'x');
    const change = group.change(leader, { kind: 'transfer', id: id(target) });
    group.clock.pass(4000);
    expect(change.outcome).toBeNull();
    group.heal();
    group.done(change);
    expect(group.leader).toBe(target);
  });
});

describe('new members', () => {
  test('cause no change if they ask a follower or are already members', () => {
    const { group, leader } = Group.led();
    const [follower = ''] = group.followers();
    group.join('d');
    expect(group.member(follower).admit(id('d'), 'learner')).toBe(true);
    expect(group.member(leader).admit(id(follower), 'reader')).toBe(true);
    group.settle();
    expect(group.configurations(leader)).toEqual([]);
  });

  test('that arrive during another change are added in one batch, each as a learner or reader', () => {
    const { group, leader } = Group.led();
    for (const name of ['d', 'e', 'f']) group.join(name);
    const change = group.change(leader, ban('x'));
    group.clock.settle();
    for (const name of ['d', 'e']) group.member(leader).admit(id(name), 'learner');
    group.member(leader).admit(id('f'), 'reader');
    group.done(change);
    group.clock.until(() => group.member('f').configuration.learners.length === 3, 'all to be in');
    group.settle();
    expect(group.configurations(leader)).toHaveLength(2);
    expect(group.member('d').configuration).toMatchObject({ learners: ['d', 'e', 'f'], readers: ['f'] });
    group.propose('e', 'x');
    group.clock.until(() => group.member('f').state.length === 1, 'the reader to follow');
  });

  test('M10 M19 that are removed or banned are not added, and do not block other hosts', () => {
    const { group, leader } = Group.led();
    for (const name of ['d', 'x1', 'e']) group.join(name);
    group.member(leader).admit(id('d'), 'learner');
    group.clock.until(() => group.member('d').configuration.learners.length === 1, 'the first to be in');
    group.done(group.change(leader, { kind: 'remove', id: id('d') }), group.change(leader, ban('x')));
    for (const name of ['d', 'x1', 'e']) expect(group.member(leader).admit(id(name), 'learner')).toBe(true);
    group.clock.until(() => group.member(leader).configuration.learners.length > 0, 'the last to be in');
    expect(group.member(leader).configuration.learners).toEqual(['e']);
    group.settle();
    expect(group.member('d').exclusion).toBe('removed');
    expect(group.member(leader).exclusion).toBeNull();
  });

  test('are refused beyond maxLearners, which includes pending admissions', () => {
    const { group, leader } = Group.led({ maxLearners: 2 });
    for (const name of ['d', 'e']) group.member(leader).peerConnected(id(name), 1);
    expect(group.member(leader).admit(id('d'), 'learner')).toBe(true);
    expect(group.member(leader).admit(id('e'), 'reader')).toBe(true);
    expect(group.member(leader).admit(id('f'), 'learner')).toBe(false);
    expect(group.member(leader).admit(id('d'), 'learner')).toBe(true);
    group.clock.until(() => group.member(leader).configuration.learners.length === 2, 'two to be in');
    expect(group.member(leader).admit(id('f'), 'learner')).toBe(false);
    expect(group.member(leader).admit(id('e'), 'learner')).toBe(true);
    group.clock.until(() => group.member(leader).configuration.readers.length === 0, 'the reader to be more');
  });

  test('are admitted in place of offline learners, which are evicted beyond four times maxLearners', () => {
    const { group, leader } = Group.led({ maxLearners: 2 });
    const member = group.member(leader);
    const comeAndGo = (name: string): void => {
      member.peerConnected(id(name), 1);
      expect(member.admit(id(name), 'learner')).toBe(true);
      group.clock.until(() => member.configuration.learners.includes(id(name)), 'it to be in');
      member.peerDisconnected(id(name), true);
    };
    const names = ['d1', 'd2', 'd3', 'd4', 'd5', 'd6', 'd7', 'd8'];
    for (const name of names) comeAndGo(name);
    expect(member.configuration.learners).toEqual(names);
    comeAndGo('e');
    expect(member.configuration.learners).toEqual([...names.slice(1), 'e']);
    // M23: an evicted learner is not excluded.
    expect(member.configuration.removed).toEqual([]);
    comeAndGo('d1');
    expect(member.configuration.learners).toEqual(['d1', ...names.slice(2), 'e']);
  });

  test('that are readers get a limited share of the learner slots, and evict only other readers', () => {
    const { group, leader } = Group.led({ maxLearners: 4 });
    const member = group.member(leader);
    const readers = (): readonly NodeId[] => member.configuration.readers;
    const enter = (name: string): void => {
      member.peerConnected(id(name), 1);
      expect(member.admit(id(name), 'reader')).toBe(true);
      group.clock.until(() => readers().includes(id(name)), 'the reader to be in');
    };
    for (const name of ['r1', 'r2']) enter(name);
    expect(member.admit(id('r3'), 'reader')).toBe(false);
    // Learners still get a slot, however many readers there are.
    for (const name of ['d', 'e']) {
      expect(member.admit(id(name), 'learner')).toBe(true);
      member.peerConnected(id(name), 1);
    }
    group.clock.until(() => member.configuration.learners.length === 4, 'all to be in');
    expect(member.admit(id('f'), 'learner')).toBe(false);

    for (const name of ['d', 'e', 'r1', 'r2']) member.peerDisconnected(id(name));
    for (const name of ['r3', 'r4', 'r5', 'r6', 'r7', 'r8']) {
      enter(name);
      member.peerDisconnected(id(name));
    }
    expect(member.admit(id('r9'), 'reader')).toBe(false);
    group.clock.pass(11 * 60_000);
    enter('r9');
    expect(readers()).toHaveLength(8);
    expect(member.configuration.learners).toEqual(expect.arrayContaining([id('d'), id('e')]));
  });

  test('are not added twice when the leader that admitted them steps down', () => {
    const { group, leader } = Group.led();
    group.join('d');
    for (const name of group.followers()) group.isolate(name);
    group.member(leader).admit(id('d'), 'learner');
    group.clock.until(() => group.member(leader).status().role !== 'leader', 'the leader to step down');
    group.heal();
    group.clock.until(() => group.leader !== null, 'a leader');
    group.settle();
    // The next leader may commit the entry of the old leader, but must not append it again.
    expect(group.configurations(group.leader ?? '').length).toBeLessThanOrEqual(1);
  });
});

/**
 * Requests random bans and unbans from all members, under message loss and leader changes. Checks that each ban appears
 * in the log as often as its outcome allows, and returns the number of successes and failures.
 */
function randomChanges(seed: number): { done: number; failed: number } {
  const random = seededRandom(seed);
  const { group } = Group.led();
  const names = ['a', 'b', 'c'];
  const changes = new Map<string, Change>();
  group.networkDelay = () => 1 + random.below(30);
  group.loses = ({ kind }) => random.below(100) < (kind.startsWith('Change') ? 30 : 3);
  for (let i = 0; i < 40; i++) {
    const name = names[random.below(3)] ?? 'a';
    if (group.member(name).stopped === null) {
      const change = group.change(name, ban(`x${i}-`));
      changes.set(`x${i}-`, change);
      const timeoutMs = 50 + random.below(1500);
      group.clock.after(timeoutMs, () => {
        change.cancel('TIMEOUT', 'timed out');
      });
    }
    group.clock.pass(random.below(300));
    for (const prefix of group.leader === null ? [] : group.member(group.leader).configuration.banned) {
      if (group.member(name).stopped === null) group.change(name, { kind: 'unban', prefix });
    }
    if (random.below(8) === 0 && group.leader !== null) {
      const gone = group.leader;
      group.close(gone);
      group.clock.pass(random.below(1500));
      group.reopen(gone);
    }
  }
  group.loses = () => false;
  group.clock.until(() => [...changes.values()].every(({ outcome }) => outcome !== null), 'all to end');
  const leader = group.elect();
  group.done(group.change(leader, ban('last')));
  group.settle();
  const configurations = group.configurations(leader);
  const result = { done: 0, failed: 0 };
  for (const [prefix, { outcome }] of changes) {
    const times = configurations.filter(
      ({ banned }, i) => banned.includes(prefix) && configurations[i - 1]?.banned.includes(prefix) !== true,
    ).length;
    const isDone = outcome?.kind === 'done';
    result[isDone ? 'done' : 'failed']++;
    if (isDone) expect(times, prefix).toBe(1);
    else if (outcome?.kind === 'failed' && outcome.error.outcome === 'not-done') expect(times, prefix).toBe(0);
    else expect(times, prefix).toBeLessThanOrEqual(1);
  }
  return result;
}

test('C1 M9 under random faults, the log contains each membership change as often as its outcome allows', () => {
  const total = { done: 0, failed: 0 };
  for (let seed = 1; seed <= 12; seed++) {
    const { done, failed } = randomChanges(seed);
    total.done += done;
    total.failed += failed;
  }
  expect(total.done).toBeGreaterThan(150);
  expect(total.failed).toBeGreaterThan(20);
});
