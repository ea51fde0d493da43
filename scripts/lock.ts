/** `npm run check:lock`: checks that the lock file works on other machines. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { command } from './shared/command-line.ts';

/** The npm of Node 20. It rejects some lock files that npm 11 writes and accepts. */
const oldestNpm = 'npm@10.8.2';

/** Does a dry run of `npm ci` in a copy, because even a dry run overwrites `node_modules/.package-lock.json`. */
function isAccepted(): boolean {
  const copy = mkdtempSync(join(tmpdir(), 'flotilla-lock-'));
  try {
    for (const file of ['package.json', 'package-lock.json', 'signaling-server/package.json']) {
      cpSync(file, join(copy, file));
    }
    const line = `npx --yes ${oldestNpm} ci --dry-run --ignore-scripts --no-audit --no-fund --loglevel error`;
    return spawnSync(line, { cwd: copy, shell: true, stdio: ['ignore', 'ignore', 'inherit'] }).status === 0;
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
}

function fail(message: string): never {
  console.error(message);
  process.exit(1);
}

command(
  'npm run check:lock --',
  `Checks that package-lock.json has no download URLs, and that ${oldestNpm} accepts it.`,
).parse();

if (/"resolved": "[^"]*:\/\//.test(readFileSync('package-lock.json', 'utf8'))) {
  fail('package-lock.json has download URLs. Remove them with `npm install --omit-lockfile-registry-resolved`.');
}
if (!isAccepted()) fail(`\`npm ci\` fails with ${oldestNpm}.`);
console.log(`${oldestNpm} accepts package-lock.json.`);
