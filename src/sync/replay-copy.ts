/** Applies the log of a copy to a temporary machine, and tells whether that gives the state which its member had. */
import type { Entry, Index } from '../core/types.ts';
import type { CopyLog, VerifiedCopy } from '../host/copy-reading.ts';
import type { AnyMachine } from '../host/feature.ts';
import { proposalIn } from '../machine/log/command-ids.ts';
import { isCommand } from '../machine/log/log-command.ts';
import type { MachineDefinition } from '../machine/machine.ts';
import { ReplicatedMachine } from '../machine/replicated-machine.ts';
import { loggedReceiptIn } from '../member/receipts/receipt-log.ts';
import { ReplayCheck } from '../member/snapshots/replay-check.ts';
import type { GroupRecord } from '../storage/database.ts';
import type { StoredDigest } from '../storage/storage.ts';

/**
 * - `same`: a snapshot or the member's digest covers every lost command.
 * - `unchecked`: nothing covers the last ones, but they have all been applied.
 * - `doubtful`: nothing covers a lost command that is rejected now, and it may have been applied before.
 * - `differs`: the state is another than before, or an entry that nothing covers is ignored.
 */
export type Fidelity = 'same' | 'unchecked' | 'doubtful' | 'differs';

export interface CopyReplay {
  readonly state: unknown;
  readonly fidelity: Fidelity;
}

/**
 * @param verified null if the machine has no access control
 * @throws Error if this code cannot apply the whole log, as after a rollback of the application
 */
export function replayCopy(
  code: AnyMachine,
  copy: GroupRecord,
  log: CopyLog,
  verified: VerifiedCopy | null,
): CopyReplay {
  const definition = code as MachineDefinition<unknown, unknown, unknown>;
  const { entries, snapshot } = log;
  const restored = snapshot?.index ?? 0;
  const machine = new ReplicatedMachine(definition, undefined, verified?.newPolicy());
  const inherited = inheritedDigest(copy, entries);
  // The copy's own digest can only show a difference: its first replay may already have been wrong.
  const slot = { digest: inherited ?? (verified?.isRepaired === true ? null : log.digest) };
  const persistent = { entries, snapshot };
  const check = ReplayCheck.supports(definition) ? new ReplayCheck({ definition, machine, persistent, slot }) : null;
  if (snapshot !== null) {
    const restorer = machine.restorer(restored);
    for (const section of snapshot.sections) restorer.add(section);
    restorer.end();
    check?.restored(lastCommandThrough(restored, entries), true);
  }

  const lost = new Set(copy.lost?.indexes);
  // The last entries of each kind.
  let ignored = verified?.unverified.at(-1) ?? 0;
  let rejected = 0;
  let replayed = 0;
  for (const entry of entries) {
    if (entry.index <= restored || entry.kind !== 'command') continue;
    const effect = machine.apply(entry, verified?.proofs.get(entry.index));
    const halt = effect?.kind === 'cannot-apply' ? effect.error : check?.applied(entry.index);
    if (halt) throw halt;
    // Releases before 0.8 have not recorded what was lost.
    if (!(copy.lost ? lost.has(entry.index) : hasCommand(entry))) continue;
    replayed = entry.index;
    const outcome = effect?.kind === 'effect' ? effect.verdict.kind : 'ignored';
    if (outcome === 'ignored') ignored = Math.max(ignored, entry.index);
    else if (outcome !== 'applied' && outcome !== 'repeated') rejected = entry.index;
  }
  if (machine.stateError !== null) throw machine.stateError;

  const { state } = machine;
  const confirmed = check?.finish() ?? 0;
  const covered = Math.max(restored, inherited ? confirmed : 0);
  // A late digest may be that of a replay which has already skipped these commands.
  const proven = copy.replaced?.isLateDigest === true ? restored : covered;
  if (check?.difference !== undefined || ignored > proven) return { state, fidelity: 'differs' };
  if (rejected > proven) return { state, fidelity: 'doubtful' };
  return { state, fidelity: replayed > covered ? 'unchecked' : 'same' };
}

/** Returns the digest of the state that the copy's member had. It stores none for a state that has a receipt. */
function inheritedDigest({ replaced }: GroupRecord, entries: readonly Entry[]): StoredDigest | undefined {
  // A copy with a cause may contradict its receipts.
  if (replaced === undefined || replaced.cause !== undefined) return replaced?.digest;
  const receipt = loggedReceiptIn(entries.findLast((entry) => loggedReceiptIn(entry) !== null));
  if (receipt === null || receipt.index <= (replaced.digest?.index ?? 0)) return replaced.digest;
  const { time, form, digest } = receipt;
  return { index: lastCommandThrough(receipt.index, entries), time, form, digest, substitute: 0 };
}

function hasCommand(entry: Entry): boolean {
  const proposal = proposalIn(entry);
  return proposal !== null && isCommand(proposal.payload);
}

/** Returns the index of the last command that a snapshot or a receipt may include. */
function lastCommandThrough(snapshot: Index, entries: readonly Entry[]): Index {
  const last = entries.findLast(({ index, kind }) => index <= snapshot && kind === 'command');
  return last?.index ?? Math.min(snapshot, (entries[0]?.index ?? Infinity) - 1);
}
