/** A snapshot that exists only in memory, and the two ways in which a member makes one without its peers. */
import type { Clock } from '../../clock.ts';
import type { Raft } from '../../core/raft.ts';
import type { Random } from '../../core/random.ts';
import type { Index, LogStart, Snapshot } from '../../core/types.ts';
import { concatenate } from '../../encoding/concatenate.ts';
import { crc32c } from '../../encoding/crc32c.ts';
import { RaftError } from '../../errors.ts';
import type { ReplicatedMachine } from '../../machine/replicated-machine.ts';
import { splitIntoChunks } from '../../machine/snapshot/snapshot-stream.ts';
import type { Storage } from '../../storage/storage.ts';
import { drawSnapshotId } from './snapshot-id.ts';
import { partBytes } from './snapshot-options.ts';
import type { Receipts } from '../receipts/receipts.ts';
import type { Confirmation } from '../receipts/receipt-check.ts';

/** A snapshot with its bytes. No store has it, so it evicts no other snapshot and compacts no log. */
export interface StateImage {
  readonly snapshot: Snapshot;
  readonly data: Uint8Array;
}

/** Receives an image, or null if none could be made. May be called before the call that takes it returns. */
export type ImageCallback = (image: StateImage | null) => void;

export interface LocalImagesInit {
  readonly raft: Raft;
  readonly machine: Pick<ReplicatedMachine<unknown, unknown, unknown>, 'snapshot'>;
  readonly storage: Pick<Storage, 'readSnapshot'>;
  readonly clock: Pick<Clock, 'later'>;
  readonly random: Random;
  readonly receipts: Pick<Receipts, 'check'>;
  readonly react: (action: () => void) => void;
  /** Returns whether the machine's state may be passed on as the group's. */
  readonly isSound: () => boolean;
  /** Returns whether the machine's state is being replaced from a snapshot. */
  readonly isRestoring: () => boolean;
}

/** The bytes that are serialized in one task, so that a large state does not delay heartbeats. */
const sliceBytes = 1024 * 1024;

export class LocalImages {
  readonly #init: LocalImagesInit;

  constructor(init: LocalImagesInit) {
    this.#init = init;
  }

  /** Returns whether the state includes the entry at `index`. */
  hasReached(index: Index): boolean {
    return !this.#init.isRestoring() && this.#init.raft.appliedIndex >= index;
  }

  /** The last index that the state can be expected to reach without a new leader. */
  get reachableIndex(): Index {
    const { raft } = this.#init;
    return raft.role === 'leader' ? raft.lastIndex : raft.commit;
  }

  /** Serializes the current state, unless it is unsound or larger than `maxBytes`, or a receipt refutes it (C43). */
  serialize(
    maxBytes: number,
    done: ImageCallback,
    confirmation: Confirmation = this.#init.receipts.check.confirmation(),
  ): void {
    const { raft, machine, clock, random, react, isSound } = this.#init;
    const position = raft.snapshotPoint();
    if (position === null || !isSound()) {
      done(null);
      return;
    }
    const chunks: Uint8Array[] = [];
    let parts: Iterator<Uint8Array> | undefined;
    const addSlice = (): 'more' | 'complete' | 'failed' => {
      try {
        parts ??= splitIntoChunks(machine.snapshot(position.index), partBytes);
        for (let bytes = 0; bytes < sliceBytes; bytes += partBytes) {
          const next = parts.next();
          if (next.done === true) return 'complete';
          if (chunks.length * partBytes + next.value.byteLength > maxBytes) return 'failed';
          chunks.push(next.value);
        }
        return 'more';
      } catch {
        // The next stored snapshot fails in the same way, and reports it.
        return 'failed';
      }
    };
    const advance = (): void => {
      const progress = addSlice();
      if (progress === 'more') clock.later(() => react(advance));
      else if (progress === 'failed') done(null);
      else confirmation((isRight) => done(isRight ? imageOf(position, concatenate(chunks), random) : null));
    };
    advance();
  }

  /** Reads a stored snapshot, and verifies its checksum. */
  load(snapshot: Snapshot, done: ImageCallback): void {
    const { storage, react } = this.#init;
    storage.readSnapshot(snapshot, 0, snapshot.bytes, (data) => {
      const isIntact = !(data instanceof RaftError) && crc32c(data) === snapshot.checksum;
      react(() => done(isIntact ? { snapshot, data } : null));
    });
  }
}

export function imageOf({ index, term, configuration }: LogStart, data: Uint8Array, random: Random): StateImage {
  const id = drawSnapshotId(random, true);
  return { snapshot: { index, term, configuration, id, bytes: data.byteLength, checksum: crc32c(data) }, data };
}
