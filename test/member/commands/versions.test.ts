/** Upgrades to a newer machine version, and members whose code is older. */
import { describe, expect, test } from 'vitest';
import type { NodeId } from '../../../src/core/types.ts';
import { encodePayload, sessionId } from '../../../src/machine/log/log-command.ts';
import type { MachineDefinition } from '../../../src/machine/machine.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import type { ProposalOutcome } from '../../../src/member/commands/proposal.ts';
import { World } from '../world.ts';

const initial: readonly string[] = [];
const add = (state: readonly string[], command: string): { state: readonly string[]; result: number } => ({
  state: [...state, command],
  result: state.length + 1,
});

const older = defineMachine({ name: 'list', initial, apply: add });
const newer = defineMachine({
  name: 'list',
  version: 2,
  initial,
  apply: (state, command: string) => add(state, command.toUpperCase()),
  migrate: (state) => state,
  migrateCommand: (command) => command,
  revertCommand: (command) => command,
  previous: older,
});

type Code = MachineDefinition<readonly string[], string, number>;
type Group = World<readonly string[], string, number>;

/** Creates a version 1 group in which the members in `updated` run newer code. */
function groupWith(updated: readonly string[], options = {}): Group {
  const group: Group = new World<readonly string[], string, number>(older, ['a', 'b', 'c'], options);
  group.elect();
  done(group, 'a', 'old');
  group.clock.until(() => ['a', 'b', 'c'].every((name) => group.member(name).state.length === 1), 'all to know of it');
  for (const name of updated) reopenWith(group, name, newer);
  group.elect();
  return group;
}

function reopenWith(group: Group, name: string, code: Code): void {
  group.close(name);
  group.code.set(name, code);
  group.reopen(name);
}

function done(group: Group, name: string, command: string): void {
  const proposal = group.propose(name, command);
  group.clock.until(() => proposal.outcome !== null, 'the outcome');
  expect(proposal.outcome).toMatchObject({ kind: 'applied' });
}

function tryToMove(group: Group, name: string): ProposalOutcome<number> {
  const outcomes: ProposalOutcome<number>[] = [];
  group.member(name).proposeUpgrade((settled) => outcomes.push(settled));
  group.clock.until(() => outcomes.length > 0, 'the move');
  const [outcome] = outcomes;
  if (outcome === undefined) throw new Error('no outcome');
  return outcome;
}

function move(group: Group, name: string): void {
  expect(tryToMove(group, name)).toMatchObject({ kind: 'applied' });
}

/** Checks that the upgrade fails as not-done with `UPGRADE_TOO_EARLY`, and that no member has halted. */
function expectTooEarly(group: Group, name: string, outcome = tryToMove(group, name)): void {
  expect(outcome).toMatchObject({
    kind: 'failed',
    error: { code: 'REJECTED', outcome: 'not-done', cause: { code: 'UPGRADE_TOO_EARLY' } },
  });
  expect([...group.processes.keys()].map((each) => halted(group, each)).filter((code) => code !== null)).toEqual([]);
}

const halted = (group: Group, name: string): string | null => group.member(name).status().halted?.code ?? null;

function untilOutgrown(group: Group, name: string): void {
  group.clock.until(() => halted(group, name) !== null, 'the end of applying');
  expect(halted(group, name)).toBe('UPGRADE_REQUIRED');
}

