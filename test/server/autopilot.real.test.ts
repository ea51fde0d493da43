/** Every `autopilot` value leaves a group available without its creator, on a server and with `flotilla member`. */
import { describe, expect, test } from 'vitest';
import { AlwaysOn } from '../../src/cli/always-on.ts';
import type { AutopilotOption } from '../../src/host/opening-options.ts';
import { signalingOf } from '../../src/identity/invite.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { statelessMachine } from '../../src/machine/define/stateless-machine.ts';
import { until, visitor } from '../cli/server-process.ts';
import { list, type List, signalingUrl, Tabs } from '../host/tabs.ts';
import { mount } from './mounted.ts';

const hourMs = 3_600_000;
const values: AutopilotOption[] = [
  true,
  false,
  ...[1, 3, 5, 7, 9].map((voters) => ({ voters })),
  { votersOfTwo: 1 },
  { voters: 1, votersOfTwo: 1 },
  { stableMs: 0, vanishedMs: 0, hiddenMs: 0 },
  { stableMs: hourMs, vanishedMs: hourMs, hiddenMs: hourMs },
];
const cases = values.flatMap((autopilot) => [true, false].map((keepVote) => [autopilot, keepVote] as const));

describe.each(cases)('autopilot %j, keepVote %s', (autopilot, keepVote) => {
  test('V8 a server accepts the writes of later visitors, also after a restart', async () => {
    const mounted = await mount({ keepVote });
    const address = signalingOf(mounted.flotilla.address('board'));
    const created = await (await visitor()).create(list, address, { autopilot });
    await created.propose('first');
    await until(created, ({ server }) => server?.isHosted === true);
    created.close();
    const visit = async (): Promise<number> => {
      const group = await (await visitor()).join(list, created.invite, { autopilot });
      return group.propose('next').finally(() => group.close());
    };
    expect(await visit()).toBe(2);
    await mounted.restart();
    expect(await visit()).toBe(3);
  });

  test('V8 an always-on member accepts writes after restarts with and without open pages', async () => {
    const tabs = new Tabs();
    const created = await tabs.opened(tabs.open(0).create(list, signalingUrl, { autopilot }));
    const { invite } = created;
    const start = () => tabs.opened(AlwaysOn.start(tabs.open(9), [invite], () => undefined, undefined, keepVote));
    const visit = (tab: number): Promise<List> => tabs.opened(tabs.open(tab).join(list, invite, { autopilot }));
    let member = await start();
    const leads = (): boolean => member.groups[0]?.status().member.role === 'leader';
    await tabs.until(leads, 'the member to lead', 25);
    const second = await visit(1);
    expect(await tabs.outcome(second.propose('a'))).toBe(1);
    await tabs.outcome(member.close());
    await tabs.pass(1000);
    member = await start();
    await tabs.until(leads, 'the member to lead again', 25);
    expect(tabs.clock.now()).toBeLessThan(60_000);
    expect(await tabs.outcome(created.propose('b'))).toBe(2);
    created.close();
    second.close();
    await tabs.pass(100);
    await tabs.outcome(member.close());
    member = await start();
    expect(await tabs.outcome((await visit(2)).propose('c'))).toBe(3);
    await tabs.outcome(member.close());
  });
});

test.each([false, { voters: 1 }])('V8 a page without a vote upgrades the group: %j', async (autopilot) => {
  const tabs = new Tabs();
  const created = await tabs.opened(tabs.open(0).create(list, signalingUrl, { autopilot }));
  await tabs.outcome(created.propose('old'));
  const member = await tabs.opened(AlwaysOn.start(tabs.open(9), [created.invite], () => undefined));
  await tabs.pass(3000);
  created.close();
  const newer = defineMachine({
    name: 'list',
    version: 2,
    previous: list,
    migrate: (state: string[]) => state.length,
    initial: 0,
    apply: (count: number, added: number) => ({ state: count + added, result: count + added }),
  });
  const group = await tabs.opened(tabs.open(1).join(newer, created.invite, { autopilot }));
  await tabs.pass(3000);
  await tabs.outcome(group.upgrade());
  expect(await tabs.outcome(group.propose(2))).toBe(3);
  await tabs.outcome(member.close());
});

test('V8 without the autopilot, the leader does not revert the demotion of an always-on member', async () => {
  const tabs = new Tabs();
  const created = await tabs.opened(tabs.open(0).create(list, signalingUrl, { autopilot: false }));
  const { memberId } = await tabs.opened(tabs.open(1).join(statelessMachine, created.invite));
  const kind = () => created.members.list.find(({ id }) => id === memberId)?.kind;
  await tabs.until(() => kind() === 'voter', 'the promotion');
  await tabs.outcome(created.members.demote(memberId));
  await tabs.pass(5000);
  expect(kind()).toBe('learner');
});
