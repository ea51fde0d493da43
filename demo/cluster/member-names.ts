/** The names that the members of a page's cluster can have. */
export const memberNames: readonly string[] = ['A', 'B', 'C', 'D', 'E'];

/** The members with which a cluster starts. */
export const firstNames: readonly string[] = memberNames.slice(0, 3);
