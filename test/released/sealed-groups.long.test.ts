/** The stores of 1.0.0-rc.3 replay to the states that it has shown, and continue. README.md describes the groups. */
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import type { Group } from '../../src/group/group.ts';
import { defineMachine, Table } from '../../src/index.ts';
import { Tabs } from '../host/tabs.ts';
import { madeBy } from './archives.ts';
import { openKeyValues } from './key-value-stores.ts';
import { machines, measured, membersZone, type Rules, sealedRegion } from './measurements.ts';

type Lines = Group<readonly string[], string, string>;

interface Made {
  readonly invite: string;
  /** The state of each member. */
  readonly states: readonly (readonly string[])[];
  readonly roles?: readonly string[];
  readonly yielder?: number;
}

const { sealed } = madeBy('b11e9923') as { readonly sealed: Readonly<Record<string, Made>> };

const componentsOf = (group: Lines) => group.control.replica().member.components;

beforeEach(() => {
  vi.stubEnv('TZ', membersZone);
  onTestFinished(() => void vi.unstubAllEnvs());
});

async function restore(folder: string, rules: Rules = 'plain') {
  const made = sealed[folder] ?? expect.fail();
  const tabs = new Tabs();
  for (const number of made.states.keys())
    tabs.databases[number] = await openKeyValues('b11e9923', 'sealed.br', `${folder}/${number}`);

  /** Opens a member's store, and checks the state that it has by itself. */
  async function openAlone(number: number, check?: (group: Lines) => void): Promise<void> {
    const host = tabs.open(number);
    const group = await open(number, host);
    await tabs.pass(3000);
    expect([group.state, group.status().member.halted]).toEqual([made.states[number], null]);
    check?.(group);
    host.close();
  }
  const open = (number: number, host = tabs.open(number)): Promise<Lines> =>
    tabs.outcome(host.join(machines[rules]({ defineMachine, Table }), made.invite, { autopilot: false }));
  return { made, tabs, open, openAlone };
}

const folders = (Object.keys(machines) as Rules[]).flatMap((rules) =>
  ['log', 'snapshot'].map((form) => [rules, form] as const),
);

test.each(folders)('the sealed group "%s" replays from its %s, and continues', async (rules, form) => {
  const { made, tabs, open, openAlone } = await restore(`${rules}/${form}`, rules);
  for (const number of made.states.keys())
    await openAlone(number, (group) => {
      expect(componentsOf(group).raft.snapshot !== null).toBe(form === 'snapshot');
      expect([group.region, group.me?.role]).toEqual([sealedRegion, made.roles?.[number]]);
    });

  const [one, other] = [await open(0), await open(1)];
  await tabs.outcome(other.propose('today'));
  await tabs.outcome(one.barrier());
  for (const group of [one, other]) expect(group.state).toEqual([...(made.states[0] ?? []), 'today']);
});

test('a group with a lockout replays unsealed, and is then sealed', async () => {
  const { made, tabs, open, openAlone } = await restore('fenced');
  await openAlone(0, (group) => expect(componentsOf(group).machine.sealing.state.kind).toBe('lockout'));
  await openAlone(1);
  const [one, other] = [await open(0), await open(1)];
  await tabs.until(() => one.region !== null && other.region !== null, 'the seal');
  for (const group of [one, other]) expect(group.state).toEqual(made.states[0]);
});

test("a newcomer's snapshot has the state, and none of the earlier results", async () => {
  const { made, tabs, open, openAlone } = await restore('newcomer');
  await openAlone(1, (group) => expect(componentsOf(group).raft.startIndex).toBeGreaterThan(measured.length));
  const [founder, newcomer] = [await open(0), await open(1)];
  await tabs.outcome(newcomer.propose('today'));
  await tabs.outcome(founder.barrier());
  for (const group of [founder, newcomer]) expect(group.state).toEqual([...(made.states[0] ?? []), 'today']);
  expect([founder.status().member.halted, newcomer.status().member.halted]).toEqual([null, null]);
});

test('an outbox with the commands of `propose` and `submit` is sent once, and in order', async () => {
  const { tabs, open } = await restore('outbox');
  const waiting = ['proposed 1', 'submitted 2', 'proposed 3', 'submitted 4'];
  const writer = await open(1);
  expect(writer.restored.map(({ command }) => command)).toEqual(waiting);
  const settled = Promise.all(writer.restored.map((restored) => restored.settled));
  const leader = await open(0);
  expect(await tabs.outcome(settled)).toEqual(waiting);
  await tabs.outcome(leader.barrier());
  expect(leader.state).toEqual(['first', 'second', ...waiting]);
});

test('a pending yield completes when the survivor returns, and reports the command that it gives up', async () => {
  const { made, tabs, open } = await restore('yield', 'roles');
  const { yielder = expect.fail() } = made;
  const yielding = await open(yielder);
  expect([yielding.yieldState, yielding.state]).toEqual(['waiting', made.states[yielder]]);
  const survivor = await open(1 - yielder);
  await tabs.pass(15_000);
  expect(yielding.yieldState).toBeNull();
  await tabs.outcome(yielding.propose('together'));
  await tabs.outcome(survivor.barrier());
  for (const group of [yielding, survivor]) expect(group.state).toEqual(['shared', `side ${1 - yielder}`, 'together']);
  expect(await tabs.outcome(yielding.listCopies())).toMatchObject([{ commands: [`side ${yielder}`] }]);
});
