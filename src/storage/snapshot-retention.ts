/**
 * Implements the option `snapshots.retain` when a member's store is loaded: sets how many snapshots the store retains,
 * and falls back to an older one if the newest is corrupt.
 */
import type { PersistentState, Snapshot } from '../core/types.ts';
import { crc32c } from '../encoding/crc32c.ts';
import { RaftError } from '../errors.ts';
import { resultOf, type Storage } from './storage.ts';

/** The number of snapshot bytes read at a time. */
const pieceBytes = 1024 * 1024;

/**
 * Makes a loaded store retain `count` snapshots. Returns `state` with the newest intact snapshot that the log follows,
 * so that the member applies the entries after it again. If there is none, returns `state`, and the member stops when
 * it reads the corrupt snapshot.
 * @throws RaftError NOT_SUPPORTED if the store has a fixed number of snapshots; STORAGE_FAILED
 */
export async function retainSnapshots(
  storage: Storage,
  state: PersistentState,
  count: number,
): Promise<PersistentState> {
  const { retention } = storage;
  if (retention === undefined)
    throw new RaftError(
      'NOT_SUPPORTED',
      'this database cannot change how many snapshots it retains: omit `snapshots.retain`',
    );
  retention.count = count;
  const usable = retention.retained.map(({ snapshot }) => snapshot).filter(({ index }) => index >= state.start.index);
  if (usable.length < 2) return state;
  const corrupt: string[] = [];
  for (const snapshot of usable.reverse()) {
    if (await isIntact(storage, snapshot)) {
      retention.corrupt = corrupt;
      return { ...state, snapshot };
    }
    corrupt.push(snapshot.id);
  }
  return state;
}

async function isIntact(storage: Storage, snapshot: Snapshot): Promise<boolean> {
  let checksum = 0;
  try {
    for (let offset = 0; offset < snapshot.bytes; offset += pieceBytes) {
      const piece = await resultOf<Uint8Array>((done) => storage.readSnapshot(snapshot, offset, pieceBytes, done));
      checksum = crc32c(piece, checksum);
    }
  } catch (error) {
    if (error instanceof RaftError && error.code === 'STORAGE_CORRUPT') return false;
    throw error;
  }
  return checksum === snapshot.checksum;
}
