/** `npm run deploy`: publishes the demo and the documentation on Cloudflare, with the signaling Worker. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { command, usageError } from './shared/command-line.ts';

const description = `Builds the demo and the documentation, and publishes them with a signaling server at https://NAME.YOU.workers.dev.
It needs a Cloudflare account.`;

const { name, dryRun: isDryRun = false } = command('npm run deploy --', description)
  .option(
    '--name <name>',
    "the site's name: lowercase letters, digits and dashes. It replaces a Worker of that name in your account",
    'flotilla',
  )
  .option('--dry-run', 'only write the site and the Worker to dist/deploy. This needs no account')
  .parse()
  .opts();

// npm keeps an option that comes before `--`, and a dry run would then be a real deployment.
for (const option of ['name', 'dry-run']) {
  if (process.env[`npm_config_${option.replace('-', '_')}`] === undefined) continue;
  usageError(`npm took --${option} for its own option. Put -- before it: npm run deploy -- --${option}`);
}
// The name becomes a part of a host name. Cloudflare would refuse it only after the build.
if (!/^[a-z\d]([a-z\d-]{0,61}[a-z\d])?$/.test(name)) {
  usageError('--name takes up to 63 lowercase letters, digits and dashes, without a dash at either end');
}

const config = {
  name,
  main: '../../scripts/deploy/worker.ts',
  compatibility_date: '2026-04-01',
  compatibility_flags: ['nodejs_compat'],
  build: { command: 'npm run docs -- --worker' },
  assets: { directory: 'site', binding: 'FLOTILLA_ASSETS', not_found_handling: '404-page' },
  durable_objects: { bindings: [{ name: 'SIGNALING', class_name: 'SignalingObject' }] },
  migrations: [{ tag: 'v1', new_sqlite_classes: ['SignalingObject'] }],
};

// Wrangler writes its own files beside its configuration.
const folder = fileURLToPath(new URL('../dist/deploy', import.meta.url));
mkdirSync(folder, { recursive: true });
writeFileSync(join(folder, 'wrangler.json'), `${JSON.stringify(config, null, 2)}\n`);

const args = ['--yes', 'wrangler@4', 'deploy', ...(isDryRun ? ['--dry-run', '--outdir', 'upload'] : [])];
const { status, error } = spawnSync('npx', args, {
  cwd: folder,
  stdio: 'inherit',
  shell: process.platform === 'win32',
});
if (error) throw error;
process.exit(status ?? 1);
