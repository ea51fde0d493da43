/**
 * The file in which `flotilla deploy` records where it has published a project. **It is a stored format:** a JSON
 * object with the URL of each target. A target is `default`, or the options that select a Worker, such as `--env test`.
 */
import { existsSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { sortedEntries } from './digest.ts';
import { lastCommittedText } from './git.ts';
import { reasonOf, Refusal, shown } from './refusal.ts';
import { isSiteUrl, type ViteConfig } from './settings.ts';
import { readText } from './syntax.ts';

export const defaultTarget = 'default';

export const siteRecordOf = ({ configFile, root }: Pick<ViteConfig, 'configFile' | 'root'>): string =>
  join(configFile === undefined ? root : dirname(configFile), 'flotilla-sites.json');

/**
 * Returns the URLs by target. A checkout from before the first deployment lacks the file, so Git is asked for it.
 * @throws Refusal
 */
export function recordedSites(file: string): Readonly<Record<string, string>> {
  try {
    const sites = JSON.parse(existsSync(file) ? readText(file) : (lastCommittedText(file) ?? '{}')) as object;
    if (Array.isArray(sites) || !Object.values(sites).every(isSiteUrl)) throw new Error('it is no object of URLs');
    return sites as Record<string, string>;
  } catch (error) {
    throw new Refusal(
      `${shown(file)} is invalid: ${reasonOf(error)}.`,
      `Correct it, as in { "${defaultTarget}": "https://example.com" }.`,
    );
  }
}

/** Returns whether the file has changed. */
export function recordSite(file: string, target: string, url: string): boolean {
  const sites = recordedSites(file);
  if (existsSync(file) && sites[target] === url) return false;
  const sorted = Object.fromEntries(sortedEntries({ ...sites, [target]: url }));
  writeFileSync(file, `${JSON.stringify(sorted, null, 2)}\n`);
  return true;
}
