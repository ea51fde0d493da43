/** What the build of a deployment checks beyond any other build: the live site, and the types. */
import { spawnSync } from 'node:child_process';
import { dirname, resolve } from 'node:path';
import type { BuildKind } from './build-kind.ts';
import { checkSite, liveSites, notChecked, unknownSiteWarning } from './live-site.ts';
import { findPackage } from './packages.ts';
import { checkPreview } from './preview-check.ts';
import { Refusal } from './refusal.ts';
import type { ReleaseSettings, ViteConfig } from './settings.ts';

/** The package's `bin`. */
const commandFile = 'dist/lib/src/node/cli.js';

/** Returns the target of the `flotilla deploy` that has started this build, if any. */
const deployTarget = (): string | undefined => process.env.FLOTILLA_DEPLOY_TARGET;

async function checkLiveSites(config: ViteConfig): Promise<void> {
  const sites = liveSites(config, process.env, deployTarget());
  if (sites.length === 0 && deployTarget() === undefined) config.logger.warn(`flotilla: ${unknownSiteWarning}`);
  for (const site of sites) await checkSite(config, process.env, site);
}

/** @throws Refusal if publishing this build would harm the live site */
export async function protectLiveSite(config: ViteConfig, kind: BuildKind): Promise<void> {
  const { env } = process;
  if (kind === 'production') await checkLiveSites(config);
  else if (kind === 'preview') checkPreview(config, env);
  else if (env.WRANGLER_COMMAND === 'deploy' && !env.FLOTILLA_BUILD) {
    config.logger.warn(`flotilla: ${notChecked}. To replace the live site, use \`npx flotilla deploy\`.`);
  }
}

/**
 * Runs `flotilla release --check`, because Vite reads no types. `flotilla deploy` has already compared them.
 * @throws Refusal
 */
export function checkTypes({ root, configFile, logger }: ViteConfig, settings: ReleaseSettings): void {
  if (deployTarget() !== undefined) return;
  if (configFile === undefined) {
    logger.warn('flotilla: Not checked: whether the types have changed, because Vite has no configuration file.');
    return;
  }
  const library = findPackage('flotilla', root);
  if (library === null) throw new Refusal('Flotilla is not in node_modules. Run `npm install`, and build again.');
  const command = resolve(library, commandFile);
  const machine = [resolve(root, settings.file), '--export', settings.export, '--config', configFile];
  // After `vite build FOLDER`, the root is neither the current directory nor named in the configuration.
  const cwd = resolve(dirname(configFile)) === resolve(root) ? root : process.cwd();
  const ended = spawnSync(process.execPath, [command, 'release', '--check', ...machine], { cwd, encoding: 'utf8' });
  if (ended.error) throw ended.error;
  if (ended.status !== 0) throw new Refusal(ended.stderr.trim() || '`flotilla release --check` has failed.');
  for (const line of ended.stdout.match(/^Not checked.*/gm) ?? []) logger.warn(`flotilla: ${line}`);
}
