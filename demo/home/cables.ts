/** The landing page's three members, and the cables between them. */
export const names = ['A', 'B', 'C'] as const;

/** A cable is named after its two ends. */
export const cables = ['AB', 'BC', 'AC'] as const;

export type Cable = (typeof cables)[number];

export const cablesOf = (name: string): readonly Cable[] => cables.filter((cable) => cable.includes(name));
