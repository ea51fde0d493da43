/** Log-only members, which run no machine, in a group with members that do. */
import { expect, test, vi } from 'vitest';
import { emptyState } from '../../src/core/initial-state.ts';
import { Raft } from '../../src/core/raft.ts';
import { seededRandom } from '../../src/core/random.ts';
import type { NodeId } from '../../src/core/types.ts';
import { anyVersion } from '../../src/machine/log/log-command.ts';
import { statelessMachine } from '../../src/machine/define/stateless-machine.ts';
import type { MachineDefinition } from '../../src/machine/machine.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { defaultVoterPolicy, type MemberOptions, type VoterPolicy } from '../../src/member/member-options.ts';
import { visiblePage, PeerReports } from '../../src/member/peer-reports.ts';
import { VirtualClock } from '../../toolkit/world/virtual-clock.ts';
import { World } from './world.ts';

interface Command {
  add: string;
}
type Group = World<string[], Command, number>;

const list = defineMachine({
  name: 'list',
  initial: [] as string[],
  apply: (state, { add }: Command) => ({ state: [...state, add], result: state.length + 1 }),
});

const everyTen = { snapshots: { entries: 10, bytes: 1e9 }, raft: { electionTicks: 20, trailingEntries: 3 } };

/** Creates a group in which the members in `codeless` are log-only. */
function groupOf(names: readonly string[], codeless: readonly string[], options: Partial<MemberOptions> = {}): Group {
  const group: Group = new World(list, names, options);
  for (const name of codeless) {
    group.code.set(name, statelessMachine as unknown as MachineDefinition<string[], Command, number>);
    group.close(name);
    group.reopen(name);
  }
  group.elect();
  return group;
}

function lead(group: Group, name: string): void {
  const leader = group.elect();
  if (leader !== name) group.member(leader).transferLeadership(name as NodeId);
  group.clock.until(() => group.leader === name, `${name} to lead`);
  group.elect();
}

function proposeAll(group: Group, name: string, count: number, tag = ''): void {
  const proposals = Array.from({ length: count }, (_, i) => group.propose(name, { add: `${tag}${i}` }));
  group.clock.until(() => proposals.every(({ outcome }) => outcome?.kind === 'applied'), 'the outcomes');
}

const startOf = (group: Group, name: string): number => group.process(name).disk.state?.start.index ?? 0;

test('a log-only member can be the leader, and each command is applied once and returns its result', () => {
  const group = groupOf(['a', 'b', 'm'], ['m']);
  lead(group, 'm');
  const proposals = ['x', 'y', 'z'].map((add) => group.propose('a', { add }));
  group.clock.until(() => proposals.every(({ outcome }) => outcome !== null), 'the outcomes');
  expect(proposals.map(({ outcome }) => outcome)).toMatchObject([{ result: 1 }, { result: 2 }, { result: 3 }]);
  group.clock.until(() => group.member('b').state.length === 3, 'the state of the other');
  expect(group.leader).toBe('m');
});

test.each(['a', 'm'])(
  'K8 a log-only member compacts its log with snapshots copied from other members (leader: %s)',
  (leader) => {
    const group = groupOf(['a', 'b', 'm'], ['m'], everyTen);
    lead(group, leader);
    proposeAll(group, 'a', 60, 'x'.repeat(10_000));
    group.clock.until(() => startOf(group, 'm') > 30, 'a shorter log');
    const { snapshot } = group.process('m').disk.state ?? {};
    // The snapshot needs more than one chunk.
    expect(snapshot?.bytes).toBeGreaterThan(200_000);
  },
);

test('K8 a log-only member asks another member to take a snapshot when none exists', () => {
  const group = groupOf(['a', 'm'], ['m'], { ...everyTen, snapshots: { entries: 1e9, bytes: 1e9 } });
  proposeAll(group, 'a', 30);
  expect(group.process('a').disk.state?.snapshot ?? null).toBeNull();
  group.member('m').takeSnapshot();
  group.clock.until(() => (group.process('a').disk.state?.snapshot ?? null) !== null, 'a snapshot of the other');
  group.clock.pass(5000);
  group.member('m').takeSnapshot();
  group.clock.until(() => startOf(group, 'm') > 20, 'a shorter log');
});

