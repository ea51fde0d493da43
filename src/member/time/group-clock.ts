/**
 * Measures the group time, which machines see (C6). Each command carries the milliseconds since the previous command in
 * the log, measured on the leader's monotonic clock. Wall clocks are not used, because users change them and they can
 * reset. A new leader only needs to know when the last command entered its own log.
 *
 * The measured time can be too short: a new leader counts neither the last command's network delay nor the time before
 * its own start. It is never too long, so the measurement makes no timeout in a machine expire early. `LeaderTime` and
 * `CommandSigning.admit` can add time that was not measured here.
 */
import type { Clock } from '../../clock.ts';
import { type LeaderTimestamp, maxElapsedMs } from '../../machine/log/log-command.ts';

export class GroupClock {
  readonly #clock: Pick<Clock, 'now' | 'wallTime'>;
  readonly #machine: { readonly time: number | null };
  /** The monotonic time, in milliseconds, up to which the commands in the log account for elapsed time. */
  #countedTo: number;
  /** The group time of the last applied command (null before the first), and the monotonic time when it was applied. */
  #applied: { readonly time: number | null; readonly at: number };

  /**
   * Starts measuring from the current time.
   * @param machine its `time` is the group time of the last applied command; null before the first
   */
  constructor(clock: Pick<Clock, 'now' | 'wallTime'>, machine: { readonly time: number | null }) {
    const at = clock.now();
    this.#clock = clock;
    this.#machine = machine;
    this.#countedTo = at;
    this.#applied = { time: machine.time, at };
  }

  /** An estimate of the group time, in milliseconds, of a command that commits now; null before the first command. */
  get time(): number | null {
    const { time, at } = this.#applied;
    return time === null ? null : Math.floor(time + this.#since(at));
  }

  /** Returns the timestamp for a command that the leader appends now. */
  stamp(): LeaderTimestamp {
    const elapsedMs = Math.min(Math.floor(this.#since(this.#countedTo)), maxElapsedMs);
    return { elapsedMs, wallTime: this.#clock.wallTime() };
  }

  /**
   * Records that a command with this timestamp was appended. Any remainder, such as a fraction of a millisecond, goes
   * into the next timestamp.
   */
  stamped({ elapsedMs }: LeaderTimestamp): void {
    this.#countedTo += elapsedMs;
  }

  /** Restarts the measurement, because commands from another leader have arrived in an append or a snapshot. */
  received(): void {
    this.#countedTo = this.#clock.now();
  }

  /** Restarts the `time` estimate after a command or a snapshot, which may have left the group time unchanged. */
  applied(): void {
    this.#applied = { time: this.#machine.time, at: this.#clock.now() };
  }

  /**
   * Returns the milliseconds since `moment`, or 0 if the clock went backwards: a negative timestamp could not be
   * decoded.
   */
  #since(moment: number): number {
    return Math.max(0, this.#clock.now() - moment);
  }
}
