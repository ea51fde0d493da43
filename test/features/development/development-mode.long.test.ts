/** `developmentMode`: where it is active, and what an edit does to open and stored groups. */
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { z } from 'zod';
import { Table } from '../../../src/encoding/immutable-sorted-map.ts';
import { developmentMode } from '../../../src/features/development/development-mode.ts';
import type { Group } from '../../../src/group/group.ts';
import { signalingOf } from '../../../src/identity/invite.ts';
import { defineByteMachine } from '../../../src/machine/define/define-byte-machine.ts';
import type { ApplyContext } from '../../../src/machine/machine.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { TestBrowser } from '../../host/browser.ts';
import { signalingUrl, Tabs } from '../../host/tabs.ts';
import { until, visitor } from '../../cli/server-process.ts';
import { mount } from '../../server/mounted.ts';
import { collectWarnings } from '../../warnings.ts';

type Convert = (item: string, context: ApplyContext) => string;
type List = Group<string[], string, string>;

const plain = (convert: Convert = (item) => item, more: object = {}) =>
  defineMachine({
    name: 'list',
    initial: [] as string[],
    apply(items: string[], item: string, context) {
      const result = convert(item, context);
      return { state: [...items, result], result };
    },
    ...more,
  });
const edit = (convert?: Convert, more?: object) => developmentMode(plain(convert, more));
const upper: Convert = (item) => item.toUpperCase();

/** Starts another page, whose edits do not reach the machines that were defined so far. */
const loadPage = (): boolean => Reflect.deleteProperty(globalThis, Symbol.for('flotilla.development'));

const shortLog = { settings: { snapshots: { entries: 4, bytes: 1 << 20 }, raft: { trailingEntries: 0 } } };

let warnings: string[] = [];
beforeEach(() => {
  warnings = collectWarnings();
  vi.stubEnv('NODE_ENV', 'development');
  onTestFinished(() => {
    vi.unstubAllEnvs();
    Reflect.deleteProperty(globalThis, 'location');
    loadPage();
  });
});

test.each([
  ['development', null, true],
  ['production', null, false],
  ['test', null, false],
  [undefined, null, false],
  ['development', 'http://localhost:5173', true],
  [undefined, 'http://127.0.0.1:8080', true],
  [undefined, 'http://[::1]:8080', true],
  ['development', 'https://ann.example.dev', true],
  ['production', 'http://localhost:4173', false],
  ['production', 'https://ann.example.dev', false],
  ['development', 'https://example.org', false],
  [undefined, 'https://localhost.example.org', false],
  [undefined, 'tauri://localhost', false],
  [undefined, 'null', false],
])('with NODE_ENV %s at the origin %s, development mode is active: %s', (mode, origin, isActive) => {
  vi.stubEnv('NODE_ENV', mode);
  if (origin !== null) Object.assign(globalThis, { location: { origin } });
  const machine = plain();
  const returned = developmentMode(machine, { hosts: ['ann.example.dev'] });
  expect([returned !== machine, returned.name]).toEqual([isActive, isActive ? 'list (development)' : 'list']);
});

test('a hot update replays the commands with their contexts, and notifies subscribers', async () => {
  const tabs = new Tabs();
  const host = tabs.open(0);
  const describe: Convert = (item, { index, time, proposer, random }) =>
    [item, index, time, proposer, random.below(1e9)].join();
  const group = await tabs.opened(host.create(edit(describe), signalingUrl));
  const results = [await tabs.outcome(group.propose('a')), await tabs.outcome(group.propose('b'))];
  let shown: readonly string[] = [];
  group.on('state', (state) => (shown = state));
  const edited = edit((item, context) => `new ${describe(item, context)}`);
  tabs.clock.pass(0);
  expect(shown).toEqual(results.map((result) => `new ${result}`));
  expect(await host.join(edited, group.invite)).toBe(group);
  expect(await tabs.outcome(group.propose('c'))).toMatch(/^new c/);
  expect(warnings).toEqual([]);
});

test('the optimistic state follows an edit', async () => {
  const tabs = new Tabs();
  const { group } = await tabs.waitToJoin(edit());
  group.propose('a').catch(() => undefined);
  expect(group.optimistic).toEqual(['a']);
  edit(upper);
  expect([group.state, group.optimistic]).toEqual([[], ['A']]);
});

