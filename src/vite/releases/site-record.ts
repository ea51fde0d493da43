/**
 * The file in which `flotilla deploy` records where it has published a project. **It is a stored format:** a JSON
 * object with the URL of each target. A target is `default`, or the options that select a Worker, such as `--env test`.
 */
import { existsSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { sortedEntries } from './digest.ts';
import { lastCommittedBytes } from './git.ts';
import { Refusal, shown } from './refusal.ts';
import { readJson } from './saved-files.ts';
import { isSiteUrl, type ViteConfig } from './settings.ts';

export const defaultTarget = 'default';

export const siteRecordOf = ({ configFile, root }: Pick<ViteConfig, 'configFile' | 'root'>): string =>
  join(configFile === undefined ? root : dirname(configFile), 'flotilla-sites.json');

const isSiteRecord = (value: unknown): value is Readonly<Record<string, string>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value) && Object.values(value).every(isSiteUrl);

/**
 * Returns the URLs by target. A checkout from before the first deployment lacks the file, so Git is asked for it.
 * @throws Refusal
 */
export function recordedSites(file: string): Readonly<Record<string, string>> {
  const bytes = existsSync(file) ? undefined : lastCommittedBytes(file);
  if (bytes === null) return {};
  const sites = readJson(file, { bytes });
  if (isSiteRecord(sites)) return sites;
  throw new Refusal(
    `${shown(file)} is invalid: it is no object of URLs.`,
    `Correct it, as in { "${defaultTarget}": "https://example.com" }.`,
  );
}

/** Returns whether the file has changed. */
export function recordSite(file: string, target: string, url: string): boolean {
  const sites = recordedSites(file);
  if (existsSync(file) && sites[target] === url) return false;
  const sorted = Object.fromEntries(sortedEntries({ ...sites, [target]: url }));
  writeFileSync(file, `${JSON.stringify(sorted, null, 2)}\n`);
  return true;
}
