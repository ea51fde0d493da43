/** Tests groups that mix tabs of the previous release with tabs of the current build, as during a deployment. */
import type { GroupId } from '../src/index.ts';
import { decompress, previous, refused } from '../test/released/archives.ts';
import { restoreDatabases } from '../test/released/recorded-databases.ts';
import type { Enter } from '../toolkit/playwright/index.ts';
import { expect, test } from './fixtures.ts';
import type { Flotilla, Options, Refusal } from './pages/offer.ts';
import { type Line, page as signedLines } from './access-control.ts';

declare const flotilla: Flotilla;
declare const options: Options;
declare const refusal: Refusal;

/** Which build a page gets when it is loaded. */
type Build = typeof refused | typeof previous | 'today';

const withBuild = (url: string, build: Build): string =>
  build === 'today' ? url : url.replace('library.html', `released-${build}.html`);

const words = (count: number): string[] => Array.from({ length: count }, (_, i) => `word ${i + 1}`);

const pairs = [
  [previous, 'today', ''],
  ['today', previous, ' @long'],
] as const;

test('C34 C35 a stored group is sealed, and a page that goes back to 1.0.0-rc.2 halts and loses nothing', async ({
  cluster,
  lists,
}) => {
  let build: Build = refused;
  const { url, ...listOptions } = lists({ hasServer: false });
  const group = await cluster({ members: 1, ...listOptions, url: () => withBuild(url, build) });
  const [a] = group.members;
  await a.propose('word 1');
  build = 'today';
  await a.reload();
  await a.propose('word 2');
  await expect.poll(() => a.evaluate(({ region }) => region)).not.toBeNull();
  await a.page.goto(withBuild(a.page.url(), refused));
  const outcome = await a.page.evaluate(() =>
    flotilla
      .openGroup(options)
      .then((opened) => opened.propose('refused'))
      .catch(refusal),
  );
  expect(outcome).toBe('UPGRADE_REQUIRED not-done');

  await a.reload();
  await a.propose('word 3');
  expect(await a.state()).toEqual(words(3));
});

for (const [first, second, long] of pairs) {
  test(`a browser on build ${second} joins one on build ${first}, and both keep writing after swapping builds${long}`, async ({
    cluster,
    lists,
  }) => {
    let build: Build = first;
    const { url, ...listOptions } = lists({ isShared: true });
    const pageOf = (): string => withBuild(url, build);
    const group = await cluster({ members: 1, ...listOptions, url: pageOf });
    const [a] = group.members;
    expect(await a.propose('word 1')).toBe(1);
    build = second;
    const b = await group.join();
    expect(await b.propose('word 2')).toBe(2);
    expect(await a.propose('word 3')).toBe(3);
    await group.untilConverged();

    // The leader reloads with the other build, so the remaining browser has to become the leader.
    await a.reload();
    expect(await b.propose('word 4')).toBe(4);
    expect(await a.propose('word 5')).toBe(5);
    build = first;
    await b.reload();
    expect(await a.propose('word 6')).toBe(6);
    expect(await b.propose('word 7')).toBe(7);
    for (const member of [a, b]) await expect.poll(() => member.state()).toEqual(words(7));
  });

  test(`a tab on build ${second} takes over the store from a tab on build ${first}, and the reverse${long}`, async ({
    cluster,
    lists,
  }) => {
    let build: Build = first;
    const { url, ...listOptions } = lists({ hasServer: false, isShared: true });
    const pageOf = (): string => withBuild(url, build);
    const group = await cluster({ members: 1, isolation: 'none', ...listOptions, url: pageOf });
    const [a] = group.members;
    expect(await a.propose('word 1')).toBe(1);
    build = second;
    const b = await group.join();
    expect(await b.propose('word 2')).toBe(2);
    await a.close();
    expect(await b.propose('word 3')).toBe(3);
    build = first;
    await a.reopen();
    expect(await a.propose('word 4')).toBe(4);
    await b.close();
    expect(await a.propose('word 5')).toBe(5);
    build = second;
    await a.reload();
    expect(await a.propose('word 6')).toBe(6);
    expect(await a.state()).toEqual(words(6));
  });
}

/** Opens a group with access control. The page defines the machine with its own build. */
const enterWithRoles: Enter = (tab, to) =>
  tab.evaluate(
    async ([signaling, invite]) => {
      const machine = flotilla.defineMachine({
        name: 'e2e page',
        initial: [] as readonly Line[],
        may: 'editor',
        apply: (lines: readonly Line[], text: string, { author: { id } }) => ({
          state: [...lines, { by: id, text }],
          result: lines.length,
        }),
      });
      if (invite === null) await flotilla.createGroup({ ...options, machine, signaling });
      else await flotilla.joinGroup({ ...options, machine, invite });
    },
    [to.signaling, to.invite] as const,
  );

