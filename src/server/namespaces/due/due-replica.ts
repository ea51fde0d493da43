/** A backend's replica that applies a group's scheduled commands, and reads the next time. Part of `DueWatch`. */
import type { Clock } from '../../../clock.ts';
import type { AnyGroup } from '../../../host/feature.ts';
import type { Host } from '../../../host/host.ts';
import type { ServerDeps } from '../../hosting/groups/server-deps.ts';

export type DueReading =
  | /** The replica is catching up, or applies a due command. */ { readonly kind: 'working' }
  | { readonly kind: 'stalled'; readonly problem: string }
  | {
      readonly kind: 'settled';
      /** The time until the next due entry; null if nothing is scheduled. */
      readonly waitMs: number | null;
      /** Why the machine's command has failed. Only a change of the state schedules another. */
      readonly problem: string | null;
      /** Returns whether the server's log is still the one that was read. */
      readonly isCurrent: () => boolean;
    };

/** How long a replica keeps its namespace open without making progress. */
const stallMs = 15_000;
/** Half of the longest pause that a server adds to the time of a page's group (C6). */
const recordEveryMs = 12 * 3_600_000;

export class DueReplica {
  readonly #group: AnyGroup;
  /** The server's host, which has the group's log. */
  readonly #host: Host;
  readonly #clock: Clock;
  readonly #followsClock: boolean;
  #progress: { readonly index: number; readonly at: number } | null = null;

  constructor(group: AnyGroup, { host, clock, index }: Pick<ServerDeps, 'host' | 'clock' | 'index'>) {
    this.#group = group;
    this.#host = host;
    this.#clock = clock;
    this.#followsClock = index.hasBackendGroup;
  }

  /** The group time at which the log needs an entry, so that a distant deadline comes closer (H15). */
  get #recordAt(): number {
    const { lastCommandAt } = this.#group.control.replica().member;
    return this.#followsClock || lastCommandAt === null ? Infinity : lastCommandAt + recordEveryMs;
  }

  /** See `DueStatus.hasLongBacklog`. */
  get hasLongBacklog(): boolean {
    return this.#group.control.replica().member.due.hasLongBacklog;
  }

  tick(): void {
    const { due } = this.#group.control.replica().member.components;
    if (due.at !== null && this.#recordAt <= this.#group.time()) due.recordTime();
  }

  read(): DueReading {
    const group = this.#group;
    const { due, appliedIndex, components } = group.control.replica().member;
    const { refusal, lastDueCommand } = components.applier;
    if (refusal !== null) return { kind: 'stalled', problem: refusal.message };
    const remainingMs = due.at === null ? null : Math.min(due.at, this.#recordAt) - group.time();
    if (remainingMs !== null && remainingMs <= 0) return this.#workingAt(lastDueCommand);
    const raft = this.#host.replicaOf(group.id)?.member.components.raft;
    if (raft?.lastIndex !== appliedIndex) return this.#workingAt(appliedIndex);
    this.#progress = null;
    const isCurrent = (): boolean => raft.lastIndex === appliedIndex;
    const waitMs = remainingMs === null ? null : remainingMs + components.timeEstimate.pauseMs;
    return { kind: 'settled', waitMs, problem: due.error?.message ?? null, isCurrent };
  }

  #workingAt(index: number): DueReading {
    const now = this.#clock.now();
    if (this.#progress?.index !== index) this.#progress = { index, at: now };
    if (now - this.#progress.at < stallMs) return { kind: 'working' };
    const cause = this.#group.status().cause?.kind ?? 'the backend cannot write';
    return { kind: 'stalled', problem: `the group makes no progress (${cause})` };
  }
}
