/** Typed access to the members of a test cluster. */

/** Returns the first three members of a cluster. */
export function threeOf<Member>({ members }: { readonly members: readonly Member[] }): [Member, Member, Member] {
  const [a, b, c] = members;
  if (a === undefined || b === undefined || c === undefined) throw new Error('too few members');
  return [a, b, c];
}
