/** Writes and reads the snapshots of a `ReplicatedMachine`: a header, the sessions, and the application's sections. */
import type { Index } from '../../core/types.ts';
import type { ReplicatedState } from '../apply/replicated-state.ts';
import { exhausted, isExhaustion } from '../environment/local-failures.ts';
import { runRules } from '../environment/run-rules.ts';
import type { MachineInstance, Restorer } from '../machine.ts';
import { encodeSnapshotHeader, hasPolicyState, readSnapshotHeader, type SnapshotHeader } from './snapshot-header.ts';
import type { DigestWork } from './state-digest.ts';

type AnyState = ReplicatedState<unknown, unknown, unknown>;

/** Encodes the two sections that do not depend on the application: the header and the sessions. */
export function encodeShared(state: AnyState): readonly Uint8Array[] {
  const { running, sessions, policy, time, minDurableCopies, overruledAt } = state;
  const header = {
    time,
    version: running.version,
    form: running.instance.form,
    policy: policy.snapshot(),
    minimum: minDurableCopies,
    dueSince: running.dueSince,
    streak: running.schedule.streak,
    sealing: running.sealing.state,
    overruledAt,
  };
  return [encodeSnapshotHeader(header, policy), sessions.encode()];
}

/** Serializes the current state into sections. Commands that are applied later do not affect them. */
export function encodeSnapshot(state: AnyState, index?: Index): Iterable<Uint8Array> {
  return concatenate(encodeShared(state), state.running.instance.snapshot(index));
}

function* concatenate(...lists: Iterable<Uint8Array>[]): Generator<Uint8Array> {
  for (const list of lists) yield* list;
}

/** A checksum in progress, of a state that must equal those of the same `form`. */
export interface StartedDigest {
  readonly form: number;
  readonly work: DigestWork;
}

/** Starts computing a checksum of the current state. Returns null if the machine has none. */
export function startDigest({ running }: AnyState): StartedDigest | null {
  const work = running.instance.digest?.() ?? null;
  return work && { form: running.comparableForm, work };
}

/**
 * Returns a `Restorer` that loads a snapshot. It replaces the state only at `end`. Its methods throw these errors:
 * @throws RaftError UPGRADE_REQUIRED if the snapshot is from a newer machine version than this code, MIGRATION_FAILED
 *   if `migrate` throws for its state, or MACHINE_EXHAUSTED
 * @throws Error if the sections are not a valid snapshot
 */
export function snapshotRestorer(state: AnyState, index?: Index): Restorer<void> {
  const { running, policy } = state;
  const { code } = running;
  let head: SnapshotHeader | null = null;
  let sessions: Uint8Array | null = null;
  let machine: Restorer<MachineInstance<unknown, unknown>> | null = null;
  return {
    add: (section) => {
      if (head === null) {
        state.hasSeenAccessControl ||= hasPolicyState(section);
        head = readSnapshotHeader(section, code.version, policy.canRestore);
      } else if (machine === null) {
        sessions = section;
        machine = code.restorer(head.version ?? code.version, head.form, index);
      } else {
        const restorer = machine;
        unlessExhausted(() => restorer.add(section));
      }
    },
    end: () => {
      const restorer = machine;
      if (head === null || sessions === null || restorer === null)
        throw new RangeError('truncated snapshot: its header is incomplete');
      const seal = head.sealing.kind === 'sealed' ? head.sealing.seal : null;
      const instance = unlessExhausted(() => runRules({ seal }, () => restorer.end()));
      state.sessions.restore(sessions);
      if (head.policy !== null) policy.restore(head.policy);
      state.time = head.time;
      state.minDurableCopies = head.minimum;
      state.overruledAt = head.overruledAt;
      running.restored(instance, head);
    },
  };
}

function unlessExhausted<Value>(read: () => Value): Value {
  try {
    return read();
  } catch (cause) {
    throw isExhaustion(cause) ? exhausted('reading a snapshot', cause) : cause;
  }
}
