/** Unregisters a change feed, at the owner of its name. */
import { invalid } from '../../arguments.ts';
import type { GroupId } from '../../ids.ts';
import type { ServerCore } from '../hosting/server-core.ts';

export interface FeedRemoval {
  /** Null for the only group of the name that has such a feed. */
  readonly group: GroupId | null;
  readonly feed: string;
}

/**
 * Returns whether the feed was registered.
 * @throws RaftError INVALID_ARGUMENT if several groups match
 */
export async function removeFeed({ deps, feeds }: ServerCore, { group, feed }: FeedRemoval): Promise<boolean> {
  if (group !== null) return feeds.remove({ group, feed });
  const [first, second] = (await deps.index.all()).filter(([, entry]) => entry.feeds?.some(([name]) => name === feed));
  if (second !== undefined) throw invalid(`several groups of this name have the feed ${feed}: pass \`id\``);
  return first !== undefined && feeds.remove({ group: first[0], feed });
}
