/** The public types of `group.history`. `features/history` implements it. */
import { RaftError } from '../errors.ts';

/** A committed state that this browser has kept. */
export interface HistoryEntry {
  /** When this browser first had the state, by its own clock, in Unix milliseconds. It identifies the entry. */
  readonly at: number;
  /** The machine version in whose shape the state was kept. */
  readonly version: number;
  /** The approximate size of the state, before compression. */
  readonly bytes: number;
  /** Whether the state then lost at least a tenth of its size, at once or step by step. */
  readonly isBeforeLoss: boolean;
}

/**
 * Earlier states of a group, which the `history` option keeps in this browser. To restore one, propose commands. The
 * calls need no network, and work on a halted page. Each can reject with NOT_SUPPORTED, STORAGE_FAILED, or the error of
 * the `stopped` event.
 */
export interface GroupHistory<State> {
  /** Lists the kept states, newest first. It keeps the current state before it lists them. */
  list(): Promise<readonly HistoryEntry[]>;
  /**
   * Reads a state, migrated to this code's version.
   * @throws RaftError COMPACTED if it is no longer kept; UPGRADE_REQUIRED, MIGRATION_FAILED, STORAGE_CORRUPT
   */
  read(entry: Pick<HistoryEntry, 'at'>): Promise<State>;
  /** Like `read`, but runs no `migrate`, and needs no code for the entry's version. Use it after a wrong migration. */
  readRaw(entry: Pick<HistoryEntry, 'at'>): Promise<unknown>;
  /** Deletes the group's history in this browser. A new one starts with the current state. */
  clear(): Promise<void>;
}

/** Returns a history whose calls reject with NOT_SUPPORTED. */
export function unsupportedHistory(requirement: string): GroupHistory<never> {
  const refuse = (): Promise<never> =>
    Promise.reject(new RaftError('NOT_SUPPORTED', `\`group.history\` needs ${requirement}`));
  return { list: refuse, read: refuse, readRaw: refuse, clear: refuse };
}