describe('a member whose code is older than the upgraded group', () => {
  test('stops applying entries at the upgrade, and retains its state', () => {
    const group = groupWith(['a', 'b']);
    move(group, 'a');
    done(group, 'b', 'new');
    untilOutgrown(group, 'c');
    expect(group.member('a').state).toEqual(['old', 'NEW']);
    expect(group.member('c').state).toEqual(['old']);
    expect(group.member('c').stopped).toBeNull();
  });

  test('still counts toward the quorum', () => {
    const group = groupWith(['a', 'b']);
    move(group, 'a');
    untilOutgrown(group, 'c');
    group.isolate('b');
    group.clock.until(() => group.member('a').status().role === 'leader', 'a leader that can serve');
    done(group, 'a', 'without b');
    group.heal();
    group.clock.until(() => group.member('b').state.length === 2, 'b to catch up');
  });

  test('resumes applying when it is reopened with newer code', () => {
    const group = groupWith(['a', 'b']);
    move(group, 'a');
    for (let i = 0; i < 20; i++) done(group, 'a', `n${i}`);
    untilOutgrown(group, 'c');
    reopenWith(group, 'c', newer);
    group.clock.until(() => group.member('c').state.length === 21, 'the state');
    expect(group.member('c').state).toEqual(group.member('a').state);
    done(group, 'c', 'again here');
  });

  test('transfers leadership, and does not become the leader again', () => {
    const group = groupWith(['a', 'b']);
    group.member(group.elect()).transferLeadership(group.process('c').id);
    group.clock.until(() => group.leader === 'c', 'c to lead');
    move(group, 'a');
    untilOutgrown(group, 'c');
    group.clock.until(() => group.leader !== 'c' && group.leader !== null, 'another leader');
    done(group, 'b', 'served');
    group.clock.pass(20_000);
    expect(group.leader).not.toBe('c');
  });

  test('settles its pending calls, and refuses new calls with UPGRADE_REQUIRED', () => {
    const group = groupWith(['a', 'b']);
    group.isolate('c');
    group.clock.until(() => group.leader !== 'c' && group.leader !== null, 'a leader among the others');
    const sent = group.propose('c', 'from c');
    let read = '';
    group.member('c').read((outcome) => {
      read = outcome.kind === 'failed' ? outcome.error.code : outcome.kind;
    });
    move(group, 'a');
    group.heal();
    untilOutgrown(group, 'c');
    expect(sent.outcome?.kind === 'applied' || sent.outcome?.error.code === 'UPGRADE_REQUIRED').toBe(true);
    group.clock.until(() => read !== '', 'the end of the read');
    expect(() => group.propose('c', 'more')).toThrow(expect.objectContaining({ code: 'UPGRADE_REQUIRED' }));
    expect(() => group.member('c').read(() => undefined)).toThrow(
      expect.objectContaining({ code: 'UPGRADE_REQUIRED' }),
    );
  });

  test('stores a received snapshot of the newer version, which newer code can restore', () => {
    const group = groupWith(['a', 'b'], { snapshots: { entries: 10, bytes: 1e9 }, raft: { trailingEntries: 3 } });
    group.isolate('c');
    group.clock.until(() => group.leader !== 'c' && group.leader !== null, 'a leader among the others');
    move(group, 'a');
    for (let i = 0; i < 60; i++) done(group, 'a', `n${i}`);
    group.heal();
    untilOutgrown(group, 'c');
    group.clock.until(() => (group.process('c').disk.state?.snapshot?.index ?? 0) > 0, 'the snapshot');
    expect(group.member('c').state).toEqual(['old']);
    group.close('c');
    group.reopen('c');
    untilOutgrown(group, 'c');
    reopenWith(group, 'c', newer);
    group.clock.until(() => group.member('c').state.length === 61, 'the state');
    expect(group.member('c').state).toEqual(group.member('a').state);
  });

  test('stops when its unapplied log exceeds maxLogBytes', () => {
    const group = groupWith(['a', 'b'], { maxLogBytes: 10_000 });
    move(group, 'a');
    untilOutgrown(group, 'c');
    for (let i = 0; i < 8; i++) done(group, 'a', String(i).padEnd(1000));
    expect(group.member('c').stopped).toBeNull();
    for (let i = 0; i < 4; i++) done(group, 'a', String(i).padEnd(1000));
    group.clock.until(() => group.member('c').stopped !== null, 'the end of the member');
    expect(group.member('c').stopped).toMatchObject({ code: 'UPGRADE_REQUIRED' });
  });

  test('takes no snapshot of its outdated state', () => {
    const group = groupWith(['a', 'b'], { snapshots: { entries: 10, bytes: 1e9 }, raft: { trailingEntries: 3 } });
    move(group, 'a');
    untilOutgrown(group, 'c');
    for (let i = 0; i < 40; i++) done(group, 'a', `n${i}`);
    group.member('c').takeSnapshot();
    group.clock.pass(1000);
    expect(group.process('a').disk.state?.snapshot?.index ?? 0).toBeGreaterThan(0);
    expect(group.process('c').disk.state?.snapshot ?? null).toBeNull();
  });
});

test('a command that newer code proposes before it knows the group version is applied by the older version', () => {
  const group = groupWith([]);
  reopenWith(group, 'c', newer);
  const early = group.propose('c', 'early');
  expect(group.member('c').state).toEqual([]);
  group.clock.until(() => early.outcome !== null, 'the outcome');
  expect(early.outcome).toMatchObject({ kind: 'applied', result: 2 });
  group.clock.until(() => group.member('a').state.length === 2, 'the others to follow');
  expect(group.member('a').state).toEqual(['old', 'early']);
});

