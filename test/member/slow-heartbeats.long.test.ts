/** What a group costs its server, and that failures are still detected in time, when the server leads (E22). */
import { describe, expect, test, vi } from 'vitest';
import type { NodeId } from '../../src/core/types.ts';
import type { MachineDefinition } from '../../src/machine/machine.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { statelessMachine } from '../../src/machine/define/stateless-machine.ts';
import { defaultVoterPolicy } from '../../src/member/member-options.ts';
import type { MemberMessage } from '../../src/transport/messages.ts';
import { someOf } from '../cases.ts';
import { World } from './world.ts';

type Code = MachineDefinition<number, number, number>;
type Group = World<number, number, number>;

const adding = (factor: number): Code =>
  defineMachine({ name: 'sum', initial: 0, apply: (sum, n: number) => ({ state: sum + factor * n, result: sum }) });

const pages = ['a', 'b', 'c'];
const server = 'm' as NodeId;

/** Creates an idle group in which the server leads, the page `a` has the other vote, and `b` and `c` are learners. */
function hosted(delayMs = 5): Group {
  const group: Group = new World(adding(1), ['a', server], { autopilot: defaultVoterPolicy });
  group.networkDelay = () => delayMs;
  group.code.set(server, statelessMachine as unknown as Code);
  group.close(server);
  group.reopen(server);
  if (group.elect() !== server) group.member('a').transferLeadership(server);
  group.clock.until(() => group.leader === server, 'the server to lead');
  for (const name of ['b', 'c']) {
    group.join(name);
    group.member(server).admit(name as NodeId, 'learner');
  }
  write(group, 'a');
  group.clock.pass(15_000);
  expect(group.member(server).configuration).toMatchObject({ voters: ['a', server], learners: ['b', 'c'] });
  return group;
}

function write(group: Group, name: string, withinMs = 5000): void {
  const proposal = group.propose(name, 1);
  group.clock.until(() => proposal.outcome?.kind === 'applied', 'the command to commit', withinMs);
}

/** Returns the messages that are sent during `action`. */
function sentDuring(group: Group, action: () => void): MemberMessage[] {
  group.sent.length = 0;
  action();
  return [...group.sent];
}

const ofServer = ({ from, to }: MemberMessage): boolean => from === server || to === server;
const isElection = ({ kind }: MemberMessage): boolean => kind === 'RequestPreVote' || kind === 'RequestVote';

const heartbeatsTo = (group: Group, name: string, milliseconds: number): number =>
  sentDuring(group, () => group.clock.pass(milliseconds)).filter(({ kind, to }) => kind === 'Heartbeat' && to === name)
    .length;

function writeInTurn(group: Group, commands: number, intervalMs: number): void {
  for (let i = 0; i < commands; i++) {
    group.propose(pages[i % pages.length] ?? '', 1);
    group.clock.pass(intervalMs);
  }
}

/** Delays in milliseconds that end at different phases of the heartbeat interval. */
const phases = Array.from({ length: 9 }, (_, i) => 470 * i);

describe('E22 the cost of a group that a server leads', () => {
  test.each([
    { intervalMs: 100, delayMs: 5, frames: 11 },
    { intervalMs: 500, delayMs: 5, frames: 13 },
    { intervalMs: 500, delayMs: 100, frames: 13 },
    { intervalMs: 1000, delayMs: 40, frames: 16 },
  ])(
    'a command every $intervalMs ms takes $frames frames and one write (delay: $delayMs ms)',
    ({ intervalMs, delayMs, frames }) => {
      const group = hosted(delayMs);
      const writes = vi.spyOn(group.process(server).storage, 'write');
      const commands = 120;
      // A command right after a heartbeat costs a probe, so the commands drift through all phases of the heartbeats.
      const sent = sentDuring(group, () => writeInTurn(group, commands, intervalMs * (1 + 1 / commands)));
      expect(writes).toHaveBeenCalledTimes(commands);
      expect(sent.filter(ofServer).length).toBeLessThanOrEqual(frames * commands);
      expect(sent.filter(isElection)).toEqual([]);
      group.clock.pass(1000);
      for (const name of pages) expect(group.member(name).state).toBe(commands + 1);
    },
  );

  test('pages that lag, as those of an overloaded server do, add few frames and no writes', () => {
    const group = hosted();
    for (const name of pages) group.process(name).faults.delay = () => 700;
    const writes = vi.spyOn(group.process(server).storage, 'write');
    const sent = sentDuring(group, () => writeInTurn(group, 60, 500));
    expect(writes).toHaveBeenCalledTimes(60);
    expect(sent.filter(ofServer).length).toBeLessThanOrEqual(24 * 60);
  });

  test('an idle group exchanges one heartbeat per page in four seconds, and writes nothing', () => {
    const group = hosted();
    const writes = vi.spyOn(group.process(server).storage, 'write');
    const sent = sentDuring(group, () => group.clock.pass(60_000));
    expect(new Set(sent.map(({ kind }) => kind))).toEqual(new Set(['Heartbeat', 'HeartbeatResponse']));
    expect(sent).toHaveLength(2 * pages.length * 15);
    expect(writes).not.toHaveBeenCalled();
  });

  test('a page that has left or frozen does not keep the others busy', () => {
    const group = hosted();
    group.close('b');
    group.isolate('c');
    write(group, 'a');
    group.clock.pass(10_000);
    expect(heartbeatsTo(group, 'a', 20_000)).toBe(5);
  });

  test('reports and the stored commit index catch up after the last command', () => {
    const group = hosted();
    writeInTurn(group, 5, 500);
    group.clock.pass(9000);
    const { commit } = group.member(server).status();
    for (const name of [server, 'a']) {
      const reports = group
        .member(name)
        .status()
        .members.map(({ report }) => report);
      expect(reports).toMatchObject(reports.map(() => ({ applied: commit })));
    }
    for (const name of [server, ...pages]) expect(group.process(name).disk.state?.hardState.commit).toBe(commit);
    expect(group.member(server).savedCommit).toBe(commit);
  });

  test('D14 a server that closes right after a command has stored its commit index', () => {
    const group = hosted();
    write(group, 'b');
    const { commit } = group.member(server).status();
    expect(group.member(server).savedCommit).toBeLessThan(commit);
    group.close(server);
    group.clock.pass(100);
    expect(group.process(server).disk.state?.hardState.commit).toBe(commit);
  });

  test('W6 a server that crashes before it has stored its commit index commits the same entries alone', () => {
    const group = hosted();
    write(group, 'b');
    const { commit } = group.member(server).status();
    group.process(server).storage.close();
    group.process(server).member.retire();
    expect(group.process(server).disk.state?.hardState.commit).toBeLessThan(commit);
    for (const name of pages) group.close(name);
    group.reopen(server);
    group.clock.until(() => group.member(server).status().commit > commit, 'the server to commit');
  });
});

