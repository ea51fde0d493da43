/** What `flotilla release` says about packages for dates. */
import { describe, expect, test } from 'vitest';
import { checkUnpinnedInput } from '../../../src/vite/releases/unpinned-input.ts';
import { FrozenProject } from './frozen-project.ts';

const packages = ['temporal-polyfill', '@js-temporal/polyfill', '@internationalized/date', 'luxon'];

function projectWith(head: string, body: string, time = ''): FrozenProject {
  const project = new FrozenProject({
    'src/rules.ts': `${head}\nexport const machine = (it) => { ${body} };`,
    'src/time.ts': time,
  });
  for (const name of packages) {
    project.install(name, { version: '1.0.0', sideEffects: false }, '');
    project.write({ [`node_modules/${name}/fns/Now.js`]: '', [`node_modules/${name}/fns/PlainDate.js`]: '' });
  }
  return project;
}

const check = (project: FrozenProject, options = {}, drafts: string[] = []): Promise<string[]> =>
  checkUnpinnedInput(project.working(), drafts, { pinned: true, region: 'utc', ...options });

describe('an imported `Temporal.Now`', () => {
  const named = "import { Temporal } from 'temporal-polyfill';";
  const namespace = "import * as all from '@js-temporal/polyfill';";
  const own = "import { T } from './time.ts';";
  const ownNamespace = "import * as time from './time.ts';";

  /** `$` stands for a member of `Temporal`. */
  const ways: [string, string, string?][] = [
    [named, 'return Temporal.$.get();'],
    [named, "return (Temporal as any)?.['$'].get();"],
    [named, 'const { $ } = Temporal; return $.get();'],
    [named, 'switch (it) { case 1: const T = Temporal, { $: { get } } = T; return get(); }'],
    [named, 'return (T = Temporal) => T.$.get();'],
    [named, 'return ({ at = Temporal.$.get() }) => at;'],
    ["import { Temporal as T } from '@js-temporal/polyfill';", 'return T.$.get();'],
    ["import all from '@js-temporal/polyfill';", 'return all.Temporal.$.get();'],
    [namespace, 'return all.Temporal.$.get();'],
    [`${namespace} const { Temporal: T } = all;`, 'return T.$.get();'],
    [`${namespace} const { Temporal: { $: part } } = all;`, 'return part.get();'],
    ["import * as part from 'temporal-polyfill/fns/$';", 'return part.get();'],
    ["import { get } from 'temporal-polyfill/fns/$';", 'return get();'],
    [own, 'return T.$.get();', "export { Temporal as T } from 'temporal-polyfill';"],
    [own, 'return T.$.get();', `${named} ${namespace} export const T = Temporal ? Temporal : all.Temporal;`],
    [own, 'return T.$.get();', `${named} export const T = null ?? Temporal;`],
    [own, 'return T.Temporal.$.get();', "export * as T from 'temporal-polyfill';"],
    [ownNamespace, 'return time.Temporal.$.get();', "export * from 'temporal-polyfill';"],
    [ownNamespace, 'return time.$.get();', `${named} export const { Now, PlainDate } = Temporal;`],
    [ownNamespace, 'const { T } = time; return T.$.get();', `${named} export { Temporal as T };`],
    ["import T from './time.ts';", 'return T.$.get();', `${named} export default Temporal;`],
    ["import time from './time.ts';", 'return time.Temporal.$.get();', `${named} export default { Temporal };`],
  ];

  test.each(ways)('is refused, unlike the rest of `Temporal`: %s %s %s', async (head, body, time = '') => {
    const using = (name: string) => projectWith(head.replaceAll('$', name), body.replaceAll('$', name), time);
    await expect(check(using('Now'))).rejects.toThrow('src/rules.ts is part of the rules and uses `Temporal.Now`');
    expect(await check(using('PlainDate'))).toEqual([]);
  });

  test.each<[string, string, string?]>([
    [named, 'return [Temporal.Instant, (Temporal) => Temporal.Now];'],
    [named, 'const clock: typeof Temporal.Now = it; return [clock.Now, Temporal[it]];'],
    [named, 'return it.default(() => Temporal.Now.instant());'],
    [`${named} enum When { Now }`, 'return [Temporal.Instant, When.Now];'],
    [own, 'return T;', `${named} export const T = Temporal.Instant, now = () => Temporal.Now.instant();`],
    [own, 'return T;', `${named} export const T = Temporal.Instant, clock = Temporal.Now;`],
    ["import { Temporal } from './time.ts';", 'return Temporal.Now;', 'export const Temporal = { Now: 0 };'],
    ['const a = { b: a.b }, c = d, d = c;', 'return [a.b.Now, c.Now];'],
  ])('is not seen in %s %s %s', async (head, body, time) => {
    expect(await check(projectWith(head, body, time))).toEqual([]);
  });

  test('is refused while a module loads, and in `migrate`', async () => {
    const loading = projectWith(`${named} const start = Temporal.Now.instant();`, 'return start;');
    await expect(check(loading)).rejects.toThrow('uses `Temporal.Now` while it loads');
    const project = projectWith('', '', `${named} export const migrate = () => Temporal.Now.instant();`);
    await expect(check(project, {}, [project.at('src/time.ts')])).rejects.toThrow('uses `Temporal.Now`, which');
  });

  test('is accepted in the build of an existing release', async () => {
    const project = projectWith(named, 'return Temporal.Now.instant();');
    expect(await project.freeze()).toBe(await project.check());
  });
});

