/** Locates states in the group's log, which is the order that all tabs agree on, whenever each of them saw a state. */
import type { Index } from '../../core/types.ts';
import type { AnyReplica } from '../../host/feature.ts';
import type { Generation } from '../../identity/group-generation.ts';
import type { GroupRecord } from '../../storage/database.ts';
import type { LogPosition } from '../../storage/history-store.ts';

/** A stale store may have a log that the group has discarded, so its indexes are comparable with no others. */
export function generationIdOf({ isCopy, member, generation }: GroupRecord): string {
  return isCopy === true ? member : (generation?.at(-1)?.id ?? '');
}

export const hasReached = (position: LogPosition, goal: LogPosition): boolean =>
  position.generation === goal.generation && position.index >= goal.index;

/** Tells the positions of one tab's replicas. */
export class LogPositions {
  readonly #currentGeneration: () => Generation;
  readonly #generations = new WeakMap<AnyReplica, string>();
  readonly #recoveries = new WeakMap<AnyReplica, number>();

  constructor(currentGeneration: () => Generation) {
    this.#currentGeneration = currentGeneration;
  }

  /** Call this before the replica applies an entry. */
  add(replica: AnyReplica): void {
    if (replica.member.isEmpty) return;
    const { isCopy, staleLog, generation = [] } = replica.record;
    this.#generations.set(replica, generationIdOf(replica.record));
    this.#recoveries.set(replica, isCopy === true && staleLog ? staleLog.recoveries : generation.length);
  }

  /** Returns the length of the generation in which a replica's log was written. */
  recoveriesOf(replica: AnyReplica): number {
    return this.#recoveries.get(replica) ?? this.#currentGeneration().length;
  }

  of(replica: AnyReplica, index: Index = replica.member.appliedIndex): LogPosition {
    // An empty replica enters the generation of its peers, which its record does not show.
    const generation =
      this.#generations.get(replica) ?? generationIdOf({ ...replica.record, generation: this.#currentGeneration() });
    if (index > 0) this.#generations.set(replica, generation);
    return { generation, index };
  }
}
