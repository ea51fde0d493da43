/** Recognizes the log of a member that has only begun to copy a recovered group. */
import type { Index } from '../../../core/types.ts';
import type { Generation } from '../../../identity/group-generation.ts';

/**
 * Returns whether a log ends before the state from which its generation has started. A backup of an earlier generation
 * can have more commands than such a log, so the later generation alone is no reason to continue from it.
 */
export function isPartialLog(generation: Generation, lastIndex: Index, hasConfiguration: boolean): boolean {
  return !hasConfiguration && lastIndex < (generation.at(-1)?.index ?? 0);
}
