/**
 * Decides when a browser that is still joining leaves its side of a split for one that is online (M27). Its page has no
 * group yet, so its user cannot yield, and the side that it has begun to join may never return. `GenerationChanges`
 * asks at each attempt of another side to connect, which is repeated every few seconds, and at each denial.
 */
import type { FeatureContext } from '../../host/feature-context.ts';
import type { HostId } from '../../ids.ts';
import { isLogOnly } from '../../machine/log/log-command.ts';

/** How long its own side may be without a leader. An election, or a connection to that side, takes less. */
const patienceMs = 10_000;
/** How often a denial counts again. */
const repeatMs = 2500;

export class StrandedJoin {
  readonly #context: FeatureContext;
  /** When another side first tried to connect while ours had no leader, from `Clock.now`. */
  #since: number | null = null;
  /** Cancels the timer for each host's denial. */
  readonly #repeats = new Map<HostId, () => void>();
  #cancelOpening: (() => void) | null = null;

  constructor(context: FeatureContext) {
    this.#context = context;
  }

  /** Whether the application still waits for the state of a member that the group has never admitted. */
  get #isWaiting(): boolean {
    const { replicas, group, machine } = this.#context;
    return replicas.visible.isIncomplete && !group.control.isLoaded && !isLogOnly(machine.version);
  }

  /** Notes that another side is online, and returns whether to join it now. */
  meetsOtherSide(): boolean {
    const { replicas, platform } = this.#context;
    if (!this.#isWaiting || !replicas.isPrimary() || replicas.networked.member.hasQuorum) {
      this.#since = null;
      return false;
    }
    const now = platform.clock.now();
    if (now < (this.#since ??= now) + patienceMs) return false;
    this.#since = null;
    return true;
  }

  /** Calls `deny` a little later if this browser is still joining, because `host` does not repeat its denial. */
  repeatDenial(host: HostId, deny: () => void): void {
    const { replicas, platform } = this.#context;
    this.#repeats.get(host)?.();
    if (this.#isWaiting && !replicas.isStopped()) this.#repeats.set(host, platform.clock.after(repeatMs, deny));
  }

  /**
   * Gives the page its group if the only way on is a side that this browser does not join by itself. Its user can then
   * decide. The state is an earlier one of her own side, which lists her.
   */
  review(): void {
    const { group, replicas, platform } = this.#context;
    const hasChoice = (): boolean => group.yieldState === 'possible' && group.me !== null;
    if (this.#isWaiting && !replicas.networked.member.hasQuorum && hasChoice()) {
      this.#cancelOpening ??= platform.clock.after(2 * patienceMs, () => group.control.endLoading());
    } else {
      this.#cancelOpening?.();
      this.#cancelOpening = null;
    }
  }

  close(): void {
    this.#cancelOpening?.();
    for (const cancel of this.#repeats.values()) cancel();
  }
}
