/** Finds the group that a change feed reads. */
import { invalid } from '../../arguments.ts';
import type { GroupId } from '../../ids.ts';
import type { ServerCore } from '../../node/serve/server-core.ts';

/**
 * Returns the only group of a name; null if it has none.
 * @throws RaftError INVALID_ARGUMENT if it has several
 */
export async function onlyGroupOf({ deps }: ServerCore): Promise<GroupId | null> {
  const [first, second] = await deps.index.all();
  if (second !== undefined) throw invalid('this name has several groups: pass `id`');
  return first?.[0] ?? null;
}