test('members with different code never diverge, and a reload replays commands that were compacted', async () => {
  const tabs = new Tabs();
  const browser = new TestBrowser(tabs, 0);
  const first = browser.open(0);
  const machine = edit();
  const old = await tabs.outcome(first.create(machine, signalingUrl, shortLog));
  const friend = await tabs.outcome(tabs.open(5).join(machine, old.invite, shortLog));
  const items = 'abcdefghijkl'.split('');
  for (const item of items) await tabs.outcome(old.propose(item));
  expect(old.log(100)[0]?.index).toBeGreaterThan(4);

  loadPage();
  const edited = edit(upper);
  const secondary = await tabs.outcome(browser.open(1).join(edited, old.invite, shortLog));
  const newcomer = await tabs.outcome(tabs.open(6).join(edited, old.invite, shortLog));
  expect(await tabs.outcome(secondary.propose('m'))).toBe('M');
  const problems: unknown[] = [];
  for (const group of [old, friend, secondary, newcomer]) group.on('halted', (error) => problems.push(error));
  const end = tabs.clock.now() + 10_000;
  await tabs.until(() => tabs.clock.now() > end, 'the time for a comparison', 100);
  first.close();
  const reloaded = await tabs.outcome(browser.open(2).join(edited, old.invite, shortLog));
  await tabs.outcome(reloaded.barrier({ timeoutMs: Infinity }));
  for (const { state } of [secondary, newcomer, reloaded]) expect(state.join('')).toBe('ABCDEFGHIJKLM');
  expect([friend.state.join(''), problems]).toEqual(['abcdefghijklm', []]);
});

test('the replay skips a command that the new code rejects, and a later edit brings it back', async () => {
  const tabs = new Tabs();
  const group = await tabs.opened(tabs.open(0).create(edit(), signalingUrl));
  for (const item of ['a', 'long', 'b']) await tabs.outcome(group.propose(item));
  const index = group.status().member.lastIndex - 1;
  edit(undefined, { command: z.string().max(1) });
  expect(group.state).toEqual(['a', 'b']);
  expect(warnings).toEqual([expect.stringContaining(`rejects the earlier command at index ${index},`)]);
  expect((await group.commands({ from: index }).next()).value).toMatchObject({ command: 'long' });

  const endless: Convert = (item, context) => `${endless(item, context)}.`;
  edit(endless);
  await expect(tabs.outcome(group.propose('c'))).rejects.toMatchObject({ code: 'REJECTED' });
  edit();
  expect(group.state).toEqual(['a', 'long', 'b', 'c']);
});

test('a nondeterministic reducer causes a warning', async () => {
  const tabs = new Tabs();
  vi.spyOn(tabs.clock, 'wallTime').mockReturnValue(Date.now() + 3_600_000);
  let next = 0;
  const group = await tabs.opened(
    tabs.open(0).create(
      edit((item) => `${item}${next++}`),
      signalingUrl,
    ),
  );
  await tabs.outcome(group.propose('a'));
  expect(warnings).toEqual([expect.stringContaining('not deterministic: state[0] differs')]);
});

test.each([
  ['Date.now()', () => Math.floor(Date.now() / 60_000)],
  ['new Date()', () => new Date().getFullYear()],
])('a reducer with `pinned: false` that calls %s causes a warning that names it', async (call, readClock) => {
  const tabs = new Tabs();
  vi.spyOn(tabs.clock, 'wallTime').mockReturnValue(Date.now() + 3_600_000);
  const machine = edit((item) => `${item}${readClock()}`, { pinned: false });
  const RealDate = Date;
  const group = await tabs.opened(tabs.open(0).create(machine, signalingUrl));
  await tabs.outcome(group.propose('a'));
  expect(warnings).toEqual([expect.stringContaining(call)]);
  expect(Date).toBe(RealDate);
});

test('a new version asks for a reload, and its upgrade is replayed in order', async () => {
  const tabs = new Tabs();
  const host = tabs.open(0);
  const old = await tabs.opened(host.create(edit(), signalingUrl));
  await tabs.outcome(old.propose('a'));
  const second = (mark: string) =>
    edit(upper, { version: 2, previous: plain(), migrate: (items: string[]) => [...items, mark] });
  const machine = second('migrated');
  expect(warnings).toEqual([expect.stringContaining('has a new `version`')]);
  host.close();
  const group = await tabs.outcome(tabs.open(0).join(machine, old.invite));
  await tabs.outcome(group.upgrade());
  await tabs.outcome(group.propose('b'));
  second('edited');
  expect(group.state).toEqual(['a', 'edited', 'B']);
});

test('adding `may` needs a new group, and a machine with its own database is refused', async () => {
  const tabs = new Tabs();
  const host = tabs.open(0);
  const { invite } = await tabs.opened(host.create(edit(), signalingUrl));
  host.close();
  const guarded = edit(undefined, { may: 'editor' });
  await expect(tabs.outcome(tabs.open(0).join(guarded, invite))).rejects.toMatchObject({ code: 'WRONG_MACHINE' });
  expect(() => developmentMode(Object.assign(plain(), { openStore: () => null }))).toThrow('persistent machine');
});

