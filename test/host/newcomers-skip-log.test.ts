/** `snapshots.newcomersSkipLog`: what a newcomer receives among browsers, and what still works without the log. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { developmentMode } from '../../src/features/development/development-mode.ts';
import type { Group } from '../../src/group/group.ts';
import type { OpeningOptions } from '../../src/host/opening-options.ts';
import { decodeInvite } from '../../src/identity/invite.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { ReplicatedMachine } from '../../src/machine/replicated-machine.ts';
import { statelessMachine } from '../../src/machine/define/stateless-machine.ts';
import { Browsers } from '../features/access-control/browsers.ts';
import { list, signalingUrl, Tabs } from './tabs.ts';

type Counter = Group<number, number, number>;
type Options = Pick<OpeningOptions<unknown>, 'settings' | 'snapshots'>;

/** Returns a counter that adds `factor` times each command, and the number of times that its reducer has run. */
function counted(factor = 1, name = 'counter') {
  const runs = { count: 0 };
  const apply = (sum: number, n: number) => {
    runs.count++;
    return { state: sum + factor * n, result: sum };
  };
  return { runs, machine: defineMachine({ name, initial: 0, apply }) };
}

async function founded(commands: number, options: Options, { machine } = counted()) {
  const browsers = new Browsers();
  const founder: Counter = await browsers.opened((await browsers.browser(0)).create(machine, signalingUrl, options));
  for (let left = commands; left > 0; left -= 100) {
    await browsers.outcome(Promise.all(Array.from({ length: Math.min(left, 100) }, () => founder.propose(1))));
  }
  const join = async (newcomer = counted()) => {
    const host = await browsers.browser(1);
    const group: Counter = await browsers.outcome(host.join(newcomer.machine, founder.invite, options));
    await browsers.outcome(group.read());
    expect(group.state).toBe(commands);
    return { group, runs: newcomer.runs.count };
  };
  return { browsers, founder, join };
}

const firstOf = async (group: Counter): Promise<unknown> => (await group.commands({ from: 1 }).next()).value;

test('K16 a newcomer runs no earlier command, and the sender stores no snapshot and can still list them', async () => {
  const { browsers, founder, join } = await founded(20, { snapshots: { trailingEntries: 0 } });
  const { group, runs } = await join();
  expect(runs).toBe(0);
  await expect(firstOf(group)).rejects.toMatchObject({ code: 'COMPACTED' });
  expect(browsers.memberOf(0).components.raft).toMatchObject({ snapshot: null, startIndex: 0 });
  expect(await firstOf(founder)).toMatchObject({ result: 0 });
});

test.each<[string, Options]>([['newcomersSkipLog: false', { snapshots: { newcomersSkipLog: false } }]])(
  'K16 with %s, a newcomer runs every command',
  async (_, options) => {
    const { join } = await founded(20, options);
    const { group, runs } = await join();
    expect(runs).toBe(20);
    expect(await firstOf(group)).toMatchObject({ result: 0 });
  },
);

test('K16 with a state that is too large for memory, a newcomer runs every command, but lists none', async () => {
  const { join } = await founded(20, { settings: { maxImageBytes: 10 } });
  const { group, runs } = await join();
  expect(runs).toBe(20);
  await expect(firstOf(group)).rejects.toMatchObject({ code: 'COMPACTED' });
});

test('K16 a log-only member receives the log', async () => {
  const { browsers, founder } = await founded(20, {});
  await browsers.outcome((await browsers.browser(1)).join(statelessMachine, decodeInvite(founder.invite)));
  const { raft } = browsers.memberOf(1).components;
  await browsers.until(() => raft.commit > 20, 'the log to arrive');
  expect(raft.startIndex).toBe(0);
});

test('K16 a member that replaces its store after a recovery receives the log', async () => {
  const tabs = new Tabs();
  const { hosts, groups } = await tabs.gather(3);
  const [survivor = expect.fail(), { memberId: before } = expect.fail()] = groups;
  await tabs.outcome(survivor.propose('first'));
  await tabs.until(() => groups.every(({ state }) => state.length === 1), 'all to have the command');
  for (const host of hosts.slice(1)) host.close();
  await tabs.until(() => !survivor.status().quorum.reached, 'the quorum to be lost');
  await tabs.outcome(survivor.recover({ acceptDataLoss: true }));
  hosts[0]?.close();
  await tabs.outcome(tabs.open(0).join(list, survivor.invite));
  const host = tabs.open(1);
  const stale = await tabs.opened(host.join(list, survivor.invite));
  await tabs.until(() => stale.status().stopped?.code === 'RECOVERED', 'the member to learn of the recovery');
  host.close();
  const group = await tabs.opened(tabs.open(1).join(list, survivor.invite));
  await tabs.until(() => group.memberId !== before && group.status().phase === 'running', 'the member to follow');
  expect((await group.commands({ from: 1 }).next()).value).toMatchObject({ command: 'first' });
});

test('K16 newcomers who arrive together share one snapshot', async () => {
  const { browsers, founder } = await founded(20, {});
  const serialize = vi.spyOn(ReplicatedMachine.prototype, 'snapshot');
  onTestFinished(() => serialize.mockRestore());
  const hosts = await Promise.all([1, 2, 3].map((number) => browsers.browser(number)));
  const groups = await browsers.outcome(Promise.all(hosts.map((host) => host.join(counted().machine, founder.invite))));
  await browsers.until(() => groups.every(({ state }) => state === 20), 'all to have the state');
  expect(groups.map((group) => group.metrics().counters.snapshotsInstalled)).toEqual([1, 1, 1]);
  expect(serialize).toHaveBeenCalledOnce();
});

