/**
 * `npm run deploy`: freezes the rules if they have changed, and passes its arguments to `wrangler deploy`, which builds
 * the page and publishes it with the Worker.
 */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { refuseSwallowedOptions } from './deploy/swallowed-options.js';
import { chooseWrangler } from './deploy/wrangler-version.js';

// pnpm and Yarn also pass on the `--` that npm needs, and Wrangler reads no options after it.
const args = process.argv.slice(2).filter((arg) => arg !== '--');
const isDryRun = args.some((arg) => /^--dry-?run(=true)?$/i.test(arg));
const isHelp = args.some((arg) => /^(-h|-v|--help|--version)$/.test(arg));
const release = ['--no', '--', 'flotilla', 'release'];

refuseSwallowedOptions();
const wrangler = ['--yes', chooseWrangler(isDryRun), 'deploy', ...args];

if (isHelp) {
  run(wrangler);
} else if (isDryRun) {
  run([...release, '--dry-run']);
  const canBuild = !existsSync('releases') || npx([...release, '--check'], 'ignore') === 0;
  if (canBuild) run(wrangler);
  else console.log('This dry run ends without Wrangler, because changed rules are built only after their release.');
} else {
  run(['--no', '--', 'tsc']); // a release is permanent, so code that does not compile must not become one
  run(release);
  run(wrangler);
  run([...release, '--check']); // repeats the reminder to commit, below Wrangler's output
}

/** Runs a step of the deployment, and exits if it fails. */
function run(command) {
  const status = npx(command, 'inherit');
  if (status !== 0) process.exit(status ?? 1);
}

function npx(command, stdio) {
  const { status, error } = spawnSync('npx', command, { stdio, shell: process.platform === 'win32' });
  if (error) throw error;
  return status;
}