test('a byte machine is replayed too', async () => {
  const times = (factor: number) =>
    developmentMode(
      defineByteMachine({
        name: 'bytes',
        create() {
          const apply = ([amount = 0]: Uint8Array): Uint8Array => Uint8Array.of((machine.state += factor * amount));
          const machine = { state: 0, apply, snapshot: () => [], restore: () => undefined };
          return machine;
        },
      }),
    );
  const tabs = new Tabs();
  const group = await tabs.opened(tabs.open(0).create(times(1), signalingUrl));
  await tabs.outcome(group.propose(Uint8Array.of(3)));
  times(10);
  expect(group.state).toBe(30);
  expect(() => group.optimistic).toThrow('cannot be copied');
});

test.each([
  ['a development page', 'another group', plain, edit],
  ['another page', 'a development group', edit, plain],
])('%s cannot open or write to %s, even if only its server is online', async (_page, _group, created, other) => {
  const { flotilla } = await mount();
  const creator = await visitor();
  const group = await creator.create(created(), signalingOf(flotilla.address('board')));
  await group.propose('a');
  await until(group as never, ({ server, member }) => server?.isHosted === true && member.role === 'follower');
  const { invite } = group;
  group.close();
  await expect(creator.join(other(), invite)).rejects.toMatchObject({ code: 'WRONG_MACHINE' });
  await expect(flotilla.open({ name: 'board', machine: other() })).rejects.toMatchObject({ code: 'WRONG_MACHINE' });
  const stranger: List = await (await visitor()).join(other(), invite);
  await expect(stranger.propose('b')).rejects.toMatchObject({ code: 'WRONG_MACHINE', outcome: 'not-done' });
  expect((await flotilla.open({ name: 'board', machine: created() })).state).toEqual(['a']);
});

test('an edit reaches the shared replica of a backend, with the authors of an access-controlled group', async () => {
  const { flotilla } = await mount();
  const group = await flotilla.open({ name: 'board', machine: edit(undefined, { may: 'editor' }) });
  await group.propose('a');
  const machine = edit((item, { author }) => `${item} by the ${author?.role}`, { may: 'editor' });
  const again = await flotilla.open({ name: 'board', machine });
  expect([again.memberId, again.state, warnings]).toEqual([group.memberId, ['a by the owner'], []]);
  const instance = machine.create(1);
  const context = { index: 1, term: 1, time: 1, wallTime: 1, proposer: group.memberId, version: 1 };
  instance.apply(machine.encode('b'), { ...context, author: group.me ?? undefined, random: { below: () => 0 } });
  const restorer = machine.restorer(1, 1);
  for (const section of instance.snapshot()) restorer.add(section);
  expect(restorer.end().state).toEqual(['b by the owner']);
});

test('an edit or a reload warns only about a command that was accepted at first', async () => {
  const stored = new Map<string, string>();
  const page = new EventTarget();
  vi.stubGlobal('sessionStorage', { getItem: stored.get.bind(stored), setItem: stored.set.bind(stored) });
  vi.stubGlobal('addEventListener', page.addEventListener.bind(page));
  onTestFinished(() => {
    for (const name of ['sessionStorage', 'addEventListener']) Reflect.deleteProperty(globalThis, name);
  });
  const refusing = (refused: string) => edit((item) => (item === refused ? expect.fail(`no ${item}`) : item));
  const tabs = new Tabs();
  const group = await tabs.opened(tabs.open(0).create(refusing('a'), signalingUrl));
  await expect(tabs.outcome(group.propose('a'))).rejects.toMatchObject({ code: 'REJECTED' });
  await tabs.outcome(group.propose('b'));
  refusing('a');
  expect(group.state).toEqual(['b']);
  const reload = async (number: number, refused: string): Promise<void> => {
    page.dispatchEvent(new Event('pagehide'));
    loadPage();
    const reloaded = await tabs.opened(tabs.open(number).join(refusing(refused), group.invite));
    await tabs.outcome(reloaded.barrier());
  };
  await reload(1, 'a');
  expect(warnings).toEqual([]);
  await reload(2, 'b');
  expect(warnings).toEqual([expect.stringContaining('no b')]);
});

test('a reducer that clones a Table is refused, in a command and in a replay', async () => {
  const board = (copy: (state: object) => object) =>
    developmentMode(
      defineMachine<object, string, null>({
        name: 'board',
        initial: { cards: new Table([['a', {}]]) },
        apply: (state, title) => ({ state: { ...copy(state), title }, result: null }),
      }),
    );
  const tabs = new Tabs();
  const group = await tabs.opened(tabs.open(0).create(board(structuredClone), signalingUrl));
  const problem = expect.stringContaining('state.cards is no longer a Table') as string;
  await expect(tabs.outcome(group.propose('Plan'))).rejects.toMatchObject({ code: 'REJECTED', message: problem });
  board((state) => state);
  expect([JSON.stringify(group.state), warnings]).toEqual(['{"cards":{"a":{}},"title":"Plan"}', []]);
  board(structuredClone);
  expect(JSON.stringify(group.state)).toBe('{"cards":{"a":{}}}');
});
