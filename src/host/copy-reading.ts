/** Reads the store of a copy without opening it as a group, so that reading changes nothing. */
import type { Entry, Index } from '../core/types.ts';
import { crc32c } from '../encoding/crc32c.ts';
import { RaftError } from '../errors.ts';
import type { PersonId } from '../ids.ts';
import type { CommandPolicy, Proof } from '../machine/apply/command-policy.ts';
import { SectionReader } from '../machine/snapshot/snapshot-stream.ts';
import { type Database, type GroupRecord, storeOf, type WholeLog } from '../storage/database.ts';
import { recordBytes } from '../storage/record-format.ts';
import { loadFrom, resultOf, type StoredDigest } from '../storage/storage.ts';

export interface CopyLog {
  /** The first entries can also be in the snapshot. */
  readonly entries: readonly Entry[];
  readonly snapshot: { readonly index: Index; readonly sections: readonly Uint8Array[] } | null;
  /** The digest in the copy's own store, which dates from an earlier opening of the copy. */
  readonly digest: StoredDigest | null;
}

export interface CopyAuthor {
  readonly id: PersonId;
  /** The user's name, or else the id of their account; null if they have neither. */
  readonly name: string | null;
}

/** What the signatures in the log of a copy prove. */
export interface VerifiedCopy {
  /** Whether the copy's record has another generation than its log was written in. */
  readonly isRepaired: boolean;
  readonly proofs: ReadonlyMap<Index, Proof>;
  /** The entries whose signature is invalid. */
  readonly unverified: readonly Index[];
  /** The user of each authenticated entry, at the time of that entry. */
  readonly authors: ReadonlyMap<Index, CopyAuthor>;
  /** The entries whose device had been removed before them, so that no member has applied them. */
  readonly afterRemoval: ReadonlySet<Index>;
  /** Returns the policy with which a replay starts. */
  readonly newPolicy: () => CommandPolicy;
}

/** Reads the copies of a group with access control. */
export interface CopyVerifier {
  /** @throws RaftError NOT_SUPPORTED if Web Crypto fails */
  verify(copy: GroupRecord, log: CopyLog): Promise<VerifiedCopy>;
  /** Returns whether a copy belongs to the user for whom the group is open. */
  isOwn(copy: GroupRecord): Promise<boolean>;
}

/** @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT */
export async function readCopyLog(database: Database, copy: GroupRecord): Promise<CopyLog> {
  const whole = await database.wholeLog?.(storeOf(copy));
  if (whole) return withSnapshot(whole);
  const storage = database.storage(storeOf(copy));
  try {
    const state = await loadFrom(storage);
    const read: WholeLog['read'] = (offset, length) =>
      resultOf((done) => {
        if (state?.snapshot) storage.readSnapshot(state.snapshot, offset, length, done);
        else done(new Uint8Array(0));
      });
    return await withSnapshot(state && { state, read });
  } finally {
    storage.close();
  }
}

/** @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT */
export async function withSnapshot(log: WholeLog | null): Promise<CopyLog> {
  if (log === null) throw new RaftError('STORAGE_CORRUPT', 'the store of the copy is missing');
  const { state, read, digest = null } = log;
  const { entries, snapshot } = state;
  if (!snapshot) return { entries, snapshot: null, digest };
  const parts: Uint8Array[] = [];
  let checksum = 0;
  for (let offset = 0; offset < snapshot.bytes; offset += recordBytes) {
    const part = await read(offset, Math.min(recordBytes, snapshot.bytes - offset));
    checksum = crc32c(part, checksum);
    parts.push(part);
  }
  if (checksum !== snapshot.checksum) throw new RaftError('STORAGE_CORRUPT', 'the snapshot of the copy is damaged');
  const reader = new SectionReader();
  for (const part of parts) reader.add(part);
  reader.end();
  return { entries, snapshot: { index: snapshot.index, sections: reader.sections }, digest };
}
