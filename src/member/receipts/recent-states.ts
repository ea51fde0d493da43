/**
 * The states that a receipt can still name: those since the one that the last receipt names. States are immutable
 * and share their parts, so keeping one costs no copy. A byte machine changes its state in place, so it has a digest
 * only until its next change.
 */
import type { Index } from '../../core/types.ts';
import type { Receipt } from '../../machine/log/receipt.ts';
import { isReducer } from '../../machine/machine.ts';
import type { ReplicatedMachine } from '../../machine/replicated-machine.ts';
import { isLandmark, maxReceiptLag } from './receipt-log.ts';

/** The state after the entries `from` to `to`, of which only the first has a time. */
export interface RecentState extends Pick<Receipt, 'time' | 'form'> {
  readonly from: Index;
  to: Index;
  /** Returns null if the machine has no digest for this state. */
  readonly digest: () => number | null;
}

/** A leader accepts 65,536 uncommitted entries, which have this many landmarks. */
const maxLandmarks = 64;

export class RecentStates {
  readonly #machine: ReplicatedMachine<unknown, unknown, unknown>;
  /** Oldest first. */
  #states: RecentState[] = [];
  #landmarks: RecentState[] = [];
  /** The number of entries that may have changed the state. */
  #changes = 0;

  constructor(machine: ReplicatedMachine<unknown, unknown, unknown>) {
    this.#machine = machine;
  }

  get latest(): RecentState | undefined {
    return this.#states.at(-1);
  }

  /** Records the machine's current state as that of the entries `from` to `to`. */
  add(from: Index, to: Index = from): void {
    const { running, time, definition } = this.#machine;
    // A byte machine's `digest` may change with each version of its code.
    const [form, digest] = isReducer(definition)
      ? [running.comparableForm, this.#digestOfFork()]
      : [definition.version, this.#digestUntilChange()];
    this.#states.push({ from, to: from, time: time ?? 0, form, digest });
    if (this.#states.length > maxReceiptLag + 1) this.#states.shift();
    this.extend(to);
  }

  #digestOfFork(): RecentState['digest'] {
    const { running } = this.#machine;
    const instance = this.#machine.forkInstance();
    return () => running.run(() => instance?.digest?.()?.advance(Infinity) ?? null);
  }

  #digestUntilChange(): RecentState['digest'] {
    const changes = this.#changes;
    const current = (): number | null => this.#machine.digest()?.work.advance(Infinity) ?? null;
    let digest: number | null = null;
    return () => (digest ??= changes === this.#changes ? current() : null);
  }

  /** Records that an entry may have changed the state. */
  changed(): void {
    this.#changes++;
  }

  /** Records that the entries up to `index` have not changed the state. */
  extend(index: Index): void {
    const { latest } = this;
    if (latest === undefined) return;
    latest.to = index;
    if (isLandmark(index) && this.#landmarks.push(latest) > maxLandmarks) this.#landmarks.shift();
  }

  at(index: Index): RecentState | undefined {
    const covers = ({ from, to }: RecentState): boolean => from <= index && index <= to;
    return this.#states.findLast(covers) ?? this.#landmarks.findLast(covers);
  }

  dropBefore(index: Index): void {
    const isKept = ({ to }: RecentState): boolean => to >= index;
    this.#states = this.#states.filter(isKept);
    this.#landmarks = this.#landmarks.filter(isKept);
  }

  clear(): void {
    this.#states = [];
    this.#landmarks = [];
  }
}
