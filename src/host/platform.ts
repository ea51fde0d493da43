/** What a host runs on: `browser/browser-host.ts` and `node/node-host.ts` bring it. */
import type { Clock } from '../clock.ts';
import type { TraceListener } from '../core/trace.ts';
import { RaftError } from '../errors.ts';
import type { Group } from '../group/group.ts';
import type { StorageUse } from '../storage/browser-quota.ts';
import type { GroupId, RandomBytes } from '../ids.ts';
import type { Database } from '../storage/database.ts';
import type { SharedDatabase } from '../storage/cross-tab-database.ts';
import type { Durability } from '../storage/storage.ts';
import type { PageFacts } from '../transport/messages.ts';
import type { ConnectorFactory } from '../transport/transport.ts';
import type { LinkedCodeSource } from './deferred-code.ts';

/** The lock of a store in the database that the tabs of a browser share. */
export interface StoreLock {
  /** Calls back, at most once, when another tab takes the lock from this one, which was silent for too long. */
  whenLost(lost: () => void): void;
  release(): void;
}

/** The lock of a store that no other tab can have: that of a process, or of a tab with a database of its own. */
export const unsharedLock: StoreLock = { whenLost: () => undefined, release: () => undefined };

/** `browser/web-locks.ts` has them from the browser. */
export interface StoreLocks {
  /** Takes the lock of a store; null if another tab holds it. */
  take(store: GroupId): Promise<StoreLock | null>;
  /** Waits until the tab that holds the lock is gone, or silent for too long. Null once the signal is aborted. */
  waitFor(group: GroupId, signal: AbortSignal): Promise<StoreLock | null>;
  /** Ends the wait of this tab for the lock of a group: it takes the lock from the tab that holds it. */
  relieve(group: GroupId): void;
}

/**
 * What the tabs of a browser share: one database, and a lock for each store in it. The tab with the lock of a group
 * runs the browser's member of it. Each tab has an outbox of its own for a group (`pending-proposals.ts`).
 */
export interface SharedStores {
  readonly database: SharedDatabase;
  /** The durability of this tab's writes. They include the log only while this tab runs the member. */
  readonly durability: Durability;
  readonly locks: StoreLocks;
}

/** What a test sees of the groups of a host. */
export interface GroupObserver {
  /** A group was opened on this host, before its caller has it. */
  groupOpened(group: Group<unknown, never, unknown>): void;
  /** Gets each step of each member. */
  readonly trace: TraceListener;
}

export interface Platform {
  /** Closed by its owner, after the host. */
  readonly database: Database;
  /** The database again, and its locks, where several tabs share it; left out where it belongs to this host alone. */
  readonly shared?: SharedStores;
  readonly connector: ConnectorFactory;
  readonly linkedCode: LinkedCodeSource;
  readonly clock: Clock;
  /** Measures the storage that this host uses; left out where the platform cannot tell. */
  readonly estimateStorage?: () => Promise<StorageUse | null>;
  /** What is known of the page that this host is; a process is none. */
  readonly page?: () => PageFacts;
  /** Called at each command that is proposed here: from the first one on there is something to lose. */
  readonly proposed?: () => void;
  /** Fills an array with random bytes, fit for secrets. */
  readonly fillRandom: (bytes: Uint8Array) => void;
  readonly observer?: GroupObserver;
}

/** What `OpenGroups` hands to each group. */
export interface GroupPlatform extends Platform {
  /** Ticks for the members of all groups at once. */
  readonly memberClock: Clock;
}

export const closedError = (): RaftError => new RaftError('CLOSED', 'this host is closed: open a new one');

export function randomOf({ fillRandom }: Pick<Platform, 'fillRandom'>): RandomBytes {
  return (length) => {
    const bytes = new Uint8Array(length);
    fillRandom(bytes);
    return bytes;
  };
}
