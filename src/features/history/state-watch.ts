/**
 * Follows the states of one replica entry by entry, and holds on to the few that the history should store next (K18).
 * A reducer's state is immutable and knows its size, so this takes constant time for a command, and encodes nothing.
 *
 * A replica first replays: its stored log, or as a newcomer the group's. Those states are not news, and would look like
 * a loss at each reload. It is live from the entry that was committed when `begin` first found it loaded.
 */
import type { Clock } from '../../clock.ts';
import type { Index } from '../../core/types.ts';
import type { AnyReplica } from '../../host/feature.ts';
import type { MachineInstance } from '../../machine/machine.ts';
import type { HistoryRecord, LogPosition } from '../../storage/history-store.ts';
import type { LogPositions } from './log-position.ts';
import { isLargeLoss } from './thinning.ts';

/** A committed state in memory. Its `bytes` are 0 unless the machine is a reducer. */
export interface SeenState extends Pick<
  HistoryRecord,
  'at' | 'erasedAt' | 'recoveries' | 'version' | 'form' | 'bytes'
> {
  readonly instance: Pick<MachineInstance<unknown, unknown>, 'snapshot'>;
  /** Whether an in-memory replica saw it, which may have lagged behind the primary tab. */
  readonly isSecondary: boolean;
  /** The entry at which this tab first had the state. */
  readonly position: LogPosition;
  /** The last entry at which this tab has had the state so far. */
  lastIndex: Index;
  /** When the next state was seen; null for the current one. */
  replacedAt: number | null;
  /** Whether a replay has passed it on the way to an upgrade. The history may be beyond that upgrade already. */
  readonly isReplayed?: true;
}

/** The states since the last `take`, or since the last upgrade. */
interface Burst {
  latest: SeenState;
  peak: SeenState;
  /** The last state that was not smaller than its predecessor. */
  beforeFall: SeenState;
  /** The largest loss, with the states before and after it. */
  loss: { readonly bytes: number; readonly states: readonly SeenState[] } | null;
}

const burstFrom = (state: SeenState): Burst => ({ latest: state, peak: state, beforeFall: state, loss: null });

const statesOf = ({ loss, latest }: Burst): SeenState[] => [...new Set([...(loss?.states ?? []), latest])];

function extend(burst: Burst, state: SeenState): void {
  if (state.bytes >= burst.peak.bytes) burst.peak = state;
  if (state.bytes >= burst.latest.bytes) burst.beforeFall = state;
  burst.latest = state;
  const { peak, beforeFall, loss } = burst;
  const bytes = peak.bytes - state.bytes;
  if (isLargeLoss(bytes, peak.bytes) && bytes > (loss?.bytes ?? 0))
    burst.loss = { bytes, states: [peak, beforeFall, state] };
}

export class StateWatch {
  readonly #replica: AnyReplica;
  readonly #clock: Clock;
  readonly #positions: LogPositions;
  #phase: { readonly kind: 'replaying'; readonly until: Index | null } | { readonly kind: 'live' } = {
    kind: 'replaying',
    until: null,
  };
  #burst: Burst | null = null;
  /** States from before the burst, which should be stored without waiting for a pause. */
  #urgent: SeenState[] = [];

  constructor(replica: AnyReplica, clock: Clock, positions: LogPositions) {
    this.#positions = positions;
    this.#replica = replica;
    this.#clock = clock;
    replica.member.components.applier.onApplied = (index, mayHaveChanged) => {
      if (mayHaveChanged) this.#capture(index);
      else if (this.#burst !== null) this.#burst.latest.lastIndex = index;
      this.#reach(index);
    };
  }

  /** The current state; null during the replay, and before the first command. */
  get latest(): SeenState | null {
    return this.#phase.kind === 'live' ? (this.#burst?.latest ?? null) : null;
  }

  get isUrgent(): boolean {
    return this.#urgent.length > 0;
  }

  get hasLoss(): boolean {
    return Boolean(this.#burst?.loss);
  }

  /** Call this while the application reads the replica. With access control, the stored log is applied only later. */
  begin(): void {
    if (this.#phase.kind === 'live' || this.#phase.until !== null) return;
    const replica = this.#replica;
    const { raft, applier } = replica.member.components;
    if (applier.refusal !== null || applier.isStarting || !(replica.hasState || replica.hasJoined)) return;
    this.#phase = { kind: 'replaying', until: raft.commit };
    this.#capture(applier.appliedIndex);
    this.#reach(applier.appliedIndex);
  }

  /** Returns the states to store, oldest first. The last one is the current state, even if that has not changed. */
  take(): SeenState[] {
    const burst = this.#burst;
    if (burst === null || this.#phase.kind !== 'live') return [];
    this.#burst = burstFrom(burst.latest);
    return [...new Set([...this.#urgent.splice(0), ...statesOf(burst)])];
  }

  #reach(index: Index): void {
    if (this.#phase.kind === 'live' || index < (this.#phase.until ?? Infinity)) return;
    this.#phase = { kind: 'live' };
    if (this.#burst !== null) this.#restart(this.#burst.latest);
  }

  #restart(state: SeenState): void {
    this.#burst = burstFrom(state);
    if (this.#phase.kind === 'live') this.#urgent.push(state);
  }

  #capture(index: Index): void {
    const { machine } = this.#replica.member.components;
    const { version, erasedAt, running } = machine;
    const instance = machine.forkInstance();
    if (version === null || running.isUnidentified || instance === undefined) return;
    const { form, stateBytes: bytes = 0 } = instance.inner ?? instance;
    const at = Math.floor(this.#clock.wallTime());
    const { isSecondary } = this.#replica;
    const position = this.#positions.of(this.#replica, index);
    const recoveries = this.#positions.recoveriesOf(this.#replica);
    const state: SeenState = {
      at,
      erasedAt,
      recoveries,
      version,
      form,
      bytes,
      instance,
      isSecondary,
      position,
      lastIndex: index,
      replacedAt: null,
    };
    const burst = this.#burst;
    if (burst === null) {
      this.#burst = burstFrom(state);
      return;
    }
    const before = burst.latest;
    before.replacedAt = at;
    if (before.erasedAt !== erasedAt) {
      this.#urgent = [];
      this.#restart(state);
    } else if (before.version !== version) {
      if (this.#phase.kind === 'live') this.#urgent.push(...statesOf(burst));
      else this.#urgent.push({ ...before, isReplayed: true });
      this.#restart(state);
    } else {
      extend(burst, state);
    }
  }
}
