/** The terms that `npm run check:words` rejects, each with its standard replacement. */
const retired: readonly (readonly [pattern: RegExp, replacement: string])[] = [
  [/\banew\b/gi, 'again, restart or force-recover'],
  [/\bin vain\b/gi, 'unsuccessfully'],
  [/\bpatience\b/gi, 'timeout or delay'],
  [/\bknock(?:s|ed|ing)?\b/gi, 'rejoin'],
  [/\bmend(?:s|ed|ing)?\b/gi, 'fix or repair'],
  [/\bfor good\b/gi, 'permanently'],
  [/\bturn(?:s|ed|ing)? away\b/gi, 'deny'],
];

export interface RetiredTerm {
  readonly term: string;
  readonly replacement: string;
}

/**
 * Finds retired terms in prose, also across the line breaks of a comment. Pinned names such as `turned-away` and
 * `maxVainBytes` do not match, and neither does any other compound identifier.
 */
export function findRetiredTerms(text: string): RetiredTerm[] {
  const unwrapped = text.replaceAll(/\n[ \t]*(?:\*|\/\/)?[ \t]*/g, ' ');
  return retired.flatMap(([pattern, replacement]) =>
    [...unwrapped.matchAll(pattern)].map(([term]) => ({ term, replacement })),
  );
}