test('K1 a lagging member catches up from the copied snapshot of a restarted log-only leader', () => {
  const group = groupOf(['a', 'b', 'm'], ['m'], everyTen);
  group.isolate('b');
  group.clock.until(() => group.leader !== 'b', 'another leader');
  proposeAll(group, 'a', 100);
  group.clock.until(() => startOf(group, 'm') > 50, 'a shorter log');
  group.close('m');
  group.reopen('m');
  group.heal();
  lead(group, 'm');
  group.clock.until(() => group.member('b').state.length === 100, 'the state of the one that was away');
  expect(group.member('b').state).toEqual(group.member('a').state);
  proposeAll(group, 'b', 5);
});

test('a majority of log-only members does not raise the machine version of a new group', () => {
  const group = groupOf(['a', 'm', 'n'], ['m', 'n']);
  proposeAll(group, 'a', 1);
  expect(group.member('a').status().halted).toBeNull();
  expect(group.member('a').state).toEqual(['0']);
});

test('V7 with a log-only leader, a returning page can commit after all pages became unreachable at once', () => {
  const pages = ['a', 'b', 'c', 'd'];
  const group = groupOf([...pages, 'm'], ['m'], { autopilot: defaultVoterPolicy });
  const votes = (name: string): boolean =>
    group
      .member('m')
      .status()
      .members.some(({ id, kind }) => id === name && kind === 'voter');
  lead(group, 'm');
  group.clock.pass(10_000);
  proposeAll(group, 'a', 1);
  const visitor = pages.find((name) => !votes(name)) ?? '';
  for (const name of pages) group.isolate(name);
  group.clock.pass(10_000);
  for (const name of pages) if (name !== visitor) group.close(name);
  group.heal();
  proposeAll(group, visitor, 5);
});

const server = 'm' as NodeId;
const page = 'a' as NodeId;

/** Creates the peer report table of one member of a group with one server and one page. */
function peersOf(
  id: NodeId,
  machineVersion: number,
  voterPolicy: VoterPolicy | null,
  raft: Raft = new Raft({ id: server, persistent: emptyState([server, page]), random: seededRandom(1) }),
): PeerReports {
  return new PeerReports({
    id,
    raft,
    machine: { version: 1 },
    machineVersion,
    pacesReports: true,
    clock: new VirtualClock(),
    votersToSpare: () => null,
    page: () => visiblePage,
    storage: { durability: 'strict' },
    voterPolicy,
  });
}

test('W6 a server ignores the version of the other voter only if that is offline and the server may lead alone', () => {
  const self = 'host.server' as NodeId;
  const raft = new Raft({ id: self, persistent: emptyState([self, page]), random: seededRandom(1) });
  const electsItself = vi.spyOn(raft, 'electsItself', 'get').mockReturnValue(false);
  const ofServer = peersOf(self, anyVersion, null, raft);
  ofServer.connected('host.backend' as NodeId, 2);
  expect(ofServer.versionLimit.majorityVersion).toBe(0);
  electsItself.mockReturnValue(true);
  expect(ofServer.versionLimit.majorityVersion).toBe(2);
  expect(peersOf(self, 2, null, raft).versionLimit.majorityVersion).toBe(0);
  ofServer.connected(page, 1);
  expect(ofServer.versionLimit.majorityVersion).toBe(1);
});

test.each([
  ['the default', defaultVoterPolicy],
  ['one of two votes', { ...defaultVoterPolicy, votersOfTwo: 1 as const }],
  ['the application decides', null],
])('a log-only member adopts the voter policy that a page reports: %s', (_, voterPolicy) => {
  const ofServer = peersOf(server, anyVersion, defaultVoterPolicy);
  expect(ofServer.voterPolicy).toBeNull();
  ofServer.connected(page, 1);
  expect(ofServer.voterPolicy).toBeNull();
  const report = peersOf(page, 1, voterPolicy).ownReport;
  ofServer.receive({ kind: 'Report', from: page, to: server, wallTime: 0, ...report });
  expect(ofServer.voterPolicy).toEqual(voterPolicy);
  ofServer.disconnected(page, true);
  expect(ofServer.voterPolicy).toEqual(voterPolicy);
});

test('a log-only leader keeps the normal heartbeat rate when two pages are voters', () => {
  const group = groupOf(['a', 'b', 'm'], ['m']);
  lead(group, 'm');
  group.clock.pass(10_000);
  group.sent.length = 0;
  group.clock.pass(1000);
  expect(group.sent.filter(({ kind, to }) => kind === 'Heartbeat' && to === 'a')).toHaveLength(5);
});
