/** What `flotilla release` says about arithmetic and formatters that differ between browsers, even under a seal. */
import { describe, expect, test } from 'vitest';
import { checkUnpinnedInput } from '../../../src/vite/releases/unpinned-input.ts';
import { FrozenProject } from './frozen-project.ts';

/** `head` is on the first line, and the body of the rules on the second. */
const projectWith = (head: string, body: string, helpers = ''): FrozenProject =>
  new FrozenProject({
    'src/rules.ts': `${head}\nexport const machine = (it) => { ${body} };`,
    'src/helpers.ts': helpers,
  });

const check = (project: FrozenProject, drafts: string[] = []): Promise<string[]> =>
  checkUnpinnedInput(project.working(), drafts, { pinned: true, region: 'group' });

describe('the operator `**`', () => {
  test.each([
    'return 1.05 ** it.years;',
    'return 2 ** it;',
    'return it ** 3;',
    'return it ** 0.5;',
    'return 10 ** -5;',
    'let sum = it; sum **= 3; return sum;',
    'const a = b + 1, b = a * 2; return a ** b;',
    'const raise = (x, y) => x ** y; return [raise(2n, 3n), raise(it, it)];',
  ])('is refused in %s', async (body) => {
    await expect(check(projectWith('', body))).rejects.toThrow(/rules.ts:2 uses `\*\*`.*Use `Math.pow`/);
  });

  test.each([
    'return it.x ** 2 + (it.y - 1) ** 2;',
    'let sum = it; sum **= 2; return sum;',
    'return [2 ** 53, 10 ** 6, (-1) ** 3, 2 ** -52];',
    'return String(it.base ** 3n);',
    'const base = BigInt(it.base); return String((base + base) ** it.times);',
    'return Math.pow(1.05, it.years);',
  ])('is accepted in %s', async (body) => {
    expect(await check(projectWith('', body))).toEqual([]);
  });

  test('gets no advice that would fail while a module loads', async () => {
    const project = projectWith('const rate = 1.05 ** 10;', 'return rate;');
    await expect(check(project)).rejects.toThrow(/rules.ts:1 uses `\*\*`.*Write the result as a number/);
  });

  test('is refused in a helper and in `migrate`, but not in a function of the page', async () => {
    const helpers = 'export const most = 3, grow = (x) => 1.5 ** x;\nexport const migrate = (x) => x ** 7;';
    const using = (body: string) => projectWith("import { grow, most } from './helpers.ts';", body, helpers);
    await expect(check(using('return grow(it);'))).rejects.toThrow('helpers.ts:1 uses');
    const project = using('return most;');
    expect(await check(project)).toEqual([]);
    await expect(check(project, [project.at('src/helpers.ts')])).rejects.toThrow('helpers.ts:2 uses');
  });
});

describe('an approximated function of `Math`', () => {
  test.each([
    ['saves', 'const saved = Math.sin;'],
    ['saves', "const saved = { wave: Math['sin'] };"],
    ['saves', 'const { floor, sin: saved } = Math;'],
    ['saves', 'const M = Math, saved = [0, 1].map(M.sin);'],
    ['saves', 'const tools = () => ({ sin: Math.sin }), saved = tools();'],
    ['calls', 'const saved = Math.sin(1);'],
    ['calls', 'const saved = Array.from({ length: 360 }, (_, i) => Math.sin(i));'],
  ])('is refused if a module %s it: %s', async (verb, head) => {
    await expect(check(projectWith(head, 'return saved;'))).rejects.toThrow(`rules.ts:1 ${verb} \`Math.sin\` while`);
  });

  test.each([
    ['', 'const { sin } = Math; return [sin(it), it.map(Math.cos)];'],
    ['const M = Math, wave = (x) => M.sin(x);', 'return wave(it);'],
    ['const { floor, sqrt, PI } = Math, root = Math.sqrt(2);', 'return [floor, sqrt, PI, root];'],
    ['const most = Math.pow(2, 31);', 'return most;'],
    ['const Math = { sin: 1 }, { sin } = Math;', 'return [sin, Math.sin];'],
    ['export const forThePage = Math.sin;', 'return it;'],
    ['const a = a.b, { c } = c;', 'return [a, c];'],
  ])('is accepted in %s %s', async (head, body) => {
    expect(await check(projectWith(head, body))).toEqual([]);
  });
});

describe('a formatter that a module creates', () => {
  test.each([
    ['time zone', "const made = new Intl.DateTimeFormat('en-CA');"],
    ['time zone', "const style = { weekday: 'long' }, made = Intl.DateTimeFormat('en-CA', { ...style });"],
    ['locale and time zone', 'const { DateTimeFormat } = Intl, made = new DateTimeFormat();'],
    ['locale', "const made = new Intl.DateTimeFormat(undefined, { timeZone: 'UTC' });"],
    ['locale', 'const made = new Intl.Collator().compare;'],
    ['locale', 'const made = new Intl.NumberFormat([]);'],
    ['locale', 'const made = new Intl.PluralRules(navigator.language);'],
    ['locale', 'function create() { return new Intl.Collator(); } const made = create();'],
  ])("is refused for the user's %s: %s", async (missing, head) => {
    await expect(check(projectWith(head, 'return made;'))).rejects.toThrow(`gets each user's own ${missing}. Write`);
  });

  test.each([
    "const made = new Intl.DateTimeFormat('en-US', { timeZone: 'Europe/Berlin', weekday: 'long' });",
    "const timeZone = 'UTC', base = { timeZone }, made = new Intl.DateTimeFormat(['de'], { ...base } as const);",
    "const made = ['en', 'de'].map((locale) => new Intl.Collator(locale));",
    'const made = () => new Intl.DateTimeFormat();',
    'const made = 1; export const forThePage = new Intl.NumberFormat();',
  ])('is accepted in %s', async (head) => {
    expect(await check(projectWith(head, 'return made;'))).toEqual([]);
  });
});

test('an existing release with all of these still builds, under its fingerprint', async () => {
  const project = projectWith('const { sin } = Math, order = new Intl.Collator();', 'return [sin, order, it ** it];');
  expect(await project.freeze()).toBe(await project.check());
});
