/** A member whose stored state differs from the group's continues, also when a log-only member leads. */
import { describe, expect, test } from 'vitest';
import type { NodeId } from '../../../src/core/types.ts';
import type { MachineDefinition } from '../../../src/machine/machine.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { statelessMachine } from '../../../src/machine/define/stateless-machine.ts';
import type { MemberMessage } from '../../../src/transport/messages.ts';
import { World } from '../world.ts';

type Code = MachineDefinition<number, number, number>;
type Group = World<number, number, number>;

const build = (factor: number): Code =>
  defineMachine({ name: 'sum', initial: 0, apply: (sum, add: number) => ({ state: sum + factor * add, result: 0 }) });

function reload(group: Group, name: string, code: Code): void {
  group.close(name);
  group.code.set(name, code);
  group.reopen(name);
}

function write(group: Group, name: string, add: number): void {
  const proposal = group.propose(name, add);
  group.clock.until(() => proposal.outcome !== null, 'the outcome');
  expect(proposal.outcome).toMatchObject({ kind: 'applied' });
}

const problemOf = (group: Group, name: string): string | null => group.member(name).halted?.message ?? null;

/** Creates a group with a log-only leader and the state 3. */
function behindServer(): Group {
  const group: Group = new World(build(1), ['a', 'b', 'server']);
  reload(group, 'server', statelessMachine as unknown as Code);
  group.member(group.elect()).transferLeadership('server' as NodeId);
  group.clock.until(() => group.leader === 'server', 'the server to lead');
  write(group, 'a', 3);
  group.clock.pass(1000);
  return group;
}

function diverge(group: Group): void {
  reload(group, 'b', build(2));
  group.clock.until(() => problemOf(group, 'b') !== null, 'the difference to be noticed');
}

function expectRepaired(group: Group, state: number): void {
  group.clock.until(() => problemOf(group, 'b') === null, 'the repair');
  expect(group.member('b').state).toBe(state);
  write(group, 'b', 0);
  group.clock.pass(20_000);
  expect([problemOf(group, 'b'), group.member('b').state]).toEqual([null, state]);
}

describe('C7 under a log-only leader, a diverged member', () => {
  test('gets the state of the group although the leader has no snapshot', () => {
    const group = behindServer();
    diverge(group);
    expectRepaired(group, 3);
    expect(problemOf(group, 'a')).toBeNull();
  });

  test('is not repaired from a snapshot that predates the divergence', () => {
    const group = behindServer();
    group.member('server').takeSnapshot();
    group.clock.until(() => Boolean(group.process('server').disk.state?.snapshot), 'a snapshot on the server');
    write(group, 'a', 4);
    group.clock.pass(1000);
    diverge(group);
    expectRepaired(group, 7);
  });

  test('diverges again if it reapplies entries whose digest it has received before the snapshot', () => {
    const group = behindServer();
    const delayed: MemberMessage[] = [];
    group.loses = (message) => message.kind === 'SnapshotCopy' && message.to === 'b' && delayed.push(message) > 0;
    diverge(group);
    group.clock.until(() => delayed.length > 0, 'a snapshot');
    write(group, 'a', 4);
    group.sent.length = 0;
    group.clock.until(() => group.sent.some(({ kind, to }) => kind === 'GroupDigest' && to === 'b'), 'the digest');
    group.clock.pass(100);
    group.loses = () => false;
    for (const message of delayed) group.member('b').receive(message);
    group.clock.pass(5000);
    expect(problemOf(group, 'b')).toContain('different code');
  });

  test('replaces a snapshot of its own that was taken at the last index', () => {
    const group = behindServer();
    group.loses = ({ kind }) => kind === 'GroupDigest';
    reload(group, 'b', build(2));
    group.clock.until(() => group.member('b').state === 6, 'the state of its code');
    group.member('b').takeSnapshot();
    group.clock.pass(500);
    group.loses = () => false;
    diverge(group);
    expectRepaired(group, 3);
  });

  test('continues with its own state when no member with the group’s state is online', () => {
    const group = behindServer();
    group.close('a');
    diverge(group);
    expectRepaired(group, 6);
    group.reopen('a');
    group.clock.until(() => group.member('a').state === 6 && problemOf(group, 'a') === null, 'a to follow');
  });

  test('reports that no snapshot has been supplied, and is repaired once a snapshot arrives', () => {
    const group = behindServer();
    group.loses = ({ kind }) => kind === 'CopySnapshot';
    diverge(group);
    group.clock.pass(60_000);
    expect([problemOf(group, 'a'), problemOf(group, 'b')]).toEqual([null, expect.stringContaining('has supplied')]);
    group.loses = () => false;
    expectRepaired(group, 3);
  });
});

test('C7 a diverged member continues with its own state when it is left as the only voter', () => {
  const group: Group = new World(build(1), ['a', 'b']);
  group.member(group.elect()).transferLeadership('a' as NodeId);
  group.clock.until(() => group.leader === 'a', 'a to lead');
  write(group, 'a', 3);
  group.loses = ({ kind }) => kind === 'CopySnapshot';
  diverge(group);
  group.close('a');
  expectRepaired(group, 6);
});
