/** Compares the analysis with Node: whenever an edit of a random program changes its result, it needs a release. */
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { type Random, seededRandom } from '../../../src/core/random.ts';
import { reachedCode } from '../../../src/vite/releases/reached-code.ts';
import { FrozenProject } from './frozen-project.ts';

/** Each declares `NEW` as an object with a number `n`. `OLD` is an earlier one, and `#` a number. */
const declarations = [
  'const NEW = { n: # };',
  'const NEW = OLD;',
  'const NEW = { n: OLD.n + # };',
  'const NEW = { ...OLD };',
  'const { NEW = OLD } = {};',
  'var NEW = OLD; var NEW = { n: # };',
  'let NEW = OLD; NEW = { n: # };',
  'const NEW = { n: add(OLD, #) };',
  'const NEW = { n: #, unused: () => add(OLD, #) };',
  'const NEW = { n: #, [add(OLD, #)]() {} };',
  'const NEW = { get n() { return add(OLD, #); } };',
  'const NEW = { n: #, valueOf: () => add(OLD, #) };',
  'const NEW = { n: +OLD || # };',
  'const NEWsource = { get n() { return add(OLD, #); } }, NEW = { ...NEWsource };',
  'const NEWsource = { valueOf: () => add(OLD, #) }, NEW = { n: NEWsource * 2 };',
  'const NEW = { n: Math.abs(OLD) || # };',
  'const NEW = new Proxy({}, { get: (_, key) => (key === "n" ? add(OLD, #) : () => #) });',
  'const NEW = Object.freeze(OLD);',
  'const NEW = eval("OLD");',
  'class NEW { static n = add(OLD, #); }',
  'class NEW { static n = #; n = add(OLD, #); }',
  'class NEW { static n = #; static { add(OLD, #); } }',
];
const perFile = 3;
const fileNames = ['a', 'b', 'c'];
const count = perFile * fileNames.length;

function declare(random: Random, i: number): string {
  const old = random.below(Math.max(i, 1));
  const isImported = old < i - (i % perFile);
  const spellings = isImported ? [`v${old}`, `all.v${old}`, `all['v${old}']`] : [`v${old}`];
  const text = declarations[i === 0 ? 0 : random.below(declarations.length)] ?? '';
  return text
    .replaceAll('NEW', `v${i}`)
    .replaceAll('OLD', spellings[random.below(spellings.length)] ?? '')
    .replaceAll('#', () => String(random.below(1000)));
}

function writeProgram(project: FrozenProject, folder: string, lines: readonly string[], used: number): void {
  for (const [i, name] of fileNames.entries()) {
    const earlier = Array.from({ length: i * perFile }, (_, n) => `v${n}`);
    const from = `from './${fileNames[i - 1]}.mjs';`;
    const text = [
      i === 0 ? '' : `import { ${earlier.join()} } ${from} import * as all ${from} export * ${from}`,
      "const add = (to, n) => (Reflect.set(to, 'n', to.n * 2 + n), n);",
      ...lines.slice(i * perFile, (i + 1) * perFile).map((line) => `export ${line}`),
      name === fileNames.at(-1) ? `export const machine = () => v${used}.n;` : '',
    ];
    project.write({ [`${folder}/${name}.mjs`]: text.join('\n') });
  }
}

test('every edit that changes a result needs a release, and many others need none', { timeout: 120_000 }, async () => {
  const project = new FrozenProject();
  const programs: { file: string; digest: string }[] = [];
  for (let seed = 0; seed < 40; seed++) {
    const random = seededRandom(seed);
    const lines = Array.from({ length: count }, (_, i) => declare(random, i));
    const used = seed % 2 === 0 ? 0 : random.below(count);
    for (let i = 0; i < count; i++) {
      writeProgram(project, `${seed}-${i}`, i === 0 ? lines : lines.with(i, declare(random, i)), used);
      project.file = `./${seed}-${i}/c.mjs`;
      const { digest } = reachedCode(await project.working().trace(), 'machine');
      programs.push({ file: project.file, digest });
    }
  }
  project.write({
    'run.mjs': 'for (const file of process.argv.slice(2)) console.log((await import(file)).machine());',
  });
  const command = [project.at('run.mjs'), ...programs.map(({ file }) => file)];
  const results = execFileSync(process.execPath, command, { encoding: 'utf8' }).split('\n');

  const byDigest = new Map<string, string | undefined>();
  for (const [i, { file, digest }] of programs.entries()) {
    if (!byDigest.has(digest)) byDigest.set(digest, results[i]);
    expect(results[i], file).toBe(byDigest.get(digest));
  }
  expect(programs.length - byDigest.size).toBeGreaterThan(20);
  expect(new Set(results).size).toBeGreaterThan(80);
});
