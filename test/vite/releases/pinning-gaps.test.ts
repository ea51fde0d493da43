/** What `flotilla release` says about the uses of the clock and of randomness that `pinned` does not make safe. */
import { expect, test } from 'vitest';
import { checkUnpinnedInput } from '../../../src/vite/releases/unpinned-input.ts';
import { FrozenProject } from './frozen-project.ts';

const helpers = `export const now = (): number => Date.now();
export function newList(at = now()) { return [at]; }
export const makeId = (prefix: string) => \`\${prefix}-\${now().toString(36)}\`;
export const coin = () => Math.random() - 0.5;
export const times = (count, make) => Array.from({ length: count }, () => make());
export const shuffle = (list, source) => list.toSorted(() => source.below(3) - 1);
export default { later: (ms) => new Date().getTime() + ms };`;

function projectWith(options: string, code = ''): FrozenProject {
  const rules = `import { defineMachine, developmentMode } from 'flotilla';
    import * as all from './helpers.ts';
    import time, { coin, makeId, newList, now, shuffle, times } from './helpers.ts';
    ${code}
    export const machine = developmentMode(
      defineMachine({ name: 'list', initial: [], apply: () => 0,
        ${options} }),
    );`;
  return new FrozenProject({ 'src/rules.ts': rules, 'src/helpers.ts': helpers });
}

const check = (project: FrozenProject, options = {}, drafts: string[] = []): Promise<string[]> =>
  checkUnpinnedInput(project.working(), drafts, { pinned: true, region: 'group', ...options });

const inDue = 'in `due`';
const inInitial = 'to build `initial`';
const inComparator = 'in the comparator';
const forId = 'for an id';

test.each<[string, string, string?]>([
  [inDue, 'due: () => ({ at: Date.now() + 1 })'],
  [inDue, 'due(list) { return list.map(() => all.now()); }'],
  [inDue, 'due', 'function due() { return time.later(1); }'],
  [inDue, '...timers(1)', 'const timers = (ms) => ({ due: () => now() + ms });'],
  [inInitial, 'initial: newList()'],
  [inInitial, 'initial', 'const initial = { lists: times(3, now) } as const;'],
  [inInitial, 'initial: (() => [Date()])()'],
  [inComparator, 'apply: (deck) => [...deck].sort(() => Math.random() - 0.5)'],
  [inComparator, 'apply: (deck) => deck.toSorted(coin)'],
  [inComparator, 'apply: (deck, _, { random }) => deck.toSorted(() => random.below(3) - 1)'],
  [inComparator, 'apply: (deck, _, context) => shuffle(deck, context.random)'],
  [forId, 'apply: () => ({ id: String(Date.now()) })'],
  [forId, "apply: () => ({ cardId: makeId('card') })"],
  [forId, 'apply() { const at = Date.now(); return { id: at, createdAt: at }; }'],
  [forId, 'apply(_, command) { const id = command.id ?? now(); return { id }; }'],
  [forId, 'apply(item, _, { author }) { item.id = author.id + Date.now(); }'],
  [forId, 'apply: (table, item) => table.set(`${Date.now()}`, item)'],
])('refuses a use %s: %s', async (problem, options, code) => {
  await expect(check(projectWith(options, code))).rejects.toThrow(problem);
});

test.each<[string, string?]>([
  ['apply: () => ({ createdAt: Date.now(), due: Date.now() + 1, paid: now() })'],
  ['apply: () => ({ dayId: Math.floor(Date.now() / 86_400_000) })'],
  ['apply: (list, _, { index }) => [{ id: `${now()}-${index}` }, { id: now() + "" + Math.random() }]'],
  ['apply(list) { let id = Date.now(); while (list.includes(id)) id++; return { id }; }'],
  ['apply: (Date) => ({ id: Date.now() })'],
  ['apply: reducers', 'const reducers = { prepare: () => ({ id: Date.now() }) };'],
  ['apply(deck) { const keys = deck.map(coin); return deck.toSorted((a, b) => keys[a] - keys[b]); }'],
  ['apply: now, due: ({ now }) => ({ at: new Date(now).getTime() })'],
  ['apply: now, due: (list) => newList(list.at)'],
  ['initial: game.initial, apply: game.move', 'const game = { initial: [], move: () => now() };'],
  ['initial: reduce(undefined, {})', 'const reduce = (list = [], { type }) => (type ? [now()] : list);'],
  ['initial: a(0), due: b', 'const a = (n) => ({ ...b(n.n), n: a(n).n }); const b = (n) => ({ ...a(n.n), ...b(n) });'],
])('accepts %s', async (options, code) => {
  expect(await check(projectWith(options, code))).toEqual([]);
});

test('names the lines as they are written', async () => {
  const project = projectWith('due: () => now()');
  const text = /src\/helpers.ts:1 \(through .*src\/rules.ts:7\) uses `Date.now` in `due`.*`context.time`/;
  for (const options of [{}, { region: 'utc' }, { pinned: false }])
    await expect(check(project, options)).rejects.toThrow(text);
});

test('refuses an unpinned clock in `due` without advising `pinned`', async () => {
  const refusal = await check(projectWith('due: () => now()'), { pinned: false }).catch(String);
  expect(refusal).toContain(inDue);
  expect(refusal).not.toContain('pinned');
});

test('refuses an id in a migration, but not in the conversion of a command', async () => {
  const project = projectWith('');
  project.write({
    'from.ts': `export const migrateCommand = () => ({ id: Date.now() });
      export const migrate = (list) => list.map(() => ({ id: Date.now() }));`,
  });
  const refusal = await check(project, {}, [project.at('from.ts')]).catch(String);
  expect(refusal).toContain('from.ts:2 uses');
  expect(refusal).not.toContain('from.ts:1');
});
