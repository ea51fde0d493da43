/** Stops a deployment if the package manager has kept an option that was meant for Wrangler. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** npm keeps every option before `--` for itself, so `npm run deploy --dry-run` would replace the live site. */
export function refuseSwallowedOptions() {
  const option = typedOption() ?? inheritedOption();
  if (option === undefined) return;
  console.error(`Nothing was deployed, because the package manager kept an option for itself, as ${option}.`);
  console.error("Put Wrangler's options after --, as in: npm run deploy -- --dry-run");
  console.error('Or run this script without the package manager: node deploy.js --dry-run');
  process.exit(2);
}

/** Returns an option of the package manager's command line, unless it only selects the project or silences npm. */
function typedOption() {
  const harmless = /^--((prefix|cwd|workspaces?|if-present|silent) |loglevel silent)/;
  const words = packageManagerWords();
  return words.find((word, i) => word.startsWith('-') && !harmless.test(`${word} ${words[i + 1]}`));
}

/** Returns the part of the command line that the package manager has not passed on. pnpm and Yarn 4 drop nothing. */
function packageManagerWords() {
  const script = process.env.npm_lifecycle_event;
  const agent = npmSetting('user_agent') ?? '';
  const before = (words, end) => words.slice(0, [...words, end].indexOf(end));
  if (agent.startsWith('yarn/1.')) return before(JSON.parse(npmSetting('argv') ?? '{}').original ?? [], script);
  if (script === undefined || !process.env.npm_execpath?.endsWith('npm-cli.js')) return [];

  const log = runningLog(script);
  if (log === undefined) console.error('npm has written no log, so only common options were checked for a missing --.');
  const quoted = log?.match(/(?<= verbose argv ).*/)[0].match(/"(\\.|[^"\\])*"/g) ?? [];
  const words = quoted.map((word) => word.slice(1, -1));
  return before(words, '--');
}

/** Only npm's log has its command line. The environment mixes options with settings, and lacks some, such as `-e`. */
function runningLog(script) {
  const folder = npmSetting('logs_dir') ?? join(npmSetting('cache') ?? '', '_logs');
  const newestFirst = existsSync(folder) ? readdirSync(folder).sort().reverse() : [];
  const logs = newestFirst.map((name) => readOrEmpty(join(folder, name)));
  const runsScript = (log) => / verbose argv .*/.exec(log)?.[0].includes(`"${script}"`);
  const running = logs.filter((log) => runsScript(log) && !log.includes(' verbose exit '));
  // Another project may be deploying at the same time.
  return running.find((log) => log.includes(projectNpmrc())) ?? running[0];
}

/** Returns a common option of Wrangler that is in npm's environment, as after `npm run outer-script --dry-run`. */
function inheritedOption() {
  const npmrc = [projectNpmrc(), npmSetting('userconfig'), npmSetting('globalconfig')].map(readOrEmpty).join('\n');
  const isSetting = (name) => name !== 'dry-run' && new RegExp(`^\\s*${name}\\s*=`, 'm').test(npmrc);
  const common = ['dry-run', 'dryrun', 'name', 'env', 'config', 'outdir', 'route', 'domain', 'var', 'keep-vars'];
  const name = common.find((each) => npmSetting(each.replace('-', '_')) && !isSetting(each));
  return name && `--${name}`;
}

function npmSetting(name) {
  const variable = `npm_config_${name}`;
  return process.env[variable] ?? process.env[variable.toUpperCase()];
}

function projectNpmrc() {
  return join(npmSetting('local_prefix') ?? '', '.npmrc');
}

function readOrEmpty(file) {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}
