/** Reads the protocol rules of a page in docs/internals, and checks that each id has one meaning. */

export interface Rule {
  readonly id: string;
  readonly text: string;
  /** Issue threads of other projects, for a known bug. */
  readonly threads: readonly string[];
}

/** Returns a rule for each table row whose first cell is an id. */
export function readRules(page: string): Rule[] {
  const rows = page.matchAll(/^\| ([A-Z]\d+) +\| (.*?) +\|$/gm);
  return [...rows].map(([, id = '', text = '']) => ({
    id,
    text,
    threads: text.match(/[\w./-]+#\d+|openraft \w{8}/g) ?? [],
  }));
}

/** Returns the ids of the simulator's invariants, from table rows that begin like `| S14, S15 Outcomes |`. */
export function readInvariantIds(page: string): string[] {
  const rows = page.matchAll(/^\| ([A-Z]\d+(?:, [A-Z]\d+)*) /gm);
  return [...rows].flatMap(([, ids = '']) => ids.split(', '));
}

/** Describes each id that is defined more than once, as a rule or as an invariant. */
export function findDuplicates(rules: readonly Rule[], invariantIds: readonly string[]): string[] {
  const definitions = [
    ...rules.map(({ id }) => ({ id, kind: 'a rule' })),
    ...invariantIds.map((id) => ({ id, kind: 'an invariant of the simulator' })),
  ];
  const firstKinds = new Map<string, string>();
  const problems: string[] = [];
  for (const { id, kind } of definitions) {
    const firstKind = firstKinds.get(id);
    if (firstKind === undefined) firstKinds.set(id, kind);
    else problems.push(`${id} is defined as ${firstKind}, and again as ${kind}`);
  }
  return problems;
}
