/** Finds the alternatives of a glob or a regular expression that match no file, for `npm run check:paths`. */
import { createFilter } from 'vite';

/** Replaces each group by each of its alternatives. `group` matches an innermost group, and captures its content. */
function expand(pattern: string, group: RegExp, separator: string): string[] {
  const [, content] = group.exec(pattern) ?? [];
  if (content === undefined) return [pattern];
  const alternatives = content.split(separator).map((alternative) => pattern.replace(group, () => alternative));
  return [...new Set(alternatives.flatMap((alternative) => expand(alternative, group, separator)))];
}

/** A glob may also name a folder. Of a final list of extensions, such as `.{ts,tsx}`, one has to match. */
export function unmatchedGlobs(glob: string, files: readonly string[]): string[] {
  return expand(glob, /(?<!\.)\{([^{}]*)\}/, ',').filter((alternative) => {
    const matches = createFilter([alternative, `${alternative}/**`], null, { resolve: false });
    return !files.some(matches);
  });
}

/** An optional group has to match too. */
export function unmatchedExpressions(source: string, files: readonly string[]): string[] {
  return expand(source, /\(([^()]*)\)\??/, '|').filter((alternative) => {
    const expression = new RegExp(alternative);
    return !files.some((file) => expression.test(file));
  });
}
