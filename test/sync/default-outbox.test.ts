/** The outbox without the option: it has the changes of `submit`, while `propose` keeps its own contract. */
import { expect, test } from 'vitest';
import { seededRandom } from '../../src/core/random.ts';
import { RaftError } from '../../src/errors.ts';
import type { SomeGroup } from '../../src/sync/context.ts';
import { trackerOf } from '../../src/sync/tracker.ts';
import { ProcessClock } from '../../toolkit/world/process-clock.ts';
import { list, Tabs } from '../host/tabs.ts';
import { type TrackedTab, TrackedTabs } from './tracked-tabs.ts';
import { VirtualPages } from './virtual-page.ts';

/** Opens a tab, and closes the page of the only voter. */
async function withoutQuorum(outbox?: boolean): Promise<{ world: TrackedTabs; tab: TrackedTab }> {
  const world = await TrackedTabs.start();
  const tab = await world.open({ outbox });
  world.organizer.close();
  await world.time.pass(10_000);
  return { world, tab };
}

const failureOf = (call: Promise<unknown>): Promise<unknown> => call.catch((error: unknown) => error);

test('a submitted change survives a crash, and a proposed command that is unsent is never applied', async () => {
  const { world, tab } = await withoutQuorum();
  const timedOut = failureOf(tab.group.propose('timed out', { timeoutMs: 500 }));
  tab.sync.submit('ann');
  const closed = failureOf(tab.group.propose('closed', { timeoutMs: Infinity }));
  tab.sync.submit('ben');
  expect(await world.time.outcome(timedOut)).toMatchObject({ code: 'TIMEOUT', outcome: 'not-done' });
  expect(tab.group.pending.map(({ isPersisted }) => isPersisted)).toEqual([true, false, true]);
  tab.group.close();
  expect(await closed).toMatchObject({ code: 'CLOSED', outcome: 'not-done' });

  const next = await world.reload(tab);
  expect(next.group.pending.map(({ command }) => command)).toEqual(['ann', 'ben']);
  expect(next.sync.getSnapshot().state).not.toBe('saved');
  await world.reloadOrganizer();
  await world.time.until(() => next.group.pending.length === 0, 'the outcomes');
  expect(next.group.state.names).toEqual(['ann', 'ben']);
});

test('with `outbox: false`, a submitted change is not stored', async () => {
  const { world, tab } = await withoutQuorum(false);
  tab.sync.submit('ann');
  await world.time.pass(500);
  expect((await world.reload(tab, { outbox: false })).group.pending).toEqual([]);
});

test('a page that only proposes writes nothing to its outbox', async () => {
  const world = await TrackedTabs.start();
  const { group } = await world.open();
  world.time.delayMs = 200;
  const proposed = group.propose('ann');
  await world.time.pass(100);
  expect(group.pending).toMatchObject([{ phase: 'sent', isPersisted: false }]);
  expect(await world.database.outboxes(group.id)).toEqual([]);
  expect(await world.time.outcome(proposed)).toBe(1);
});

test('the status shows an operation that waits in the outbox, although `pending` does not list it', async () => {
  const world = await TrackedTabs.start();
  const tab = await world.open({ outbox: true });
  await world.untilSaved(tab);
  const proposed = tab.group.setMinDurableCopies(0);
  expect([tab.group.pending, tab.sync.getSnapshot().state]).toEqual([[], 'unsaved']);
  await world.time.outcome(failureOf(proposed));
  await world.untilSaved(tab);
});

test.each([undefined, true])('in memory, with outbox %s, no command is called persisted', async (outbox) => {
  const tabs = new Tabs();
  const { group } = await tabs.waitToJoin(list, { outbox });
  const page = new VirtualPages().open(new ProcessClock(tabs.clock.queue));
  const { proposed } = trackerOf(group as SomeGroup, {}, page).submit('x');
  await tabs.pass(500);
  expect(group.pending).toMatchObject([{ isPersisted: false }]);
  group.close();
  const error = await failureOf(proposed?.settled ?? expect.unreachable());
  expect(error).toBeInstanceOf(RaftError);
  expect(String(error)).not.toContain('will be sent');
});

const seeds = Array.from({ length: 4 }, (_, i) => i + 1);

test.each(seeds)('interleaved calls keep their contracts with a crash at every step (seed %i)', async (seed) => {
  const stepMs = 3;
  for (let crashAt = 1; crashAt <= 16; crashAt++) {
    const world = await TrackedTabs.start(seed);
    const random = seededRandom(seed);
    const tab = await world.open();
    if (seed % 2 === 0) await world.untilSaved(tab);
    const stored = new Set<string>();
    const notDone: string[] = [];
    const names: string[] = [];
    for (let step = 0; step < crashAt; step++) {
      for (let calls = random.below(4); calls > 0; calls--) {
        const name = `guest ${names.length}`;
        names.push(name);
        if (random.below(2) === 0) tab.sync.submit(name);
        else {
          const call = tab.group.propose(name, { timeoutMs: 1 + random.below(20) });
          call.catch(
            (error: unknown) => error instanceof RaftError && error.outcome === 'not-done' && notDone.push(name),
          );
        }
      }
      await world.time.pass(stepMs);
      for (const { command, isPersisted } of tab.group.pending) if (isPersisted) stored.add(command);
    }
    const { group } = await world.reload(tab);
    await world.time.until(() => group.pending.length === 0, 'the outcomes');
    await world.organize('open');
    const applied = group.state.names;
    const where = `crash at step ${crashAt}`;
    expect(applied, where).toEqual(names.filter((name) => applied.includes(name)));
    expect(applied, where).toEqual(expect.arrayContaining([...stored]));
    expect(
      notDone.filter((name) => applied.includes(name)),
      where,
    ).toEqual([]);
    expect(world.errors, where).toEqual([]);
  }
});