for (const [first, second, long] of pairs) {
  test(`access control: an owner on build ${first} demotes, promotes and removes an editor on build ${second}${long}`, async ({
    cluster,
    lists,
  }) => {
    let build: Build = first;
    const { url } = lists({ isShared: true });
    const pageOf = (): string => withBuild(url, build);
    const group = await cluster({ members: 1, machine: signedLines, url: pageOf, enter: enterWithRoles });
    const [owner] = group.members;
    await owner.propose('word 1');
    build = second;
    const editor = await group.join();
    await editor.propose('word 2');
    const [ownerId, editorId] = (await editor.state()).map(({ by }) => by);
    if (ownerId === undefined || editorId === undefined) throw new Error('the editor lacks a command');
    expect(editorId).not.toBe(ownerId);
    const setRole = (role: string): Promise<unknown> =>
      owner.evaluate(({ users }, [id, to]) => users.setRole(id, to), [editorId, role] as const);

    await setRole('reader');
    await expect(editor.propose('refused')).rejects.toMatchObject({ outcome: 'not-done' });
    await setRole('editor');
    await expect.poll(() => editor.evaluate(({ me }) => me?.role)).toBe('editor');
    await editor.propose('word 3');

    // The owner's browser opens its store with the other build, and keeps its identity and its rights.
    await owner.reload();
    await owner.propose('word 4');
    const authors = [ownerId, editorId, editorId, ownerId];
    const lines = words(4).map((text, i) => ({ by: authors[i], text }));
    for (const member of [owner, editor]) await expect.poll(() => member.state()).toEqual(lines);

    build = first;
    await editor.reload();
    await editor.propose('word 5');
    await owner.evaluate(({ users }, id) => users.remove(id), editorId);
    await expect.poll(() => editor.evaluate((removed) => removed.status().stopped?.code)).toBe('REMOVED');
    expect(await owner.propose('word 6')).toBe(5);
  });
}

for (const [first, second] of pairs) {
  test(`a leader on build ${first} demotes a voter on build ${second} that signs out @long`, async ({
    cluster,
    lists,
  }) => {
    let build: Build = first;
    // Under `minVoters`, a voter that only closes keeps its vote.
    const { url, ...listOptions } = lists({ autopilot: { minVoters: 3, stableMs: 100 }, isShared: true });
    const group = await cluster({ members: 1, ...listOptions, url: () => withBuild(url, build) });
    const [leader] = group.members;
    build = second;
    const leaver = await group.join();
    const countVoters = (): Promise<number> =>
      leader.evaluate(({ members }) => members.list.filter(({ kind }) => kind === 'voter').length);
    await expect.poll(countVoters).toBe(2);
    await leaver.propose('word 1');
    await leaver.evaluate(({ id }) => flotilla.signOut({ id }));
    expect(await leader.propose('word 2')).toBe(2);
    expect(await countVoters()).toBe(1);
  });
}

/** Opens the room `name` with the build of the page. */
const enterRoom =
  (name: () => string): Enter =>
  (tab, to) =>
    tab.evaluate(
      async (room) => {
        await flotilla.openRoom({ ...options, ...room });
      },
      {
        name: name(),
        signaling: to.signaling,
        create: to.invite === null,
      },
    );

for (const [first, second] of pairs) {
  test(`build ${second} adopts the room name from build ${first}, and notes its sign-out @long`, async ({
    cluster,
    lists,
  }) => {
    let build: Build = first;
    let name = 'kitchen';
    const { url, ...listOptions } = lists({ autopilot: { minVoters: 3, stableMs: 100 }, isShared: true });
    const enter = enterRoom(() => name);
    const group = await cluster({ members: 1, ...listOptions, url: () => withBuild(url, build), enter });
    const [leaver] = group.members;
    build = second;
    const stayer = await group.join();
    name = 'garden';
    await leaver.evaluate((room, next) => room.setRoomName(next), name);
    await stayer.propose('word 1');
    await leaver.evaluate(({ id }) => flotilla.signOut({ id }));
    await expect.poll(() => stayer.evaluate((room) => room.status())).toMatchObject({ copies: 1, absent: [] });

    // The other build finds the name and the notice in IndexedDB.
    build = first;
    await stayer.reload();
    expect(await stayer.evaluate((room) => room.status())).toMatchObject({ copies: 1, absent: [] });
    const newcomer = await group.join();
    expect(await newcomer.propose('word 2')).toBe(2);
  });
}

test('the current build opens IndexedDB data written by release 9e36701', async ({ browserContext, harness }) => {
  const file = new TextDecoder().decode(decompress('9e36701', 'indexeddb.br'));
  const { databases, groups } = JSON.parse(file) as {
    readonly databases: unknown;
    readonly groups: Readonly<Record<'notes' | 'recovered', GroupId>>;
  };
  const page = await browserContext.newPage();
  await page.goto(`${harness}library.html?{}`);
  await page.evaluate(restoreDatabases, JSON.stringify(databases));
  const opened = await page.evaluate(async ({ notes, recovered }) => {
    const machine = flotilla.defineMachine({
      name: 'notes',
      initial: [] as string[],
      apply: (state: string[], command: string) => ({ state: [...state, command.trim()], result: state.length + 1 }),
    });
    const waiting = await flotilla.openGroup({ machine, id: notes, outbox: true });
    const group = await flotilla.openGroup({ machine, id: recovered });
    await group.propose('today');
    const listed = await flotilla.listGroups();
    return {
      names: listed.map(({ name }) => name).filter((name) => name !== null),
      state: [waiting.state.length, ...waiting.restored.map(({ command }) => command)],
      recovered: group.state,
    };
  }, groups);
  expect(opened).toEqual({
    names: ['Notes'],
    state: [75, 'waits 1', 'waits 2'],
    recovered: ['before', 'after', 'today'],
  });
});
