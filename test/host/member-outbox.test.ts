/** The outbox of a process survives the replacement of the member whose store holds it. */
import { expect, test } from 'vitest';
import { storeOf } from '../../src/storage/database.ts';
import { list, type List, signalingUrl, Tabs } from './tabs.ts';

/** Creates a group whose only voter is offline, and a process with one command in its outbox. */
async function withPendingCommand() {
  const tabs = new Tabs();
  const first = tabs.open(0);
  const { id, invite } = await tabs.opened(first.create(list, signalingUrl, { autopilot: false }));
  let host = tabs.open(1);
  const group = await tabs.opened(host.join(list, invite, { outbox: true }));
  await tabs.outcome(group.propose('a'));
  first.close();
  await tabs.pass(500);
  const database = tabs.databases[1] ?? expect.fail();
  const stored = async () => database.waiting(id, storeOf((await database.group(id)) ?? expect.fail()));
  const untilStored = (count: number) => tabs.until(async () => (await stored()) === count, `${count} stored commands`);
  const queue = (writer: List, command: string): void => void writer.propose(command).catch(() => undefined);
  queue(group, 'b');
  await untilStored(1);
  const abandon = (): void => {
    const { replicas } = host.internals().groups.get(id) ?? expect.fail();
    replicas.networked.member.retire();
    replicas.abandonStore(replicas.networked);
  };
  const restart = (outbox: boolean): Promise<List> => {
    host.close();
    host = tabs.open(1);
    return tabs.opened(host.join(list, invite, { outbox }));
  };
  const comeBack = () => tabs.opened(tabs.open(0).join(list, invite, { autopilot: false }));
  return { tabs, group, queue, untilStored, abandon, restart, comeBack };
}

test.each(['no restart', 'a restart', 'a restart without the option'])(
  'commands from before and after a store is abandoned are applied once, with %s',
  async (variant) => {
    const { tabs, group, queue, untilStored, abandon, restart, comeBack } = await withPendingCommand();
    abandon();
    queue(group, 'c');
    await untilStored(2);
    const writer = variant === 'no restart' ? group : await restart(variant === 'a restart');
    await comeBack();
    await tabs.outcome(writer.propose('d'));
    expect(writer.state).toEqual(['a', 'b', 'c', 'd']);
    await untilStored(0);
  },
);

test('commands that are proposed throughout the replacement of a store are applied once and in order', async () => {
  const { tabs, group, queue, untilStored, abandon, comeBack } = await withPendingCommand();
  await comeBack();
  const { memberId } = group;
  const expected = ['a', 'b'];
  for (let i = 0; i < 100; i++) {
    queue(group, `${i}`);
    expected.push(`${i}`);
    if (i === 3) abandon();
    await tabs.pass(5);
  }
  await tabs.outcome(group.propose('last'));
  expect(group.memberId).not.toBe(memberId);
  expect(group.state).toEqual([...expected, 'last']);
  await untilStored(0);
});
