/** Kept changes across releases: those that wait for an upgrade, and those that the starter of 0.8.0 has stored. */
import { beforeEach, describe, expect, test } from 'vitest';
import { RaftError } from '../../src/errors.ts';
import { listed, press, secondRules, TrackedTabs } from './tracked-tabs.ts';

let world: TrackedTabs;
beforeEach(async () => {
  world = await TrackedTabs.start();
});

const rules = secondRules;
const names = (): readonly string[] => world.organizer.state.names;

describe('a change that needs the new rules', () => {
  test('waits across a reload, and two tabs send it once, in order and unchanged', async () => {
    const options = { rules, retry: () => 'another' };
    const first = await world.open(options);
    expect(first.sync.submit('dog 2')).toEqual({});
    first.sync.submit('dog 1');
    await world.time.pass(5);
    first.sync.submit('robot');
    first.sync.submit('Ann');
    await world.untilListed(first, 'dog 2', 'dog 1', 'robot');
    const tabs = [await world.reload(first, options), await world.open(options)];
    await world.reloadOrganizer(rules);
    await world.untilSaved(...tabs);
    await world.time.pass(500);
    expect(names()).toEqual(['Ann', 'dog 2', 'dog 1', 'robot']);
  });

  test.each(['robot host', 'dog host'])('is never shown, and cannot be made twice: %s', async (name) => {
    const first = await world.open({ rules });
    expect(first.sync.submit(name)).toEqual({});
    expect(first.group.optimistic.names).toEqual([]);
    expect(first.sync.submit(name).error?.code).toBe('REJECTED');
    await world.untilListed(first, name);
    const tab = await world.reload(first, { rules });
    await world.untilListed(tab, name);
    expect(tab.sync.submit(name).error?.code).toBe('REJECTED');
    await world.reloadOrganizer(rules);
    await world.time.until(() => listed(tab).length === 0 && names().length > 0, 'the waiting change');
    expect(names()).toEqual([name]);
  });

  test('is not shown either if it is the first of its group', async () => {
    world = await TrackedTabs.start(1, []);
    const tab = await world.open({ rules });
    await world.time.pass(1000);
    expect(tab.sync.submit('robot')).toEqual({});
    await world.untilListed(tab, 'robot');
    await world.reloadOrganizer(rules);
    await world.time.until(() => names().includes('robot'), 'the waiting change');
  });

  test.each(['Try again', 'Try all again'])('is not shown after "%s" either', async (label) => {
    const tab = await world.open({ rules });
    const robots = Array.from({ length: label === 'Try again' ? 1 : 6 }, (_, i) => `robot ${i}`);
    for (const name of robots) tab.sync.submit(name, { expiresInMs: 60_000 });
    const offering = () =>
      tab.sync.getSnapshot().notices.find(({ actions }) => actions.some((action) => action.label === label));
    await world.time.until(() => offering() !== undefined && tab.group.pending.length === 0, 'the refusals');
    await world.time.pass(100);
    await world.time.outcome(press(offering(), label));
    expect(tab.group.optimistic.names).toEqual([]);
    await world.reloadOrganizer(rules);
    await world.time.until(() => names().length === robots.length, 'the waiting changes');
    expect(names()).toEqual(robots);
  });

  test('still waits if its tab ends between the refusal and the review', async () => {
    world.diskMs = 200;
    const first = await world.open({ rules, outbox: true });
    // The change is proposed only if it is not known to wait.
    first.page.siteHost = 'preview.example';
    first.sync.submit('robot');
    first.page.siteHost = null;
    first.group.propose('robot, told').catch(() => undefined);
    while ((await world.storedRows()).length < 2) await world.time.pass(50);
    expect((await world.storedRows()).map(({ review }) => review)).toEqual([undefined, undefined]);
    const tab = await world.reload(first, { rules });
    await world.untilListed(tab, 'robot', 'robot, told');
    expect(listed(tab)).toMatchObject([{ kind: 'waiting' }, { kind: 'refused' }]);
    await world.reloadOrganizer(rules);
    await world.time.until(() => names().includes('robot'), 'the waiting change');
  });

  test('is refused at once with a deadline, on another site, or if the new rules refuse it too', async () => {
    const { sync, page } = await world.open({ rules, upgrade: false });
    expect(sync.submit('dog', { expiresInMs: 1000 }).error?.code).toBe('REJECTED');
    page.siteHost = 'preview.example';
    expect(sync.submit('dog').error?.code).toBe('REJECTED');
    page.siteHost = null;
    await world.organize('close');
    expect(sync.submit('dog').error?.code).toBe('REJECTED');
  });

  test('does not wait after a later refusal if it had a deadline, or its caller was told', async () => {
    const tab = await world.open({ rules });
    tab.group.propose('dog').catch(() => undefined);
    tab.sync.submit('robot', { expiresInMs: 60_000 });
    await world.untilListed(tab, 'dog', 'robot');
    expect(listed(tab)).toMatchObject([{ kind: 'refused' }, { kind: 'refused' }]);
  });

  test('is listed as refused if the state refuses it after the upgrade', async () => {
    const tab = await world.open({ rules });
    tab.sync.submit('dog');
    await world.organize('close');
    await world.reloadOrganizer(rules);
    await world.time.until(() => listed(tab)[0]?.kind === 'refused', 'the refusal');
    expect(listed(tab)).toMatchObject([{ quote: 'dog', text: 'Not saved: the list is closed' }]);
  });

  test('stays readable and unsent during a rollback', async () => {
    const first = await world.open({ rules });
    first.sync.submit('dog');
    await world.untilListed(first, 'dog');
    const rolledBack = await world.reload(first);
    await world.untilListed(rolledBack, 'dog');
    const text = 'Not saved: This needs another version of the app.';
    expect(listed(rolledBack)).toMatchObject([{ text, actions: [{ label: 'Discard' }] }]);
    await world.reloadOrganizer(rules);
    await world.untilSaved(await world.reload(rolledBack, { rules }));
    expect(names()).toEqual(['dog']);
  });
});

