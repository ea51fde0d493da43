/** A name in presence is stored like a change: before the status says "saved", and across a close or a reload. */
import { beforeEach, expect, test } from 'vitest';
import type { OutboxOption } from '../../src/host/opening-options.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import type { SomeGroup } from '../../src/sync/context.ts';
import { createPageContext } from '../../src/sync/create-context.ts';
import { pageEnvironment } from '../../src/sync/page-environment.ts';
import { ReloadGuard } from '../../src/sync/reload-guard.ts';
import { trackSync } from '../../src/sync/track-sync.ts';
import { openCluster } from '../../toolkit/testing/index.ts';
import { collectWarnings } from '../warnings.ts';

const machine = defineMachine({
  name: 'courts',
  initial: [] as string[],
  may: 'editor',
  apply: (state: string[], court: string) => ({ state: [...state, court], result: null }),
});

async function club(outbox: OutboxOption = true) {
  const cluster = await openCluster({ machine, hosted: true, outbox, phones: ['c'] });
  const [ann = expect.fail(), , cy = expect.fail()] = cluster.members;
  await cluster.advance(5000);
  const id = cy.group.me?.id;
  const stored = () => ann.group.users.list.find((user) => user.id === id)?.name;
  const state = () => trackSync(cy.group).getSnapshot().state;
  /** Enters each name 100 ms after the last, so that all but the first must wait. */
  async function type(...names: readonly string[]): Promise<void> {
    for (const name of names) {
      await cluster.advance(100);
      cy.group.presence.set({ name });
    }
  }
  return { cluster, ann, cy, stored, state, type };
}

beforeEach(() => void collectWarnings());

test.each([[['Cy']], [['C', 'Cy']]])(
  'the status says "saved" only when the group has the last of %j',
  async (names) => {
    const { cluster, cy, stored, state, type } = await club();
    const seen = new Set<string | undefined>();
    trackSync(cy.group).subscribe(() => undefined);
    await cluster.advance(1000);
    expect(state()).toBe('saved');
    await type(...names);
    expect(state()).toBe('unsaved');
    trackSync(cy.group).subscribe((status) => {
      if (status.state === 'saved') seen.add(cy.group.users.list.find(({ id }) => id === cy.group.me?.id)?.name);
    });
    await cluster.advance(5000);
    expect([[...seen], stored()]).toEqual([['Cy'], 'Cy']);
  },
);

test.each([true, false])('a name is sent at once, and outlives a crash of its tab (outbox: %s)', async (outbox) => {
  const { cluster, cy, stored, type } = await club(outbox);
  await type('Cy');
  await cluster.advance(500);
  await cy.crash();
  await cluster.advance(5000);
  expect(stored()).toBe('Cy');
});

test('a name that is typed for six seconds costs at most four commands', async () => {
  const { cluster, ann, stored, type } = await club();
  const seen = new Set<string | undefined>();
  ann.group.on('status', () => seen.add(stored()));
  const names = Array.from({ length: 60 }, (_, i) => 'y'.repeat(i + 1));
  await type(...names);
  await cluster.advance(5000);
  seen.delete('');
  expect(seen.size).toBeLessThanOrEqual(4);
  expect(stored()).toBe(names.at(-1));
});

test.each([
  ['group', ['Cy']],
  ['group', ['C', 'Cy']],
  ['tab', ['Cy']],
  ['tab', ['C', 'Cy']],
] as const)('closing the %s in the task that sets the last of %j leaves it in the outbox', async (what, names) => {
  const { cluster, cy, stored, type } = await club();
  await type(...names);
  if (what === 'group') cy.group.close();
  else await cy.close();
  await cluster.advance(5000);
  await cy.reload();
  await cluster.advance(10_000);
  expect(stored()).toBe('Cy');
});

test('a page that is hidden sends a waiting name before the phone discards it', async () => {
  const { cluster, cy, stored, type } = await club(false);
  await type('C', 'Cy');
  await cy.hide();
  await cluster.advance(500);
  await cy.crash();
  await cluster.advance(5000);
  expect(stored()).toBe('Cy');
});

test("a page has time to adopt the name that its user's other device has set", async () => {
  const { cluster, ann, cy, stored, type } = await club();
  await type('Cy');
  const link = cy.group.users.linkDevice();
  await cluster.advance(5000);
  const laptop = cluster.members[1] ?? expect.fail();
  await laptop.wipeStorage();
  await laptop.join(await link);
  await cluster.advance(5000);
  laptop.group.presence.set({ name: 'Cy' });
  await cluster.advance(5000);
  await type('Cyd');
  const seen = new Set<string | undefined>();
  await cluster.advance(1000);
  seen.add(stored());
  ann.group.on('status', () => seen.add(stored()));
  laptop.group.presence.set({ name: 'Cyd' });
  await cluster.advance(5000);
  expect([laptop.group.me?.id, [...seen]]).toEqual([cy.group.me?.id, ['Cyd']]);
});

test('`closeWhenSettled` waits until the group has a waiting name', async () => {
  const { cluster, cy, stored, type } = await club(false);
  await type('C');
  await cluster.advance(500);
  await type('Cy');
  void cy.group.closeWhenSettled();
  await cluster.advance(5000);
  expect([stored(), cy.group.status().phase]).toEqual(['Cy', 'stopped']);
});

test.each([true, false])('a name that is entered offline is stored after a minute (outbox: %s)', async (outbox) => {
  const { cluster, cy, stored, state, type } = await club(outbox);
  await cluster.isolate(cy);
  await cluster.advance(10_000);
  await type('Cy');
  await cluster.advance(60_000);
  const page = createPageContext(
    () => ({}),
    pageEnvironment(cy.group.control.clock),
    () => undefined,
  );
  expect(new ReloadGuard(page, cy.group as SomeGroup).wouldLoseInput()).toBe(!outbox);
  if (outbox) await cy.reload();
  state();
  await cluster.advance(10_000);
  expect(trackSync(cy.group).getSnapshot().notices[0]?.text).toContain('1 unsaved change');
  await cluster.heal();
  await cluster.advance(60_000);
  expect([stored(), state()]).toEqual(['Cy', 'saved']);
});

test('a return to the stored name overrides a pending one, also after a close', async () => {
  const { cluster, cy, stored, type } = await club();
  await type('Cy');
  await cluster.advance(5000);
  await cluster.isolate(cy);
  await type('Mistake', 'Cy');
  await cy.reload();
  await cluster.heal();
  await cluster.advance(60_000);
  expect(stored()).toBe('Cy');
});

test('a name is proposed again after the queue was full', async () => {
  const { cluster, cy, stored, type } = await club({ maxCommands: 1 });
  await cluster.isolate(cy);
  cy.group.propose('Court 1').catch(() => undefined);
  await type('Cy');
  await cluster.advance(5000);
  await cluster.heal();
  await cluster.advance(60_000);
  expect(stored()).toBe('Cy');
});
