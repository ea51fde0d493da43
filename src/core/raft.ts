/** The `Raft` class of `flotilla/core`: `RaftCore`, and the methods that only other drivers and tools call. */
import type { Ready } from './effects.ts';
import type { RaftOptions } from './options.ts';
import type { PeerProtocol } from './peer-protocol.ts';
import { RaftCore } from './raft-core.ts';
import { type RaftStatus, statusOf } from './status.ts';

export type { RaftInit } from './raft-core.ts';

/**
 * One Raft replica as a deterministic state machine without I/O. Supply inputs with `tick`, `step` and `propose`, then
 * execute the effects that `ready` returns: persist, send and apply.
 */
export class Raft extends RaftCore {
  /** @deprecated The old name of `enablePeers`. */
  hear(peerProtocol: PeerProtocol): void {
    this.enablePeers(peerProtocol);
  }

  /**
   * Reports that a whole `Ready` has been processed: persisted, sent and applied, including any installed snapshot. For
   * drivers that finish one batch before the next; others call `persisted` and `applied` separately.
   */
  advance({ write, committed, snapshotParts }: Ready): void {
    if (write !== null) {
      this.persisted(write);
      if (write.snapshot !== null && write.snapshot.index > this.appliedIndex) this.applied(write.snapshot.index);
    }
    const last = committed.at(-1);
    if (last !== undefined) this.applied(last.index);
    for (const part of snapshotParts) this.partStaged(part);
  }

  /**
   * This replica's configured election timeout and heartbeat interval.
   * @internal
   */
  get timing(): NonNullable<RaftOptions['timing']> {
    const { options } = this.state;
    return options.timing ?? options;
  }

  /** Returns a copy of this replica's state, for display and tests. */
  status(): RaftStatus {
    return statusOf(this.state);
  }
}
