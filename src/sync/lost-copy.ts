/** Compares one copy that a recovery has left with its group. `LostWork` offers the result. */
import { crc32c } from '../encoding/crc32c.ts';
import type { GroupCopy } from '../group/split.ts';
import type { GroupId } from '../ids.ts';
import { bodyAt, encodeCommand } from '../machine/log-command.ts';
import type { CopyContent, SyncContext } from './context.ts';
import type { LostChange } from './types.ts';

export interface OfferedChange extends LostChange<unknown> {
  /** The same in every tab, and free of users' text. */
  readonly id: string;
}

export interface Comparison {
  /** What the optimistic state lacks. */
  readonly changes: readonly OfferedChange[];
  /** Whether `changes` covers the copy's whole history. */
  readonly isWhole: boolean;
  /** Whether the committed state provably has every command of the copy. */
  readonly isRedundant: boolean;
}

export class LostCopy {
  readonly id: GroupId;
  readonly content: CopyContent | null;
  /** `adding`: the ticked changes are being sent. `added`: the copy is no longer needed once they are on disk. */
  phase: 'offered' | 'adding' | 'added' = 'offered';
  readonly #context: SyncContext;
  readonly #listed: GroupCopy<unknown>;
  #cached: { readonly inputs: readonly unknown[]; readonly comparison: Comparison | null } | undefined;

  constructor(context: SyncContext, listed: GroupCopy<unknown>, content: CopyContent | null) {
    this.id = listed.id;
    this.content = content;
    this.#context = context;
    this.#listed = { ...listed, isComplete: listed.isComplete && content?.hasUnlisted === false };
  }

  /** Null if this code cannot read the copy, or the option `lostChanges` throws. */
  get comparison(): Comparison | null {
    const context = this.#context;
    const { group, host, options, texts } = context;
    // A component passes new functions at each render, so their identity says nothing.
    const inputs = [host.appliedIndex(), group.pending, texts.someChange, Object.keys(options).sort().join()];
    if (!this.#cached?.inputs.every((input, place) => input === inputs[place])) {
      this.#cached = { inputs, comparison: context.guarded(() => this.#compare()) ?? null };
    }
    return this.#cached.comparison;
  }

  #compare(): Comparison | null {
    if (this.content === null) return null;
    const { group, options } = this.#context;
    const { lostChanges } = options;
    const { isComplete } = this.#listed;
    const state = this.#context.state();
    const changes = lostChanges ? lostChanges(state, this.content.state, this.#listed) : this.#commandsMissingIn(state);
    return {
      changes: this.#withIds(changes),
      isWhole: isComplete || lostChanges !== undefined,
      // An empty result of `lostChanges` proves nothing, because it may ignore a part of the state.
      isRedundant: isComplete && changes.length === 0 && this.#commandsMissingIn(group.state).length === 0,
    };
  }

  /** All are doubtful: they include rejected commands, and another browser may have added the same ones. */
  #commandsMissingIn(state: unknown): LostChange<unknown>[] {
    const context = this.#context;
    const { describe, retry } = context.options;
    return this.#listed.commands.flatMap((command) => {
      const label = context.guarded(() => describe?.(command)) ?? context.texts.someChange;
      const isPresent = context.guarded(() => retry?.({ command, text: label }, state)) === null;
      return isPresent ? [] : [{ command, label, isDoubtful: true }];
    });
  }

  #withIds(changes: readonly LostChange<unknown>[]): OfferedChange[] {
    const occurrences = new Map<number, number>();
    return changes.map((change) => {
      const digest = this.#digestOf(change.command);
      const occurrence = (occurrences.get(digest) ?? 0) + 1;
      occurrences.set(digest, occurrence);
      return { ...change, id: `copy.${this.id}.${digest}.${occurrence}` };
    });
  }

  /** Leaves out the version, so that a new release does not offer a sent change again. */
  #digestOf(command: unknown): number {
    try {
      return crc32c(bodyAt(encodeCommand(this.#context.group.control.machine, command), 0));
    } catch {
      // The schema refuses the command, which the user learns on adding it.
      return 0;
    }
  }
}
