/** Lets the plugin `flotilla` refuse a build that would ignore a project's releases. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Refusal, shown } from './refusal.ts';
import { readText } from './saved-files.ts';
import { defaultSettings, indexMark, settingsIn, type ViteConfig } from './settings.ts';

/** @throws Refusal if the usual folder has releases, and the build lacks their plugin */
export function refuseIgnoredReleases(config: ViteConfig): void {
  if (config.command !== 'build' || settingsIn(config).length > 0) return;
  const folder = join(config.root, defaultSettings.folder);
  const isIndex = (path: string): boolean => existsSync(path) && readText(path).includes(indexMark);
  if (!['index.ts', 'index.js'].some((name) => isIndex(join(folder, name)))) return;
  throw new Refusal(
    `This build would ignore ${shown(folder)}, and run rules that nothing has checked.`,
    "Import `releases` from 'flotilla/vite', add it to Vite's plugins with the file of your machine, and build again.",
  );
}
