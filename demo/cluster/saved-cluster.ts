/**
 * Remembers a page's cluster, so that a reload or a later visit resumes it. Each cluster is in a numbered slot that
 * a Web Lock protects. A second tab either claims a slot of its own, or shares the first.
 */
import { browserStorage, tabStorage } from '../shared/page-storage.ts';
import { startProblem, storageBlocked } from '../shared/start-problem.ts';
import { findNumberedStores, storesOfSlot } from './cluster-stores.ts';

export interface SavedCluster {
  readonly group: string;
  readonly invite: string;
  readonly signaling: string | null;
  /** The member id of each frame, by name. */
  readonly members: Readonly<Record<string, string>>;
  /** The prefix of its members' database names. A cluster that 0.6.0 saved has none. */
  readonly stores?: string;
}

/** Why a cluster has replaced an earlier one. */
export interface Reset {
  readonly cause: 'asked' | 'stores-lost' | 'record-lost';
  /** The earlier group; null if its record is lost. */
  readonly group: string | null;
}

export interface ClusterSlot {
  readonly key: string;
  readonly saved: SavedCluster | null;
  /** The reset that the visitor has to be told about. */
  readonly reset: Reset | null;
  /** Whether the visitor may have seen the cluster of another slot last. */
  readonly isOneOfSeveral: boolean;
  /** Returns the cluster as it is saved now, perhaps by another tab. */
  read(): SavedCluster | null;
  save(cluster: SavedCluster): void;
  /** Forgets the saved cluster, and remembers why. */
  clear(reset: Reset): void;
}

/** How long a reloaded page waits for its slot, which the previous page may still be releasing. */
const reloadGraceMs = 1000;
const mostSlots = 50;
/** How long a tab waits for the cluster that another is creating. */
const creationMs = 15_000;
const lookEveryMs = 200;

const keyOf = (page: string, slot: number): string => `flotilla demo cluster ${page} ${slot}`;
const lastSlotKey = (page: string): string => `flotilla demo cluster ${page}`;

const resetKey = (key: string): string => `${key} reset`;

function parse<Value>(key: string): Partial<Value> | null {
  try {
    return JSON.parse(browserStorage.getItem(key) ?? 'null') as Partial<Value> | null;
  } catch {
    return null;
  }
}

function read(key: string): SavedCluster | null {
  const saved = parse<SavedCluster>(key);
  return typeof saved?.invite === 'string' && saved.members instanceof Object ? (saved as SavedCluster) : null;
}

function readReset(key: string): Reset | null {
  const { cause, group = null } = parse<Reset>(resetKey(key)) ?? {};
  return cause === 'asked' || cause === 'stores-lost' || cause === 'record-lost' ? { cause, group } : null;
}

/** A reload shows that the page ran before, even if all site data has been cleared since. */
const isReload = (): boolean =>
  performance.getEntriesByType('navigation').some((entry) => (entry as PerformanceNavigationTiming).type === 'reload');

function recordAt(key: string): Pick<ClusterSlot, 'key' | 'read' | 'save' | 'clear'> {
  return {
    key,
    read: () => read(key),
    save: (cluster) => browserStorage.setItem(key, JSON.stringify(cluster)),
    clear(why) {
      browserStorage.setItem(resetKey(key), JSON.stringify(why));
      browserStorage.removeItem(key);
    },
  };
}

/** Reads a slot whose lock is held. Resolves with null if another tab is using its cluster's stores. */
async function openSlot(page: string, number: number): Promise<ClusterSlot | null> {
  const key = keyOf(page, number);
  const saved = read(key);
  if (saved !== null && saved.stores === undefined && !(await findNumberedStores(saved.members))) return null;
  const lastOfTab = tabStorage.getItem(lastSlotKey(page));
  const hasRunBefore = lastOfTab === null ? isReload() : lastOfTab === key;
  let reset = readReset(key);
  const record = recordAt(key);
  if (saved !== null) {
    // The visitor has seen the cluster that they asked for.
    if (reset?.cause === 'asked') reset = null;
  } else if (reset === null && (hasRunBefore || (await storesOfSlot(key)).length > 0)) {
    reset = { cause: 'record-lost', group: null };
    record.clear(reset);
  }
  const isOneOfSeveral = number > 1 || (browserStorage.getItem(lastSlotKey(page)) ?? key) !== key;
  for (const storage of [tabStorage, browserStorage]) storage.setItem(lastSlotKey(page), key);
  return { ...record, saved, reset, isOneOfSeveral };
}

/** Holds the slot's lock until the page closes. Resolves with null if another page has it. */
function claim(page: string, slot: number): Promise<ClusterSlot | null> {
  const key = keyOf(page, slot);
  const wasOwn = tabStorage.getItem(lastSlotKey(page)) === key;
  const options = wasOwn ? { signal: AbortSignal.timeout(reloadGraceMs) } : { ifAvailable: true };
  return new Promise((resolve, reject) => {
    const hold = async (lock: Lock | null): Promise<void> => {
      const opened = lock && (await openSlot(page, slot));
      if (opened === null) return;
      resolve(opened);
      await new Promise(() => undefined);
    };
    const refused = (): void => resolve(null);
    const failed = (): void => (options.signal?.aborted === true ? refused() : reject(new Error(storageBlocked)));
    navigator.locks.request(key, options, hold).then(refused, failed);
  });
}

/** Claims the slot that this tab had before, or else the first free one. */
export async function claimSlot(page: string): Promise<ClusterSlot> {
  const problem = startProblem();
  if (problem !== null) throw new Error(problem);
  const last = Number(tabStorage.getItem(lastSlotKey(page))?.split(' ').at(-1) ?? 1);
  let slot = await claim(page, last);
  for (let number = 1; slot === null && number <= mostSlots; number++) {
    if (number !== last) slot = await claim(page, number);
  }
  if (slot === null) throw new Error('This page is open in too many tabs. Close some, then reload it.');
  return slot;
}

export interface FoundSlot {
  readonly slot: ClusterSlot;
  /** False if another page has claimed it. */
  readonly isClaimed: boolean;
}

/** Finds the page's first slot, which all tabs share, and claims it if it is free. */
export async function shareSlot(page: string): Promise<FoundSlot> {
  const problem = startProblem();
  if (problem !== null) throw new Error(problem);
  const record = recordAt(keyOf(page, 1));
  const deadline = performance.now() + creationMs;
  while (performance.now() < deadline) {
    const claimed = await claim(page, 1);
    if (claimed !== null) return { slot: { ...claimed, isOneOfSeveral: false }, isClaimed: true };
    const saved = record.read();
    if (saved?.stores !== undefined)
      return { slot: { ...record, saved, reset: null, isOneOfSeveral: false }, isClaimed: false };
    // The stores of 0.6.0 cannot move between tabs.
    if (saved !== null) break;
    await new Promise((resolve) => setTimeout(resolve, lookEveryMs));
  }
  return { slot: await claimSlot(page), isClaimed: true };
}

/** Finds the slot of an invite's cluster, and claims it if it is free. Resolves with null if there is none. */
export async function findSlotOf(page: string, invite: string): Promise<FoundSlot | null> {
  for (let number = 1; number <= mostSlots; number++) {
    const record = recordAt(keyOf(page, number));
    const saved = record.read();
    if (saved === null || !invite.includes(saved.group)) continue;
    const claimed = await claim(page, number);
    return { slot: claimed ?? { ...record, saved, reset: null, isOneOfSeveral: false }, isClaimed: claimed !== null };
  }
  return null;
}
