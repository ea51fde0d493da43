/** Stops a deployment if the package manager has kept an option that was meant for Wrangler. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { writeLines } from '../../../signaling-server/operations/output.ts';
import { Refusal } from '../../../src/vite/releases/refusal.ts';
import { readText } from '../../../src/vite/releases/saved-files.ts';

/** npm keeps every option before `--` for itself, so `npm run deploy --dry-run` would replace the live site. */
export function refuseSwallowedOptions(): void {
  const option = typedOption() ?? inheritedOption();
  if (option === undefined) return;
  throw new Refusal(
    `Nothing was deployed, because the package manager kept an option for itself, as ${option}.`,
    "Put Wrangler's options after --, as in: npm run deploy -- --dry-run",
    'Or run the command directly: npx flotilla deploy --dry-run',
  );
}

/** Returns an option of the package manager's command line, unless it only selects the project or silences npm. */
function typedOption(): string | undefined {
  const harmless = /^--((prefix|cwd|workspaces?|if-present|silent) |loglevel silent)/;
  const words = packageManagerWords();
  return words.find((word, i) => word.startsWith('-') && !harmless.test(`${word} ${words[i + 1]}`));
}

/** The options that tell npx whether to download a command. After `npm run`, `-n` may be meant as a dry run. */
const downloadOption = /^--(yes|no|no-yes|(prefer-)?offline)$/;

const before = (words: readonly string[], end: string): string[] => words.slice(0, [...words, end].indexOf(end));

/** Returns the part of the command line that the package manager has not passed on. pnpm and Yarn 4 drop nothing. */
function packageManagerWords(): string[] {
  const script = process.env.npm_lifecycle_event;
  if (script === undefined) return [];
  if (npmSetting('user_agent')?.startsWith('yarn/1.') === true) {
    const { original = [] } = JSON.parse(npmSetting('argv') ?? '{}') as { readonly original?: readonly string[] };
    return before(original, script);
  }
  if (process.env.npm_execpath?.endsWith('npm-cli.js') !== true) return [];

  // The command line of npx or `npm exec` names no script.
  const log = runningLog(script === 'npx' ? 'deploy' : script);
  if (log === undefined) {
    writeLines(process.stderr, 'npm has written no log, so only common options were checked for a missing --.');
  }
  const quoted = log?.match(/(?<= verbose argv ).*/)?.[0].match(/"(\\.|[^"\\])*"/g) ?? [];
  const words = quoted.map((word) => word.slice(1, -1));
  const kept = before(words, '--');
  return script === 'npx' ? kept.filter((word) => !downloadOption.test(word)) : kept;
}

/** Only npm's log has its command line. The environment mixes options with settings, and lacks some, such as `-e`. */
function runningLog(script: string): string | undefined {
  const folder = npmSetting('logs_dir') ?? join(npmSetting('cache') ?? '', '_logs');
  const newestFirst = existsSync(folder) ? readdirSync(folder).sort().reverse() : [];
  const logs = newestFirst.map((name) => readOrEmpty(join(folder, name)));
  const runsScript = (log: string): boolean => / verbose argv .*/.exec(log)?.[0].includes(`"${script}"`) === true;
  const running = logs.filter((log) => runsScript(log) && !log.includes(' verbose exit '));
  // Another project may be deploying at the same time.
  return running.find((log) => log.includes(projectNpmrc())) ?? running[0];
}

/** Returns a common option of Wrangler that is in npm's environment, as after `npm run outer-script --dry-run`. */
function inheritedOption(): string | undefined {
  const npmrc = [projectNpmrc(), npmSetting('userconfig'), npmSetting('globalconfig')].map(readOrEmpty).join('\n');
  const isSetting = (name: string): boolean => name !== 'dry-run' && new RegExp(`^\\s*${name}\\s*=`, 'm').test(npmrc);
  const common = ['dry-run', 'dryrun', 'name', 'env', 'config', 'outdir', 'route', 'domain', 'var', 'keep-vars'];
  const name = common.find((each) => Boolean(npmSetting(each.replace('-', '_'))) && !isSetting(each));
  return name === undefined ? undefined : `--${name}`;
}

function npmSetting(name: string): string | undefined {
  const variable = `npm_config_${name}`;
  return process.env[variable] ?? process.env[variable.toUpperCase()];
}

function projectNpmrc(): string {
  return join(npmSetting('local_prefix') ?? '', '.npmrc');
}

function readOrEmpty(file = ''): string {
  try {
    return readText(file);
  } catch {
    return '';
  }
}
