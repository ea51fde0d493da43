/** Reads which breaking changes the changelog lists, so that `npm run api` accepts them. */

/**
 * Returns each text in backticks under the heading "Breaking changes", in the entries since a release.
 * @param release the start of the commit that the release's own entry names
 */
export function listedNames(changelog: string, release: string): ReadonlySet<string> {
  const entries = changelog.split(/^## /m);
  const releaseAt = entries.findIndex((entry) => entry.includes(`Commit \`${release}`));
  if (releaseAt === -1)
    throw new Error(`The changelog's entry for the previous release lacks "Commit \`${release}\`."`);
  const sections = entries.slice(0, releaseAt).flatMap((entry) => entry.split(/^### /m));
  const breaking = sections.filter((section) => section.startsWith('Breaking changes')).join('');
  return new Set([...breaking.matchAll(/`([^`]+)`/g)].map(([, name = '']) => name));
}
