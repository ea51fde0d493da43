/** Compares one copy that a recovery has left with its group. `LostWork` offers the result. */
import { crc32c } from '../encoding/crc32c.ts';
import type { GroupCopy } from '../group/split.ts';
import type { CopyAuthor } from '../host/copy-reading.ts';
import type { GroupId, PersonId } from '../ids.ts';
import { bodyAt } from '../machine/log/log-command.ts';
import type { Authorship, CopyCause } from '../storage/retained-log.ts';
import type { CopyContent, SyncContext } from './context.ts';
import type { Fidelity } from './replay-copy.ts';
import type { LostChange } from './types.ts';

/** The changes of a copy about which a user decides at once. They are `all` if their authors are not known. */
export type Offer = Authorship | 'all';

interface FoundChange extends LostChange<unknown> {
  readonly offer: Offer;
  readonly author?: CopyAuthor | null;
  /** Whether a later rollback has brought the command back. */
  readonly isRestored?: boolean;
}

export interface OfferedChange extends FoundChange {
  /** The same in every tab, and free of users' text. */
  readonly id: string;
}

export interface Comparison {
  /** What the optimistic state lacks, except for the offers about which the user has decided. */
  readonly changes: readonly OfferedChange[];
  /** Whether `changes` covers the copy's whole history. */
  readonly isWhole: boolean;
  /** Whether the committed state provably has every command of the copy that the user has not declined. */
  readonly isRedundant: boolean;
  /** How far `changes` can be trusted. */
  readonly fidelity: Fidelity;
}

export class LostCopy {
  readonly id: GroupId;
  readonly content: CopyContent | null;
  readonly cause: CopyCause | undefined;
  /** `adding`: the ticked changes are being sent. `added`: the offer is decided once they are on disk. */
  readonly phases: Map<Offer, 'adding' | 'added'> = new Map();
  /** As last read from the copy's record. */
  decided: readonly Offer[] = [];
  readonly #context: SyncContext;
  readonly #listed: GroupCopy<unknown>;
  /** `group.me` is null from a user's removal until her group stops, but the commands still have authors. */
  #user: PersonId | undefined;
  #cached: { readonly inputs: readonly unknown[]; readonly comparison: Comparison | null } | undefined;

  constructor(context: SyncContext, listed: GroupCopy<unknown>, content: CopyContent | null, cause?: CopyCause) {
    this.cause = cause;
    this.id = listed.id;
    this.content = content;
    this.#context = context;
    this.#user = context.host.user;
    this.#listed = { ...listed, isComplete: listed.isComplete && content?.hasUnlisted === false };
  }

  /** Null if this code cannot read the copy, or the option `lostChanges` throws. */
  get comparison(): Comparison | null {
    const context = this.#context;
    const { group, host, options, texts } = context;
    // A component passes new functions at each render, so their identity says nothing.
    const optionNames = Object.keys(options).sort().join();
    const inputs = [host.appliedIndex(), group.pending, texts.someChange, optionNames, this.decided.join()];
    if (!this.#cached?.inputs.every((input, place) => input === inputs[place])) {
      this.#cached = { inputs, comparison: context.guarded(() => this.#compare()) ?? null };
    }
    return this.#cached.comparison;
  }

  /** Whether the user has yet to decide about another offer of this copy, or its changes are not on disk yet. */
  hasOfferBesides(offer: Offer): boolean {
    const open = [...this.phases.keys(), ...(this.comparison?.changes.map((change) => change.offer) ?? [])];
    return open.some((other) => other !== offer);
  }

  #compare(): Comparison | null {
    const { content } = this;
    if (content === null) return null;
    const { group, options } = this.#context;
    const { isComplete } = this.#listed;
    const state = this.#context.state();
    // A wrong state hides changes, but the log still has their commands.
    const differs = content.fidelity === 'differs';
    const lostChanges = differs ? undefined : options.lostChanges;
    const found = lostChanges
      ? lostChanges(state, content.state, this.#listed).map(asFound)
      : this.#commandsMissingIn(state);
    const isUndecided = ({ offer }: FoundChange): boolean => !this.decided.includes(offer);
    const changes = this.#withIds(found).filter((change) => isUndecided(change) && change.isRestored !== true);
    const hasAllCommands = isComplete && !differs;
    return {
      changes,
      isWhole: lostChanges ? content.fidelity !== 'doubtful' : hasAllCommands,
      // An empty result of `lostChanges` proves nothing, because it may ignore a part of the state.
      isRedundant: hasAllCommands && changes.length === 0 && !this.#commandsMissingIn(group.state).some(isUndecided),
      fidelity: lostChanges || differs ? content.fidelity : 'same',
    };
  }

  /** All are doubtful: they include rejected commands, and another browser may have added the same ones. */
  #commandsMissingIn(state: unknown): FoundChange[] {
    const context = this.#context;
    const { describe, retry } = context.options;
    return this.#listed.commands.flatMap((command, place) => {
      if (this.content?.origins[place]?.isAfterRemoval === true) return [];
      const label = context.guarded(() => describe?.(command)) ?? context.texts.someChange;
      const isPresent = context.guarded(() => retry?.({ command, text: label }, state)) === null;
      return isPresent ? [] : [{ command, label, isDoubtful: true, ...this.#originOf(place) }];
    });
  }

  #originOf(place: number): Pick<FoundChange, 'offer' | 'author' | 'isRestored'> {
    this.#user = this.#context.group.me?.id ?? this.#user;
    const origin = this.content?.origins[place];
    // Without `may`, a user can have an account, but a command has no author.
    if (this.#user === undefined || origin === undefined) return { offer: 'all' };
    const { author, isFromThisBrowser, isRestored } = origin;
    const isOwn = author === null ? isFromThisBrowser : author.id === this.#user;
    return { offer: isOwn ? 'own' : 'others', author, isRestored };
  }

  #withIds(changes: readonly FoundChange[]): OfferedChange[] {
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
      const payload = this.#context.group.control.commands.encode(command);
      return crc32c(bodyAt(payload, 0));
    } catch {
      // The schema refuses the command, which the user learns on adding it.
      return 0;
    }
  }
}

function asFound({ command, label, isDoubtful }: LostChange<unknown>): FoundChange {
  return { command, label, isDoubtful, offer: 'all' };
}
