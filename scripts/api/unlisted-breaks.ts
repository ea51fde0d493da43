/** Compares the breaking changes that `npm run api` has found with those that the changelog lists. */
import type { Break } from './breaks.ts';

/**
 * Returns the breaks that no entry since a release names, in backticks and under the heading "Breaking changes".
 * @param release the start of the commit that the release's own entry names
 */
export function unlistedBreaks(breaks: readonly Break[], changelog: string, release: string): readonly Break[] {
  const entries = changelog.split(/^## /m);
  const releaseAt = entries.findIndex((entry) => entry.includes(`Commit \`${release}`));
  if (releaseAt === -1)
    throw new Error(`The changelog's entry for the previous release lacks "Commit \`${release}\`."`);
  const listed = entries
    .slice(0, releaseAt)
    .flatMap((entry) => entry.split(/^### /m))
    .filter((section) => section.startsWith('Breaking changes'))
    .join('');
  return breaks.filter(({ names }) => !names.every((name) => listed.includes(`\`${name}\``)));
}
