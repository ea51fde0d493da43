/** When a tracker upgrades its group, and when it must not. */
import { expect, test } from 'vitest';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { trackSync } from '../../src/sync/track-sync.ts';
import { SplitWorld } from '../features/recovery/split-world.ts';
import { list, Tabs } from '../host/tabs.ts';
import { collectWarnings } from '../warnings.ts';
import { TrackedView } from './tracked-view.ts';

const rules = {
  name: 'list',
  initial: [] as string[],
  apply: (state: string[], item: string) => ({ state: [...state, item], result: 0 }),
};
const release = { ...rules, version: 2, previous: list, migrate: (state: string[]) => state };
const next = defineMachine(release);
const production = 'wss://app.example/signaling';

/** Creates a group at `address`, and opens its link with later code. */
async function deploy(address: string | null, signaling?: string, machine = next) {
  const tabs = new Tabs();
  const host = tabs.open(0);
  const created = await tabs.opened(host.create(list, address));
  await tabs.outcome(created.propose('milk'));
  created.close();
  const options = { outbox: true, signaling };
  return { tabs, group: await tabs.opened(host.join(machine, created.invite, options)) };
}

test.each([
  [production, production, 'pages.example', true],
  [`${production}/g/team`, `${production}/`, 'app.example', true],
  [production, undefined, 'app.example', true],
  [null, undefined, 'preview.example', true],
  [production, 'wss://preview.example/signaling', 'preview.example', false],
  [production, 'wss://app.example/preview/signaling', 'app.example', false],
  [production, undefined, 'preview.example', false],
  [production, undefined, 'app.example:8443', false],
])('a group at %s, opened with %s on %s, is upgraded: %s', async (address, signaling, siteHost, isUpgraded) => {
  const warnings = collectWarnings();
  const { tabs, group } = await deploy(address, signaling);
  const view = new TrackedView(tabs, group);
  view.page.siteHost = siteHost;
  await tabs.pass(5000);
  expect(group.versions.pendingUpgrade === null).toBe(isUpgraded);
  expect(view.text.includes('belongs to another site')).toBe(!isUpgraded);
  expect(warnings.filter((text) => text.includes('preview'))).toHaveLength(isUpgraded ? 0 : 1);
  await tabs.outcome(group.upgrade());
  expect(group.versions.pendingUpgrade).toBeNull();
});

test('waits while `upgrade` is false', async () => {
  const { tabs, group } = await deploy(null);
  trackSync(group, { upgrade: false });
  await tabs.pass(5000);
  expect(group.versions.pendingUpgrade).not.toBeNull();
  trackSync(group, { upgrade: true });
  await tabs.until(() => group.versions.pendingUpgrade === null, 'the upgrade');
});

test('an editor waits for an owner, and upgrades on becoming one', async () => {
  const machine = defineMachine({ ...rules, may: 'editor' });
  const world = new SplitWorld({ machine });
  const { tabs } = world;
  const ann = await world.user('ann');
  const ben = await world.user('ben');
  await ann.open();
  await ben.open();
  await ben.write('milk');
  const later = defineMachine({ ...release, previous: machine, may: 'editor' });
  await ann.open(later);
  const warnings = collectWarnings();
  const view = new TrackedView(tabs, await ben.open(later));
  await tabs.pass(10_000);
  expect(view.text).toContain('keeps its earlier rules');
  expect(warnings).toEqual([]);
  await tabs.outcome(ann.group.users.setRole(ben.group.me?.id ?? expect.fail(), 'owner'));
  await tabs.until(() => view.text === 'All changes are saved', 'the upgrade');
});

test("an editor's waiting changes name the owner whom the upgrade waits for", async () => {
  const machine = defineMachine({ ...rules, may: 'editor' });
  const world = new SplitWorld({ machine });
  const ann = await world.user('ann');
  const ben = await world.user('ben');
  await ann.open();
  await ben.open();
  await ben.write('milk');
  const conversions = { migrateCommand: (item: string) => item, revertCommand: () => undefined };
  const later = defineMachine({ ...release, ...conversions, previous: machine, may: 'editor' });
  collectWarnings();
  await ann.open(later);
  ann.group.presence.set({ name: 'Ann' });
  const view = new TrackedView(world.tabs, await ben.open(later));
  await world.tabs.pass(10_000);
  for (let count = 0; count < 6; count++) view.sync.submit(`item ${count}`);
  await view.shows('6 changes are waiting');
  const waiting = view.sync.getSnapshot().notices.filter(({ kind, list }) => (list?.kind ?? kind) === 'waiting');
  expect(waiting.map(({ text }) => text)).toEqual(Array(7).fill(expect.stringContaining('for an owner (Ann) to open')));
});

test('a migration that throws blocks the page, and does not fill the log', async () => {
  collectWarnings();
  const migrate = (state: string[]): string[] => (state.length > 0 ? expect.fail('broken') : state);
  const { tabs, group } = await deploy(null, undefined, defineMachine({ ...release, migrate }));
  const view = new TrackedView(tabs, group);
  await tabs.pass(60_000);
  expect(view.state).toBe('blocked');
  expect(group.log(100).length).toBeLessThan(10);
});