test('K16 hot reload replays every command in a page that started from the snapshot', async () => {
  vi.stubEnv('NODE_ENV', 'development');
  onTestFinished(() => void vi.unstubAllEnvs());
  const edition = (factor: number) => {
    const { runs, machine } = counted(factor, 'edited counter');
    return { runs, machine: developmentMode(machine) };
  };
  const first = edition(1);
  const { join } = await founded(100, {}, first);
  const { group } = await join(first);
  expect(group.metrics().counters.snapshotsInstalled).toBe(1);
  edition(2);
  expect(group.state).toBe(200);
});

const secret = 'hunter2';

type Edit = readonly ['add' | 'remove' | 'refuse', string];
type Notes = Group<readonly string[], Edit, string>;

/** Both its results and its rejections quote the text. */
const rules = {
  name: 'notes',
  initial: [] as readonly string[],
  apply: (state: readonly string[], [edit, text]: Edit) => {
    if (edit === 'refuse') throw new Error(`${text} is refused`);
    return { state: edit === 'add' ? [...state, text] : state.filter((one) => one !== text), result: text };
  },
};

const edits: readonly Edit[] = [
  ['add', 'milk'],
  ['add', secret],
  ['refuse', secret],
  ['remove', secret],
];

/** Collects the frames that the browser `number` receives, as text. */
function framesTo(browsers: Browsers, number: number): readonly string[] {
  const frames: string[] = [];
  browsers.onFrame = (_at, receiver, frame) => {
    if (receiver === number) frames.push(Buffer.from(frame).toString('latin1'));
  };
  return frames;
}

test.each<[string, { may?: 'editor'; options?: Options; isObserver?: boolean }]>([
  ['the default options', {}],
  ['roles', { may: 'editor' }],
  ['a compacted log', { options: { snapshots: { threshold: 2, trailingEntries: 0 } } }],
  ['a full group, as an observer', { options: { settings: { maxLearners: 1 } }, isObserver: true }],
])('K24 with %s, no frame to a newcomer has deleted text', async (_, { may, options = {}, isObserver = false }) => {
  const browsers = new Browsers();
  const machine = may ? defineMachine({ ...rules, may }) : defineMachine(rules);
  const given = { autopilot: false, ...options };
  const ann: Notes = await browsers.opened((await browsers.browser(0)).create(machine, signalingUrl, given));
  // The snapshot for this earlier newcomer has the text, and is still in memory.
  await browsers.outcome(ann.propose(['add', secret]));
  const bob: Notes = await browsers.outcome((await browsers.browser(1)).join(machine, ann.invite, given));
  await browsers.outcome(bob.read());
  await browsers.outcome(Promise.allSettled(edits.map((edit) => bob.propose(edit))));
  const frames = framesTo(browsers, 2);
  const guest: Notes = await browsers.outcome((await browsers.browser(2)).join(machine, ann.invite, given));
  await browsers.outcome(guest.propose(['add', 'tea']));
  expect(guest.state).toEqual(['milk', 'tea']);
  expect(ann.members.list.some(({ id }) => id === guest.memberId)).toBe(!isObserver);
  expect(frames.join()).toContain('milk');
  expect(frames.join()).not.toContain(secret);
  // Equal sizes make all members expire the same sessions.
  await browsers.until(() => ann.state.length === 2, 'the leader to apply the command');
  const usage = (number: number): number => browsers.memberOf(number).components.machine.sessionUsage.outcomeBytes;
  expect(usage(2)).toBe(usage(0));
  expect(guest.digest()).toEqual(ann.digest());
});

test('K24 a proposer that catches up from a newcomer gets no wrong result, and its commands run once', async () => {
  const browsers = new Browsers();
  const machine = defineMachine(rules);
  const open = async (number: number, invite: string): Promise<Notes> =>
    browsers.outcome((await browsers.browser(number)).join(machine, invite, { autopilot: false }));
  const ann: Notes = await browsers.opened(
    (await browsers.browser(0)).create(machine, signalingUrl, { autopilot: false }),
  );
  const bob = await open(1, ann.invite);
  await browsers.outcome(bob.propose(['add', 'first']));
  // Bob's commands reach the leader, but he hears nothing more from her.
  const member = browsers.memberOf(1);
  const receive = member.receive.bind(member);
  vi.spyOn(member, 'receive').mockImplementation((message) => {
    if (message.from !== ann.memberId) receive(message);
  });
  const sent = edits.slice(1, 3).map((edit) => bob.propose(edit, { timeoutMs: Infinity }));
  const outcomes = Promise.allSettled(sent);
  await browsers.until(() => ann.state.length === 2, 'the commands to be applied');
  const cy = await open(2, ann.invite);
  await browsers.until(() => cy.members.list.length === 3, 'Cy to be admitted');
  await browsers.outcome(ann.members.promote(cy.memberId, { timeoutMs: 60_000 }));
  await browsers.outcome(ann.members.transferLeadership(cy.memberId));
  expect(await browsers.outcome(outcomes)).toMatchObject([
    { reason: { code: 'SESSION_FORGOTTEN', outcome: 'unknown' } },
    { reason: { code: 'REJECTED', outcome: 'not-done' } },
  ]);
  expect(await browsers.outcome(bob.propose(['add', 'last']))).toBe('last');
  expect(bob.state).toEqual(['first', secret, 'last']);
});
