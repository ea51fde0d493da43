/** The edits that `flotilla release --adopt` prints. It makes none of them, because the files are the developer's. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { indexFiles } from '../../../src/vite/releases/index-file.ts';
import { packageManagerOf } from '../../../src/vite/releases/package-manager.ts';
import { installSpecOf } from '../../../src/vite/releases/packages.ts';
import { pathFrom, shown } from '../../../src/vite/releases/refusal.ts';
import type { ReleaseRecord } from '../../../src/vite/releases/release.ts';
import { readText } from '../../../src/vite/releases/saved-files.ts';
import { defaultSettings } from '../../../src/vite/releases/settings.ts';
import { quoted } from '../../../src/vite/releases/source-module.ts';
import { isTypeScript } from '../../../src/vite/releases/syntax.ts';
import type { WorkingRules } from '../../../src/vite/releases/working-rules.ts';
import { uncheckedTypes } from './examination.ts';
import type { ViteProject } from './vite-project.ts';

/** Returns the first line that matches, as a diff; nothing if the file has none. */
function changeLine(file: string | undefined, pattern: RegExp, change: (line: string) => string): string[] {
  const lines = file !== undefined && existsSync(file) ? readText(file).split('\n') : [];
  const line = lines.find((each) => pattern.test(each));
  return line === undefined ? [] : [`-${line}`, `+${change(line)}`];
}

function pluginEdit({ config }: ViteProject, working: WorkingRules): string[] {
  const options = working.export === defaultSettings.export ? '' : `, { export: ${quoted(working.export)} }`;
  const plugin = `releases(${quoted(pathFrom(config.root, working.file))}${options})`;
  const file = config.configFile;
  const importLine = "+import { releases } from 'flotilla/vite';";
  if (file === undefined) {
    const heading =
      "In a new vite.config.js, or among your framework's plugins for Vite, add the check of every build:";
    return [heading, importLine, `+export default { plugins: [${plugin}] };`];
  }
  const imported = changeLine(file, /^import \{.*\} from .flotilla\/vite/, (line) =>
    line.replace(/ ?\}/, ', releases$&'),
  );
  const listed = changeLine(file, /\bplugins: \[/, (line) =>
    line.replace(/plugins: \[/, (start) => `${start}${plugin},${line.trimEnd().endsWith('[') ? '' : ' '}`),
  );
  return [
    `In ${shown(file)}, add the plugin, which checks every build:`,
    ...(imported.length > 0 ? imported : [importLine]),
    ...(listed.length > 0 ? listed : [`+  plugins: [${plugin}],`]),
  ];
}

function deployEdit(): string[] {
  if (existsSync('package.json') && /flotilla (release|deploy)/.test(readText('package.json'))) return [];
  const script = /"deploy"\s*:\s*"/;
  const changed = changeLine('package.json', script, (line) => line.replace(script, '$&flotilla release && '));
  if (changed.length === 0) return ['Run `npx flotilla release` before each deployment.'];
  return ['In package.json, release before each deployment. A dry run of this script then releases too:', ...changed];
}

/** Returns the command that fixes the versions of packages, so that `npm update` leaves them. */
function pinEdit({ packages }: ReleaseRecord): string[] {
  const specs = Object.entries(packages).map((entry) => installSpecOf(...entry));
  if (specs.length === 0) return [];
  return ['Pin the packages that the rules import:', `${packageManagerOf(process.cwd()).add} ${specs.join(' ')}`];
}

function testEdit(): string[] {
  const file = readdirSync('.').find((name) => /^playwright\.config\.m?[jt]s$/.test(name));
  const flags = '--mode test --outDir test-results/site';
  const changed = changeLine(file, /vite build(?![^&]*--mode test).*vite preview/, (line) =>
    line.replace('vite build', `$& ${flags}`).replace(/vite preview( --mode test)?/, `vite preview ${flags}`),
  );
  if (changed.length > 0) return [`In ${file}, let the tests build the working file:`, ...changed];
  return [`If your tests use a build, pass \`${flags}\` to \`vite build\` and \`vite preview\`.`];
}

export function adoptionEdits(project: ViteProject, working: WorkingRules, adopted: ReleaseRecord): string[] {
  const index = shown(indexFiles(working.folder)[0] ?? join(working.folder, 'index.ts'));
  const edits = [
    project.hasPluginFor(working) ? [] : pluginEdit(project, working),
    deployEdit(),
    testEdit(),
    pinEdit(adopted),
    [
      'Unless your page already does, call `trackSync(group)` or `group.upgrade({ timeoutMs: Infinity })` on each group.',
    ],
    [
      `A backend that Vite does not build must import \`${working.export}\` from ${index}, and run`,
      `\`npx flotilla release --check-folder ${shown(working.folder)}\` before it starts.`,
    ],
  ].filter((edit) => edit.length > 0);
  return [
    'Nothing can check that this source and its packages are the deployed ones. If they are not, delete that folder and',
    'the index, check out the deployed commit, run `npm ci`, update only Flotilla, and adopt again.',
    ...(isTypeScript(working.file) ? [] : [uncheckedTypes('the rules are JavaScript')]),
    '',
    'Now make these edits:',
    ...edits.flatMap(([first, ...rest], i) => ['', `${i + 1}. ${first}`, ...rest.map((line) => `   ${line}`)]),
    '',
  ];
}
