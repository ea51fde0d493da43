/**
 * Checks state machine safety against the first member that applied each command: every other member must reach the
 * same state (S5), whether it applied the log or restored a snapshot (S13), and no command may take effect twice (S17).
 */
import type { Index } from '../../../src/core/types.ts';
import type { MemberRun } from '../cluster/member-run.ts';

export interface AppliedEffect {
  readonly index: Index;
  /** The applied command, as text. */
  readonly command: string;
  /** A digest of the state after the command. Two digests are equal only if the states are equal. */
  readonly digest: string;
}

/** The violation, or null. */
type Verdict = { readonly invariant: 'S5' | 'S13'; readonly message: string } | null;

export class AgreedState {
  readonly #effects: AppliedEffect[] = [];
  readonly #initialDigest: string;

  get effects(): readonly AppliedEffect[] {
    return this.#effects;
  }

  /** @param initialDigest the digest of the machine's state before any command */
  constructor(initialDigest: string) {
    this.#initialDigest = initialDigest;
  }

  applied(run: MemberRun, effect: AppliedEffect): Verdict {
    const expected = this.#effects[run.effects];
    run.effects++;
    if (expected === undefined) {
      this.#effects.push(effect);
      return null;
    }
    const isSame =
      expected.index === effect.index && expected.command === effect.command && expected.digest === effect.digest;
    if (isSame) return null;
    const isSameCommand = expected.index === effect.index && expected.command === effect.command;
    const message = isSameCommand
      ? `${run.id} applied ${describe(effect)} and reached a different state than the first member that applied it`
      : `${run.id} applied ${describe(effect)}, where another member applied ${describe(expected)}`;
    return { invariant: 'S5', message };
  }

  /** Checks the state of a member that restored a snapshot taken at `index`. Returns the violation, or null. */
  restored(run: MemberRun, index: Index, digest: string): Verdict {
    const count = this.#countUpTo(index);
    run.effects = count;
    const expected = this.#effects[count - 1]?.digest ?? this.#initialDigest;
    if (digest === expected) return null;
    return {
      invariant: 'S13',
      message: `${run.id} restored a snapshot of ${index} that differs from the applied state`,
    };
  }

  /** Returns the number of applied commands at log indexes up to and including `index`. */
  #countUpTo(index: Index): number {
    let low = 0;
    let high = this.#effects.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#effects[middle]?.index ?? 0) <= index) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

function describe({ index, command }: AppliedEffect): string {
  return `${command.slice(0, 80)} at ${index}`;
}
