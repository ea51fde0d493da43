/** One definition of a machine in development mode, from the moment that its module has run until the next edit. */
import { reasonOf } from '../../machine/committed-command.ts';
import type { ApplyContext, MachineDefinition, MachineInstance } from '../../machine/machine.ts';
import { differenceOf } from '../../machine/plain-difference.ts';
import { freshContext } from './journal.ts';

export type AnyDefinition = MachineDefinition<unknown, unknown, unknown>;
export type AnyInstance = MachineInstance<unknown, unknown>;

/** After a determinism check, none runs for this many times its duration. */
const pauseFactor = 20;

export class Edition {
  readonly code: AnyDefinition;
  readonly #loadedAt = Date.now();
  readonly #warned = new Set<string>();
  #nextCheck = 0;

  constructor(code: AnyDefinition) {
    this.code = code;
  }

  /** Returns whether a command was proposed before this code was loaded. */
  isEarlier({ wallTime }: Pick<ApplyContext, 'wallTime'>): boolean {
    return wallTime < this.#loadedAt;
  }

  /** Logs the first warning about each topic. */
  warn(topic: string, message: string): void {
    // oxlint-disable-next-line no-console -- development mode reports to the developer
    if (!this.#warned.has(topic)) console.warn(`flotilla: the machine ${this.code.name} ${message}`);
    this.#warned.add(topic);
  }

  /** Reports that the replay has skipped an earlier command or upgrade. */
  skipped(what: string, cause: unknown): void {
    this.warn('skipped', `rejects ${what}, so the replay skips it, and any other that is rejected: ${reasonOf(cause)}`);
  }

  /**
   * Applies a sample of the commands to a copy too, and warns if the states differ. This replaces the comparison
   * between members, which cannot distinguish a nondeterministic reducer from an edited one.
   * @param before a fork of the instance from before the command
   */
  checkDeterminism(before: AnyInstance, after: AnyInstance, body: Uint8Array, context: ApplyContext): void {
    const start = Date.now();
    let path: string | null = '';
    try {
      before.apply(body, freshContext(context));
      path = differenceOf(before.state, after.state);
    } catch {
      // The first run has accepted the command, so the outcomes differ.
    }
    this.#nextCheck = start + pauseFactor * (Date.now() - start);
    if (path === null) return;
    const problem = `state${path} differs between two runs of the command at index ${context.index}`;
    this.warn('determinism', `is not deterministic: ${problem}. In production, its members would report DIVERGED`);
  }

  /** Whether the next new command is checked. A byte machine is not, because its fork may copy its whole state. */
  get isCheckDue(): boolean {
    return 'apply' in this.code && Date.now() >= this.#nextCheck;
  }
}