describe('an upgrade', () => {
  test('to the version that the group already runs changes nothing', () => {
    const group = groupWith(['a', 'b', 'c']);
    move(group, 'a');
    move(group, 'b');
    done(group, 'c', 'x');
    expect(group.member('a').state).toEqual(['old', 'X']);
  });
});

test('a member whose machine overflows the stack halts with MACHINE_EXHAUSTED, and keeps voting', () => {
  const values = Array.from({ length: 1_000_000 }, (_, i) => i);
  const machine = (isGreedy: boolean): Code =>
    defineMachine({
      name: older.name,
      initial,
      apply: (state, command: string) => {
        if (isGreedy && command === 'large') Math.max(...values);
        return add(state, command);
      },
    });
  const group: Group = new World(machine(false));
  const leader = group.elect();
  const [poor = '', rich = ''] = group.followers();
  reopenWith(group, poor, machine(true));
  done(group, leader, 'small');
  done(group, leader, 'large');
  done(group, leader, 'more');
  group.clock.until(() => group.member(poor).status().halted !== null, 'the member to stand aside');
  expect(group.member(poor).status().halted).toMatchObject({ code: 'MACHINE_EXHAUSTED' });
  expect(group.member(poor).state).toEqual(['small']);
  // Its vote and its acknowledgement still count.
  group.isolate(rich);
  done(group, leader, 'again');
  group.heal();
  reopenWith(group, poor, machine(false));
  group.clock.until(() => group.member(poor).state.length === 4, 'the state, with a machine that needs less');
  expect(group.member(poor).state).toEqual(group.member(leader).state);
});

describe('an upgrade that a majority of the voters does not support', () => {
  test('is refused by an old or a new leader, so one newer tab cannot lock out the others', () => {
    const group = groupWith(['c']);
    for (const leader of ['a', 'c']) {
      if (group.leader !== leader) group.member(group.elect()).transferLeadership(leader as NodeId);
      group.clock.until(() => group.elect() === leader, `${leader} to lead`);
      expectTooEarly(group, 'c');
    }
    for (const name of ['a', 'b', 'c']) done(group, name, name);
    group.clock.until(() => group.member('a').state.length === 4, 'a to follow');
    expect(group.member('a').state).toEqual(['old', 'a', 'b', 'c']);
  });

  test('has no effect when a member forges the call, for any version', () => {
    const group = groupWith([]);
    const leader = group.elect();
    const [forger = ''] = group.followers();
    const session = sessionId('forged', group.member(forger).appliedIndex);
    const payloads = [9, 65_535].map((version) => encodePayload({ kind: 'upgrade', version }));
    const from = forger as NodeId;
    const to = leader as NodeId;
    group
      .member(leader)
      .receive({ kind: 'Propose', from, to, proposer: from, session, sequence: 1, known: 0, payloads });
    const before = group.member(leader).appliedIndex;
    group.clock.until(() => group.member(leader).appliedIndex === before + payloads.length, 'the entries');
    for (const name of ['a', 'b', 'c']) done(group, name, 'on');
    expect(['a', 'b', 'c'].map((name) => halted(group, name))).toEqual([null, null, null]);
  });

  test('succeeds once a majority has loaded the newer code', () => {
    const group = groupWith(['c']);
    expectTooEarly(group, 'c');
    reopenWith(group, 'b', newer);
    group.elect();
    move(group, 'c');
    untilOutgrown(group, 'a');
  });

  test('is refused if a voter has reloaded with older code', () => {
    const group = groupWith(['b', 'c']);
    reopenWith(group, 'b', older);
    group.elect();
    expectTooEarly(group, 'c');
  });

  test('is refused if the majority would depend on an offline voter', () => {
    const group = groupWith(['b', 'c']);
    group.close('b');
    group.clock.until(() => group.leader === 'a' || group.leader === 'c', 'a leader among the others');
    expectTooEarly(group, 'c', tryToMove(group, 'c'));
    group.reopen('b');
    group.elect();
    move(group, 'c');
  });

  test('is refused even if learners have the newer code', () => {
    const group = groupWith(['c']);
    const leader = group.member(group.elect());
    for (const name of ['d', 'e']) {
      group.code.set(name, newer);
      group.join(name);
    }
    const steps = ['d', 'e'].map((id) => ({ kind: 'add-learner', id: id as NodeId }) as const);
    group.clock.until(() => leader.proposeMembership(steps).accepted, 'the change to be taken');
    group.clock.until(() => group.member('e').state.length === 1, 'the learners to follow');
    expectTooEarly(group, 'e');
  });

  test('M4 is refused unless both halves of a joint configuration support it', () => {
    const group = groupWith(['a', 'b', 'c']);
    const name = group.elect();
    const leader = group.member(name);
    const change = (steps: readonly (readonly ['add-learner' | 'add-voter' | 'remove', string])[]): void => {
      const { version } = leader.configuration;
      const members = steps.map(([kind, id]) => ({ kind, id: id as NodeId }));
      const transition = members.length > 1 && members[0]?.kind === 'add-voter' ? 'joint-explicit' : 'auto';
      group.clock.until(() => leader.proposeMembership(members, { transition }).accepted, 'the change to be taken');
      group.clock.until(() => leader.configuration.version > version, 'the change');
    };
    for (const newcomer of ['d', 'e']) group.join(newcomer);
    change([
      ['add-learner', 'd'],
      ['add-learner', 'e'],
    ]);
    group.clock.until(
      () => ['d', 'e'].every((each) => group.member(each).state.length === 1),
      'the learners to follow',
    );
    const [second = '', third = ''] = ['a', 'b', 'c'].filter((each) => each !== name);
    // Three voters have the version: the whole outgoing half, but only one of the incoming half.
    change([
      ['add-voter', 'd'],
      ['add-voter', 'e'],
      ['remove', second],
      ['remove', third],
    ]);
    expect(leader.configuration.outgoing).toEqual(['a', 'b', 'c']);
    expectTooEarly(group, name);
  });

  test('still takes effect under the next leader if it was supported when it was appended', () => {
    const group = groupWith(['a', 'b', 'c']);
    const first = group.elect();
    const [second = '', third = ''] = group.followers();
    done(group, first, 'before');
    group.isolate(third);
    // The second member has the upgrade entry, but the leader never receives the acknowledgement.
    group.loses = ({ kind, from }) => kind === 'AppendEntriesResponse' && from === second;
    const before = group.member(second).status().lastIndex;
    group.member(first).proposeUpgrade(() => undefined);
    group.clock.until(() => group.member(second).status().lastIndex > before, 'the entry to arrive');
    group.close(first);
    group.loses = () => false;
    group.heal();
    reopenWith(group, third, older);
    group.clock.until(() => group.leader === second, 'the next leader');
    done(group, second, 'new');
    expect(group.member(second).state).toEqual(['old', 'before', 'NEW']);
    untilOutgrown(group, third);
    group.reopen(first);
    group.clock.until(() => group.member(first).state.length === 3, 'the first one to follow');
    expect(group.member(first).state).toEqual(['old', 'before', 'NEW']);
  });
});