describe('E22 failures during slow heartbeats', () => {
  const hasNoLeader = (group: Group, name: string) => () => group.member(name).status().leader === null;

  test.each(someOf(phases))('pages detect a silent server within ten seconds (phase %i)', (phase) => {
    const group = hosted();
    group.clock.pass(phase);
    group.isolate(server);
    group.clock.pass(8500);
    for (const name of pages) expect(hasNoLeader(group, name)()).toBe(true);
  });

  test.each(['write', 'read'])('a page detects a silent server within an election timeout of a %s', (operation) => {
    for (const phase of phases) {
      const group = hosted();
      group.clock.pass(phase);
      group.loses = ofServer;
      if (operation === 'write') group.propose('b', 1);
      else group.member('b').read(() => undefined);
      group.clock.until(hasNoLeader(group, 'b'), 'the page to miss the server', 2200);
    }
  });

  test.each(someOf(phases))('W1 a frozen voter delays a command by little more than a second (phase %i)', (phase) => {
    const group = hosted();
    group.clock.pass(phase);
    group.loses = ({ from, to }) => from === 'a' || to === 'a';
    write(group, 'b', 1600);
  });

  test('W1 the server does not commit alone while the other voter is merely slower than a learner', () => {
    const group = hosted();
    group.process('a').faults.delay = () => 800;
    for (const phase of phases) {
      group.clock.pass(8000 + phase);
      write(group, 'b');
      expect(group.member('a').status().durable).toBe(group.member(server).status().commit);
    }
  });

  test('V5 a frozen voter of an idle group is replaced', () => {
    const group = hosted();
    group.isolate('a');
    group.clock.until(() => !group.member(server).configuration.voters.includes('a' as NodeId), 'the demotion', 10_000);
  });

  test('a lost heartbeat starts no election', () => {
    const group = hosted();
    let losses = 2;
    group.loses = ({ kind, to }) => kind === 'Heartbeat' && to === 'a' && losses-- > 0;
    expect(sentDuring(group, () => group.clock.pass(30_000)).filter(isElection)).toEqual([]);
    expect(losses).toBeLessThan(0);
  });

  test('a page that reconnects or joins has its leader at all times', () => {
    for (const phase of phases) {
      const group = hosted();
      group.close('b');
      group.clock.pass(5000 + phase);
      group.reopen('b');
      group.clock.pass(3000);
      group.join('d');
      group.member(server).admit('d' as NodeId, 'learner');
      group.clock.pass(200);
      for (let i = 0; i < 100; i++) {
        for (const name of ['b', 'd']) expect(group.member(name).status().leader).toBe(server);
        group.clock.pass(100);
      }
    }
  });

  test('a page that takes over from the server sends heartbeats at the normal rate', () => {
    const group = hosted();
    group.member(server).transferLeadership('a' as NodeId);
    group.clock.until(() => group.leader === 'a', 'the page to lead');
    group.clock.pass(200);
    expect(heartbeatsTo(group, 'b', 1000)).toBe(5);
    group.isolate('a');
    group.clock.until(hasNoLeader(group, 'b'), 'the page to miss its leader', 2200);
  });

  test.each([0, 500])('C7 a page with different code is detected (pause between commands: %i ms)', (pauseMs) => {
    const group = hosted();
    group.close('c');
    group.code.set(
      'c',
      defineMachine({
        name: 'sum',
        initial: 0,
        apply: (sum, n: number) => ({ state: sum + Math.min(n, 1), result: sum }),
      }),
    );
    group.reopen('c');
    group.clock.pass(10_000);
    write(group, 'a');
    group.clock.pass(500);
    group.propose('a', 2);
    for (let i = 0; i < 12; i++) {
      if (pauseMs > 0) group.propose('a', 1);
      group.clock.pass(500);
    }
    expect(pages.map((name) => group.member(name).halted?.code)).toEqual([undefined, undefined, 'DIVERGED']);
  });
});
