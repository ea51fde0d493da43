/** Scheduled commands on real servers, and beside the pages and servers of the previous release. */
import { expect, onTestFinished, test } from 'vitest';
import { signalingOf } from '../../src/identity/invite.ts';
import { haltingPayload, switchSession } from '../../src/machine/log/disguises.ts';
import { encodeUpgrade } from '../../src/machine/log/log-command.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { ReplicatedMachine } from '../../src/machine/replicated-machine.ts';
import { freshDirectory, ServerProcess, visitor } from '../cli/server-process.ts';
import { callEntry } from '../machine/log.ts';
import { guardedTimers, timers, withDue, withoutDue } from '../machine/timers.ts';
import { mount, polling } from '../server/mounted.ts';
import { released, releasedCli } from './released-code.ts';
import { lenient } from './lenient.ts';

const guarded = { ...withoutDue, may: 'editor' };

const sharedTimers = lenient(defineMachine(withDue));
const sharedGuardedTimers = lenient(
  defineMachine({ ...withDue, may: (_state, _command, { role }) => role !== 'server' }),
);

test.each([
  ['without', sharedTimers, released.defineMachine(withoutDue)],
  ['with', sharedGuardedTimers, released.defineMachine(guarded)],
])(
  'C12 a released page without `due` halts before the first due command, %s access control',
  async (_, machine, earlier) => {
    const { flotilla } = await mount();
    const database = await released.LevelDatabase.open(freshDirectory());
    const before = lenient(machine === sharedTimers ? defineMachine(withoutDue) : defineMachine(guarded));
    const backend = await flotilla.open({ name: 'lot', machine: before });
    const { invite } = backend;
    const old = await released.joinGroup({ machine: earlier, invite, database });
    onTestFinished(() => {
      old.close();
      return database.close();
    });
    await old.propose({ id: 'x', inMs: 0 });
    const page = await (await visitor()).join(machine, invite);
    if (machine === sharedGuardedTimers) {
      await expect.poll(() => page.status().cause, polling).toEqual({ kind: 'due-waiting', reason: 'needs-owner' });
      if (page.me !== null) await backend.users.setRole(page.me.id, 'owner');
    }
    await expect.poll(() => page.state.log, polling).toEqual(['x rang']);
    await expect.poll(() => old.status().member.halted?.code, polling).toBe('UPGRADE_REQUIRED');
    expect(old.state.log).toEqual([]);
  },
);

test('C12 the switch has the same snapshot as in the previous release', () => {
  const current = new ReplicatedMachine(timers);
  const old = new released.ReplicatedMachine(released.defineMachine(withDue));
  for (const machine of [current, old]) {
    machine.apply(callEntry(encodeUpgrade(timers), { index: 1 }));
    machine.apply(callEntry(haltingPayload, { index: 2, sequence: 1, session: switchSession('a', 1, 0) }));
  }
  expect(current.running.isDueEnabled).toBe(true);
  expect(current.snapshot()).toEqual(old.snapshot());
});

test('C12 an owner sends the switch before its upgrade, and a feed has the due command', async () => {
  const { flotilla } = await mount();
  const previous = defineMachine(guarded);
  const machine = defineMachine({ ...withDue, may: 'editor', version: 2, previous });
  (await flotilla.open({ name: 'lot', machine: previous })).close();
  const backend = await flotilla.open({ name: 'lot', machine });
  const page = await (await visitor()).join(machine, backend.invite);
  const upgraded = new Promise((resolve) => {
    const { machine: replicated } = page.control.replica().member.components;
    page.on('status', () => replicated.version === 2 && resolve(replicated.running.isDueEnabled));
  });
  await backend.upgrade();
  backend.close();
  expect(await upgraded).toBe(true);
  const feed = flotilla.changes({ name: 'lot', machine, feed: 'mail', after: null });
  await page.propose({ id: 'x', inMs: 100 });
  expect((await feed.next()).value).not.toHaveProperty('isDue');
  expect((await feed.next()).value).toMatchObject({ isDue: true, command: { id: 'x' }, version: 2 });
  await feed.return?.();
});

test("C13 a deadline that passed while a page's group was unloaded precedes the next writer's command", async () => {
  const server = await mount({ keepVote: true });
  const first = await (await visitor()).create(guardedTimers, signalingOf(server.flotilla.address('lot')));
  await expect.poll(() => first.status().server?.isHosted, polling).toBe(true);
  const { invite } = first;
  await first.propose({ id: 'x', inMs: 1500 });
  const deadline = Date.now() + 1600;
  first.close();
  await server.restart();
  await expect.poll(() => Date.now(), polling).toBeGreaterThan(deadline);
  const next = await (await visitor()).join(guardedTimers, invite);
  await next.propose({ id: 'own' });
  expect(next.state.log).toEqual(['x rang', 'own']);
});

test('a backend applies what is due in the initial state, without any other command', async () => {
  const { flotilla } = await mount();
  const machine = defineMachine({ ...withDue, initial: { running: [{ id: 'x', at: 0 }], log: [] } });
  const backend = await flotilla.open({ name: 'lot', machine });
  await expect.poll(() => backend.state.log, polling).toEqual(['x rang']);
});

test.each([
  ['without', sharedTimers],
  ['with', sharedGuardedTimers],
])('C12 a deadline is met after a rollback to the released server, %s access control', async (_, machine) => {
  const directory = freshDirectory();
  const first = await ServerProcess.start(directory);
  const { port } = new URL(first.address);
  const page = await (await visitor()).create(machine, first.signaling);
  await expect.poll(() => page.status().server?.isHosted, polling).toBe(true);
  await page.propose({ id: 'before' });
  await first.end('SIGKILL');
  const old = await ServerProcess.startWith(releasedCli, directory, '--port', port);
  await page.propose({ id: 'x', inMs: 0 }, { timeoutMs: polling.timeout });
  await expect.poll(() => page.state.log, polling).toEqual(['before', 'x rang']);
  await old.end('SIGKILL');
  await ServerProcess.start(directory, '--port', port);
  const newcomer = await (await visitor()).join(machine, page.invite);
  for (const group of [page, newcomer]) await expect.poll(() => group.state.log, polling).toEqual(['before', 'x rang']);
});
