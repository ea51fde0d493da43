/** The outbox, the rejected recovery and the link record that members of 1.0.0-rc.2 have stored. See README.md. */
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Host } from '../../src/host/host.ts';
import { defineMachine, type MachineDefinition, Table } from '../../src/index.ts';
import { Tabs } from '../host/tabs.ts';
import { filesOf, madeBy } from './archives.ts';
import { asJson, bookingRules, recordedZone } from './bookings.ts';
import { openKeyValues } from './key-value-stores.ts';
import { signedNotesBy } from './server-groups.ts';

interface Made {
  readonly outbox: {
    readonly state: Readonly<Record<'bookings', readonly object[]>>;
    readonly waiting: readonly object[];
  };
  readonly rejected: Readonly<Record<'ann' | 'ben' | 'devices' | 'rivals' | 'unreceivedLinks', readonly unknown[]>>;
}

const { outbox, rejected } = madeBy('fbf8df9a') as Made;
const ann = 0;
const ben = 1;

async function restore<State, Command, Result>(
  folder: 'outbox' | 'rejected',
  machineOf: () => MachineDefinition<State, Command, Result>,
) {
  const tabs = new Tabs();
  for (const user of [ann, ben])
    tabs.databases[user] = await openKeyValues('fbf8df9a', 'members.br', `${folder}/${user}`);
  const invite = new TextDecoder().decode(filesOf('fbf8df9a', 'members.br')[`${folder}/invite`]);
  const hosts: Host[] = [];
  function open(user: number) {
    hosts[user]?.close();
    const host = (hosts[user] = tabs.open(user));
    return tabs.outcome(host.join(machineOf(), invite, { autopilot: false, outbox: true }));
  }
  const recordOf = async (user: number) => (await tabs.databases[user]?.groups())?.[0];
  return { tabs, open, recordOf };
}

test('the commands of an outbox are sent once, and run in the recorded time zone', async () => {
  vi.stubEnv('TZ', recordedZone);
  onTestFinished(() => void vi.unstubAllEnvs());
  const { tabs, open } = await restore('outbox', () => defineMachine(bookingRules(Table)));
  const sender = await open(ann);
  expect(asJson(sender.state)).toEqual(outbox.state);
  expect(sender.restored.map(({ command }) => command)).toEqual(outbox.waiting);
  const settled = Promise.allSettled(sender.restored.map((restored) => restored.settled));

  const other = await open(ben);
  expect(await tabs.outcome(settled)).toMatchObject([
    { value: null },
    { reason: { code: 'REJECTED' } },
    { value: null },
  ]);
  const sent = { note: 'Waiting Friday', day: 5, hour: 21, lot: expect.any(Number) as unknown };
  const expected = { ...outbox.state, bookings: [...outbox.state.bookings, sent], votes: { bytes: [0, 0, 1] } };
  for (const group of [other, await open(ann)]) {
    await tabs.outcome(group.barrier());
    expect([asJson(group.state), group.pending]).toEqual([expected, []]);
  }
});

test('a browser remembers that its recovery was rejected, and keeps a copy when it yields', async () => {
  const { tabs, open, recordOf } = await restore('rejected', () => signedNotesBy(defineMachine));
  expect((await recordOf(ben))?.rivals).toEqual(rejected.rivals);
  const apart = await open(ben);
  await tabs.pass(1000);
  expect([apart.state, apart.split]).toEqual([rejected.ben, { isSurvivor: false }]);
  await tabs.outcome(apart.yieldToSurvivor());

  await open(ann);
  const returned = await open(ben);
  await tabs.until(async () => (await returned.listCopies()).length > 0, 'the copy', 20);
  await tabs.outcome(returned.barrier());
  expect([returned.state, returned.me?.role]).toEqual([rejected.ann, 'editor']);
  expect(await tabs.outcome(returned.listCopies())).toMatchObject([{ commands: ['apart'] }]);
});

test('a personal link that its user has never received is still marked', async () => {
  const { tabs, open, recordOf } = await restore('rejected', () => signedNotesBy(defineMachine));
  const owner = await open(ann);
  await tabs.outcome(owner.barrier());
  expect([owner.state, owner.users.list.map(({ devices }) => devices)]).toEqual([rejected.ann, rejected.devices]);
  expect((await recordOf(ann))?.unreceivedLinks).toEqual(rejected.unreceivedLinks);
});
