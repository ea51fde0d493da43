/**
 * The stored form of failed commands that wait for their user's decision. In IndexedDB, they are in `chunks`: a row
 * under `[group, 'kept', id]`, and its tombstone under `[group, 'taken', id]`. Earlier releases read only numeric keys
 * there, but delete all keys with the group.
 */
import type { RaftError } from '../errors.ts';
import type { GroupId, PersonId } from '../ids.ts';
import type { Maker } from './browser-user.ts';

/** What `trackSync` has decided about a row. A fate that this code does not know counts as `failed`. */
export interface KeptReview {
  /** `needless`: the state has the change, but a retry of an earlier row could take that back. It has no notice. */
  readonly fate: 'failed' | 'waiting' | 'needless' | 'result';
  /** The user's words, or the sentence of a result. They stay readable when the payload does not. */
  readonly text?: string | undefined;
  /** For `waiting`: the fingerprint, or else the version, of the only code that may send it unasked. */
  readonly awaits?: string | number;
}

export interface KeptRow {
  /** Never reused, and free of users' text. The ids that one tab makes sort in their order. */
  readonly id: string;
  /** When the command was proposed, in milliseconds since the Unix epoch. Rows are listed by this, then by `id`. */
  readonly time: number;
  /** With `recoveries`, the `Stamp` of the failure. A later erasure deletes the row. */
  readonly index?: number | undefined;
  /** Absent in the rows of releases up to 0.9.0. */
  readonly recoveries?: number | undefined;
  /** The command with its version, as in the outbox. */
  readonly payload?: Uint8Array | undefined;
  readonly error?: Pick<RaftError, 'code' | 'message' | 'userMessage' | 'outcome'>;
  /**
   * The code that may let this change wait for its upgrade, like `KeptReview.awaits`. The tab whose command has failed
   * sets it before the row is written, because that tab can end before the review.
   */
  mayAwait?: string | number;
  /** The account whose tracker has written the row. Absent without one, up to 0.9.0, and before the review. */
  readonly user?: PersonId;
  /** See `StoredProposal.madeBy`. It is not `user`, because 1.0.0-rc.1 deletes a row of another `user`. */
  readonly madeBy?: Maker | undefined;
  /** Set when the browser switches back to the row's maker, so that its readmission does not delete the row. */
  readonly awaitsMaker?: true;
  /** Absent until the application has been asked. */
  readonly review?: KeptReview;
}

/** `take` deletes any row with that id and adds its tombstone. If the tombstone exists, the transaction aborts. */
export type KeptWrite =
  | { readonly group: GroupId; readonly put: KeptRow }
  | { readonly group: GroupId; readonly take: string };

/** See `keptTableOf`. The stores of a database that has it also commit `OutboxChange.kept`. */
export interface KeptTable {
  /** Reads both in one transaction. The caller validates the rows, and ignores those with a tombstone. */
  read(group: GroupId): Promise<{ readonly rows: readonly KeptRow[]; readonly taken: readonly string[] }>;
  /**
   * Writes atomically and durably. Resolves with false, having changed nothing, if an id was already taken.
   * @throws RaftError QUOTA_EXCEEDED, STORAGE_FAILED, CLOSED
   */
  write(writes: readonly KeptWrite[]): Promise<boolean>;
}
