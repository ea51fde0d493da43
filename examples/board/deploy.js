/**
 * `npm run deploy`: passes its arguments to `wrangler deploy`, which builds the page and publishes it with the Worker.
 * Wrangler is downloaded on first use, because it needs a newer Node than the rest of the project.
 */
import { spawnSync } from 'node:child_process';

const args = process.argv.slice(2);
const [major, minor] = process.versions.node.split('.').map(Number);
const isTooOld = major < 22 || (major === 22 && minor < 19);

if (isTooOld) {
  console.error(`Deploying needs Node 22.19 or newer for Cloudflare's Wrangler, and this is Node ${process.version}.`);
  if (!args.includes('--dry-run')) {
    console.error('Install it from https://nodejs.org, and run `npm run deploy` again.');
    process.exit(1);
  }
  console.error('This dry run uses an older Wrangler.');
}

const wrangler = isTooOld ? 'wrangler@4.86' : 'wrangler@4';
const options = { stdio: 'inherit', shell: process.platform === 'win32' };
const { status, error } = spawnSync('npx', ['--yes', wrangler, 'deploy', ...args], options);
if (error) throw error;
process.exit(status ?? 1);
