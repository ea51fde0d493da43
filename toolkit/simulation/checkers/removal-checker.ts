/**
 * Checks how a removed member ends: it accepts a peer's notice of its removal (M12), and does not shut down
 * while a restart of the voters could make them need its vote again (M20). `Watcher` passes in the events.
 */
import { isMember } from '../../../src/core/configuration.ts';
import { isQuorum } from '../../../src/core/quorum.ts';
import type { Configuration, NodeId } from '../../../src/core/types.ts';
import type { MemberMessage } from '../../../src/transport/messages.ts';
import type { DiskView } from '../../world/sim-disk.ts';
import type { MemberRun } from '../cluster/member-run.ts';
import type { Fail } from './violation.ts';

export class RemovalChecker {
  readonly #fail: Fail;
  readonly #diskOf: (id: NodeId) => DiskView | null;

  constructor(fail: Fail, diskOf: (id: NodeId) => DiskView | null) {
    this.#fail = fail;
    this.#diskOf = diskOf;
  }

  /**
   * Checks that a member knows of its removal after it has handled a notice. Waiting for another campaign would miss
   * the bug, because the member usually pulls the entry that removes it before its next election timeout.
   */
  received({ id, raft }: MemberRun, message: MemberMessage): void {
    if (message.kind !== 'RequestVoteResponse' && message.kind !== 'RequestPreVoteResponse') return;
    // M17: responses from non-members are ignored.
    if (!message.removed || !isMember(raft.configuration, message.from)) return;
    if (!raft.isRemoved) this.#fail('M12', `${id} ignores the notice of its removal from ${message.from}`);
  }

  /**
   * Checks that every quorum includes a voter that has persisted the removal of a member that is shutting down.
   * @param newest the newest configuration that any member has applied
   */
  shuttingDown({ id, raft: { configuration } }: MemberRun, newest: Configuration | null): void {
    // A member with an outdated configuration does not know the voters, so it cannot wait for them.
    if (configuration.version !== newest?.version || isMember(configuration, id)) return;
    const wouldForget = (voter: NodeId): boolean => {
      const disk = this.#diskOf(voter);
      return disk !== null && Math.max(disk.hardState.commit, disk.start.index) < configuration.version;
    };
    if (isQuorum(configuration, wouldForget)) {
      this.#fail('M20', `${id} shuts down while a quorum of the voters has not persisted its removal`);
    }
  }
}
