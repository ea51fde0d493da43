/**
 * The states that a receipt can still name: those since the one that the last receipt names. States are immutable
 * and share their parts, so keeping one costs no copy.
 */
import type { Index } from '../../core/types.ts';
import type { Receipt } from '../../machine/log/receipt.ts';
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

  constructor(machine: ReplicatedMachine<unknown, unknown, unknown>) {
    this.#machine = machine;
  }

  get latest(): RecentState | undefined {
    return this.#states.at(-1);
  }

  /** Records the machine's current state as that of the entries `from` to `to`. */
  add(from: Index, to: Index = from): void {
    const { running, time } = this.#machine;
    const instance = this.#machine.forkInstance();
    const digest = (): number | null => running.run(() => instance?.digest?.()?.advance(Infinity) ?? null);
    this.#states.push({ from, to: from, time: time ?? 0, form: running.comparableForm, digest });
    if (this.#states.length > maxReceiptLag + 1) this.#states.shift();
    this.extend(to);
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
