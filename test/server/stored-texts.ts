/** Searches the raw records of a server for texts. */
import { findTexts } from '../storage/raw-search.ts';

export type Row = readonly [key: string, value: Uint8Array];

/** Returns those of `texts` that any row has, also in a run of base64, as which a server stores bytes in its notes. */
export function textsIn(rows: readonly Row[], texts: readonly string[]): readonly string[] {
  const decoded = rows.flatMap(([key, value]) => {
    const runs =
      Buffer.from(value)
        .toString('latin1')
        .match(/[\w-]{24,}/g) ?? [];
    // A run can start with bytes that merely look like base64.
    return runs.flatMap((run) => [0, 1, 2, 3].map((at): Row => [key, Buffer.from(run.slice(at), 'base64url')]));
  });
  const found = findTexts([...rows, ...decoded], texts);
  return texts.filter((text) => found.some((one) => one.text === text));
}