describe('the built-in `Temporal.Now`', () => {
  test.each([
    ['', 'return Temporal.Now.plainDateISO().day;'],
    ['', 'const { Now } = Temporal; return Now.instant();'],
    ['const T = Temporal;', 'return T.Now.instant();'],
  ])('is accepted where the seal pins it: %s %s', async (head, body) => {
    expect(await check(projectWith(head, body))).toEqual([]);
    await expect(check(projectWith(head, body), { pinned: false })).rejects.toThrow('Remove `pinned: false`');
  });

  test.each([
    'const saved = Temporal.Now;',
    'const saved = Temporal.Now.instant();',
    'const { Now: saved } = Temporal;',
    'const { Now: { instant: saved } } = Temporal;',
    'const read = () => Temporal.Now.instant(), saved = read();',
  ])('is refused while a module loads: %s', async (head) => {
    await expect(check(projectWith(head, 'return saved;'))).rejects.toThrow('`Temporal.Now` while it loads');
  });
});

describe('the remedy for `@internationalized/date`', () => {
  const time = `import { parseDate } from '@internationalized/date';
    export const parse = (text) => parseDate(text), most = 3;`;
  const head = "import { most, parse } from './time.ts';";

  test('is a warning', async () => {
    const warnings = await check(projectWith(head, 'return parse(it);', time));
    expect(warnings).toEqual([expect.stringMatching(/^Warning: .*@internationalized\/date.*setLocalTimeZone/)]);
  });

  test('is left out with `utc: false`, or if only the page uses the package', async () => {
    expect(await check(projectWith(head, 'return parse(it);', time), { region: 'own' })).toEqual([]);
    expect(await check(projectWith(head, 'return most;', time))).toEqual([]);
  });
});

test.each(['luxon', '@internationalized/date'])("%s is refused in rules that have the group's region", async (name) => {
  const time = `import { read } from '${name}'; export const parse = (text) => read(text), most = 3;`;
  const using = (body: string) => projectWith("import { most, parse } from './time.ts';", body, time);
  const options = { region: 'group' };
  await expect(check(using('return parse(it);'), options)).rejects.toThrow(new RegExp(`use ${name}, .*utc: false`));
  expect(await check(using('return parse(it);'), { region: 'own' })).toEqual([]);
  expect(await check(using('return most;'), options)).toEqual([]);
});