describe('the items of the 0.8.0 starter', () => {
  const card = (text: string, board: string = world.organizer.id): object => ({ board, id: 'c', text, reason: 'full' });
  const waiting = (text: string, version: number): object => ({
    board: world.organizer.id,
    version,
    command: text,
    text,
  });
  const store = (key: string, ...items: unknown[]): unknown => world.pages.stored.set(key, JSON.stringify(items));

  test('are all imported, and other values stay', async () => {
    store('refused cards', card('Ben'), card('Eve', 'another board'), null, card('Ann'));
    store('waiting changes 7 a', waiting('Cem', 1));
    store('waiting changes 8 b', waiting('Dan', 5));
    world.pages.stored.set('refused cards 9 c', '{');
    const tab = await world.open({ retry: ({ text }) => text });
    await world.untilListed(tab, 'Ben', 'Ann', 'Dan');
    expect(listed(tab)[0]?.text).toBe('Not saved: full');
    await world.time.outcome(press(listed(tab)[0], 'Try again'));
    await world.time.pass(200);
    expect(names()).toEqual(['Cem', 'Ben']);
    expect([...world.pages.stored].filter(([key]) => !key.startsWith('flotilla'))).toEqual([
      ['refused cards', JSON.stringify([card('Eve', 'another board'), null])],
      ['refused cards 9 c', '{'],
    ]);
  });

  test('stay until their rows are on disk', async () => {
    store('refused cards 7 a', card('Ann'));
    world.database.beforeCommit = () => Promise.reject(new RaftError('QUOTA_EXCEEDED', 'the disk is full'));
    await world.untilListed(await world.open(), 'Ann');
    expect(world.pages.stored.has('refused cards 7 a')).toBe(true);
    world.database.beforeCommit = null;
    await world.time.until(() => !world.pages.stored.has('refused cards 7 a'), 'the deletion');
    expect(await world.storedRows()).toHaveLength(1);
  });

  test('are imported from an open old tab, and sent once even if they come back', async () => {
    await world.open();
    await world.open();
    const old = world.pages.open(world.time.clock);
    for (let i = 0; i < 2; i++) {
      old.localStorage.set('waiting changes 7 a', JSON.stringify([waiting('Ann', 1)]));
      await world.time.pass(500);
      expect([names(), old.localStorage.get('waiting changes 7 a')]).toEqual([['Ann'], null]);
    }
  });
});
