/**
 * Tells mutated commands from different ones, for `command-safety.ts`. A state machine that keeps a part of a command,
 * and later mutates it, also changes the entry in its server's log. That is excused only within that server: one that
 * receives the mutated command applies something else than the others did.
 */
import type { Index, Term } from '../../../src/core/types.ts';
import { compareCommands, differOnlyInside } from './command-comparison.ts';
import type { CommandStore } from './command-store.ts';
import { isAlike } from './command-texts.ts';

/** A command that is new in a server's log. Commands are ids in the `CommandStore`. */
export interface Appearance {
  readonly process: string;
  readonly index: Index;
  readonly term: Term;
  readonly command: number;
  readonly row: number;
  /** The server's commit index after the event. */
  readonly commit: Index;
}

/** A command that replaces another at the same index and term, in an entry that the server has committed. */
export interface Change extends Appearance {
  readonly previous: number;
  /** Whether the server commits the entry only with this event, so that it may also have overwritten it. */
  readonly isAtCommit: boolean;
}

/** The highest commit index that each process has reported. */
export type Commits = ReadonlyMap<string, Index>;

const entryOf = ({ index, term }: Appearance): string => `${term} ${index}`;

interface MutatedEntry {
  readonly byRow: Map<number, Change>;
  /** The command that each process's current one has come from. */
  readonly originals: Map<string, number>;
}

export class CommandMutations {
  /** The earliest mutation; undefined if there is none. */
  readonly first: Change | undefined;
  readonly #commands: CommandStore;
  readonly #entries: Map<string, MutatedEntry> = new Map();

  /**
   * @param changes all changes of the trace, earliest first
   * @param commits as at the end of the trace
   */
  constructor(commands: CommandStore, changes: readonly Change[], commits: Commits) {
    this.#commands = commands;
    const byEntry = new Map<string, Change[]>();
    for (const change of changes) {
      if (byEntry.get(entryOf(change))?.push(change) === undefined) byEntry.set(entryOf(change), [change]);
    }
    const mutations = changes.filter(
      (change) => !change.isAtCommit || this.#isApplied(change, byEntry.get(entryOf(change)) ?? [], commits),
    );
    for (const mutation of mutations) {
      const entry = this.#entries.get(entryOf(mutation)) ?? { byRow: new Map(), originals: new Map() };
      entry.byRow.set(mutation.row, mutation);
      this.#entries.set(entryOf(mutation), entry);
    }
    this.first = mutations[0];
  }

  /** Returns the command as it was before its server mutated it. Call it for each appearance, in causal order. */
  originalOf(appearance: Appearance): number {
    const { process, command, row } = appearance;
    const entry = this.#entries.get(entryOf(appearance));
    if (entry === undefined) return command;
    const earlier = entry.originals.get(process);
    const mutation = entry.byRow.get(row);
    // After a restart, a server can read its own mutation from its disk.
    const isReloaded = [...entry.byRow.values()].some(
      (own) => own.process === process && own.row < row && this.#areSame(own.command, command),
    );
    const original = mutation !== undefined || isReloaded ? (earlier ?? mutation?.previous ?? command) : command;
    entry.originals.set(process, original);
    return original;
  }

  /** Returns the last result of `originalOf` for a process's entry; undefined if no server mutates that entry. */
  lastOriginalOf(appearance: Appearance): number | undefined {
    return this.#entries.get(entryOf(appearance))?.originals.get(appearance.process);
  }

  /**
   * Returns whether applying the log explains a change in the event that commits its entry. The state machine is
   * deterministic, so other servers that get as far must change the entry too, and in the same way.
   */
  #isApplied(change: Change, ofEntry: readonly Change[], commits: Commits): boolean {
    const others = ofEntry.filter(({ process }) => process !== change.process);
    const peers = others.filter((other) => other.isAtCommit && this.#areSame(other.previous, change.previous));
    if (peers.some(({ command }) => this.#areSame(command, change.command))) return true;
    if (peers.some(({ commit }) => commit === change.commit) || !this.#isInside(change)) return false;
    const isAhead = [...commits].every(([process, commit]) => process === change.process || commit < change.commit);
    return others.length > 0 || isAhead;
  }

  #isInside({ previous, command }: Change): boolean {
    return differOnlyInside(this.#commands.get(previous), this.#commands.get(command));
  }

  #areSame(id: number, otherId: number): boolean {
    return id === otherId || isAlike(compareCommands(this.#commands.get(id), this.#commands.get(otherId)));
  }
}
