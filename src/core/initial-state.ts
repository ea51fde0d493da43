/**
 * The state from which a replica starts: empty, or loaded from storage. A stored state that no correct execution could
 * have produced is rejected (D10).
 */
import { configurationFault, bootstrapConfiguration } from './configuration.ts';
import { InvariantViolation } from './invariant-violation.ts';
import type { Configuration, NodeId, PersistentState } from './types.ts';

/**
 * Returns the state of a new replica: an empty log and the initial configuration, which all members must share (M15).
 */
export function emptyState(voters: readonly NodeId[]): PersistentState {
  return {
    hardState: { term: 0, vote: null, commit: 0 },
    start: { index: 0, term: 0, configuration: bootstrapConfiguration(voters) },
    entries: [],
  };
}

/**
 * Checks that a stored state is consistent (D10).
 * @throws InvariantViolation describing the first inconsistency
 */
export function checkState({ hardState, start, entries, snapshot = null }: PersistentState): void {
  let { index, term } = start;
  let snapshotTerm = snapshot?.index === start.index ? start.term : undefined;
  for (const entry of entries) {
    if (entry.index !== index + 1 || entry.term < term) {
      throw violation(`stored entry ${entry.index} of term ${entry.term} cannot follow entry ${index} of term ${term}`);
    }
    ({ index, term } = entry);
    if (index === snapshot?.index) snapshotTerm = term;
  }
  if (hardState.commit < start.index || hardState.commit > index) {
    throw violation(`stored commit index ${hardState.commit} is outside the log (${start.index} to ${index})`);
  }
  if (hardState.term < term) throw violation(`stored term ${hardState.term} is below the log's last term ${term}`);
  checkConfiguration(start.configuration);
  if (snapshot === null) {
    if (start.index > 0)
      throw violation(`the stored log is compacted up to index ${start.index}, but there is no snapshot`);
    return;
  }
  if (snapshotTerm !== snapshot.term) {
    throw violation(
      `the stored log does not contain the snapshot's last entry (index ${snapshot.index}, term ${snapshot.term})`,
    );
  }
  if (snapshot.index > hardState.commit) {
    throw violation(`the snapshot at index ${snapshot.index} is beyond the stored commit index ${hardState.commit}`);
  }
  checkConfiguration(snapshot.configuration);
}

function violation(message: string): InvariantViolation {
  return new InvariantViolation('D10', message);
}

function checkConfiguration(configuration: Configuration): void {
  const fault = configurationFault(configuration);
  if (fault !== null) throw violation(`invalid stored configuration: ${fault}`);
}
