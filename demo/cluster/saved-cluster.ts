/**
 * Remembers a page's cluster, so that a reload or a later visit resumes it. A page that is open twice has two clusters,
 * each in a numbered slot that a Web Lock protects.
 */
import { browserStorage, tabStorage } from '../shared/page-storage.ts';
import { startProblem, storageBlocked } from '../shared/start-problem.ts';

export interface SavedCluster {
  readonly group: string;
  readonly invite: string;
  readonly signaling: string | null;
  /** The member id of each frame, by name. */
  readonly members: Readonly<Record<string, string>>;
}

export interface ClusterSlot {
  readonly saved: SavedCluster | null;
  save(cluster: SavedCluster): void;
}

/** How long a reloaded page waits for its slot, which the previous page may still be releasing. */
const reloadGraceMs = 1000;
const mostSlots = 50;

const keyOf = (page: string, slot: number): string => `flotilla demo cluster ${page} ${slot}`;
const lastSlotKey = (page: string): string => `flotilla demo cluster ${page}`;

function read(key: string): SavedCluster | null {
  try {
    const saved = JSON.parse(browserStorage.getItem(key) ?? 'null') as Partial<SavedCluster> | null;
    return typeof saved?.invite === 'string' && typeof saved.members === 'object' ? (saved as SavedCluster) : null;
  } catch {
    return null;
  }
}

/** Holds the slot's lock until the page closes. Resolves with null if another page has it. */
function claim(page: string, slot: number): Promise<ClusterSlot | null> {
  const key = keyOf(page, slot);
  const wasOwn = tabStorage.getItem(lastSlotKey(page)) === key;
  const options = wasOwn ? { signal: AbortSignal.timeout(reloadGraceMs) } : { ifAvailable: true };
  return new Promise((resolve, reject) => {
    const hold = (lock: Lock | null): Promise<never> | null => {
      if (lock === null) return null;
      tabStorage.setItem(lastSlotKey(page), key);
      resolve({ saved: read(key), save: (cluster) => browserStorage.setItem(key, JSON.stringify(cluster)) });
      return new Promise(() => undefined);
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

/** Claims the slot of an invite's cluster. Resolves with null if there is none, or if another page runs it. */
export async function claimSlotOf(page: string, invite: string): Promise<ClusterSlot | null> {
  for (let number = 1; number <= mostSlots; number++) {
    const saved = read(keyOf(page, number));
    if (saved !== null && invite.includes(saved.group)) return claim(page, number);
  }
  return null;
}
