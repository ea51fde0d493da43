/** A release keeps its fingerprint under tools that change the code of its working file. */
import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { at } from '../../../scripts/shared/pages.ts';
import { checkFolder } from '../../../src/vite/releases/check.ts';
import { FrozenProject } from '../../vite/releases/frozen-project.ts';

const oxlint = ['oxlint', '--fix', '--deny', 'prefer-const'];
const withLet = 'export const machine = () => { let sum = 1; return sum; };';

test.each([
  ['a variable that could be constant', oxlint, withLet],
  ['a comment that enables the linter', oxlint, `/* eslint-enable */\nconst text = '/* eslint-enable */';\n${withLet}`],
  ['CSS in a template', ['oxfmt'], 'const css = String.raw;\nexport const machine = css`a{color:red}`;'],
  ['HTML in a template', ['oxfmt'], 'export const machine = /* HTML */ `<p   id=a>b</p>`;'],
  ['quotes in an enum', ['oxfmt'], "enum Size { 'small' }\nexport const machine = Size;"],
])('survives a hook with %s', async (_, [tool, ...args], source) => {
  const project = new FrozenProject({ 'src/rules.ts': source, '.oxfmtrc.json': '{ "endOfLine": "crlf" }' });
  const id = await project.freeze();
  const command = [at(`node_modules/${tool}/bin/${tool}`), ...args, 'src', 'releases'];
  const { status, stdout, stderr } = spawnSync(process.execPath, command, { cwd: project.root, encoding: 'utf8' });
  expect(status, stdout + stderr).toBe(0);
  expect(await project.firstId()).not.toBe(id);
  const { folder, installed } = project.working();
  expect((await checkFolder(folder, installed))?.head.id).toBe(id);
});

test('tells Biome to leave the scripts, and the order of keys in JSON data', async () => {
  const source = "import prices from './prices.json'; export const machine = prices;";
  const project = new FrozenProject({ 'src/rules.ts': source, 'src/prices.json': '{ "tea": 2, "cake": 3 }' });
  const folder = `releases/${await project.freeze()}`;
  expect(project.read(`${folder}/rules.ts`).match(/(?<=biome-ignore-all )\w+/g)).toEqual(['lint', 'assist', 'format']);
  expect(JSON.parse(project.read(`${folder}/biome.json`))).toMatchObject({ root: false, assist: { enabled: false } });
});