describe('the version of a new group', () => {
  const begun = (updated: readonly string[], code: Code = newer): Group => {
    const group: Group = new World<readonly string[], string, number>(older, ['a', 'b', 'c']);
    for (const name of updated) reopenWith(group, name, code);
    group.elect();
    return group;
  };

  test('is the newest that a majority of the voters has, with any first proposer', () => {
    const group = begun(['c']);
    done(group, 'c', 'by the newer one');
    done(group, 'a', 'and by an older one');
    expect(group.member('a').state).toEqual(['by the newer one', 'and by an older one']);

    const other = begun(['b', 'c']);
    done(other, 'c', 'loud');
    expect(other.member('c').state).toEqual(['LOUD']);
    untilOutgrown(other, 'a');
  });

  test('is not set by a forged first command', () => {
    const group = begun([]);
    const leader = group.elect();
    const [forger = ''] = group.followers();
    const call = encodePayload({ kind: 'command', version: 65_535, body: Uint8Array.of(0xa1, 0x78) });
    const session = sessionId('forged', 1);
    const from = forger as NodeId;
    const to = leader as NodeId;
    group
      .member(leader)
      .receive({ kind: 'Propose', from, to, proposer: from, session, sequence: 1, known: 0, payloads: [call] });
    for (const name of ['a', 'b', 'c']) done(group, name, name);
    expect(group.member(leader).state).toHaveLength(3);
  });

  test('is not chosen until the leader is connected to a majority of the voters', () => {
    const group = begun([]);
    const leader = group.elect();
    const others = group.followers();
    for (const other of others) group.member(leader).peerDisconnected(other as NodeId);
    const proposal = group.propose(leader, 'early');
    group.clock.pass(300);
    expect([proposal.sequence, group.member(leader).appliedIndex]).toEqual([null, 1]);
    for (const other of others) group.member(leader).peerConnected(other as NodeId, older.version);
    group.clock.until(() => proposal.outcome !== null, 'the outcome');
    expect(proposal.outcome).toMatchObject({ kind: 'applied', result: 1 });
  });
});
