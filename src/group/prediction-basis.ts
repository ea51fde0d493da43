/**
 * Tells when the predictions of a group's pending commands may have changed. A prediction depends only on the committed
 * state, the clock and the commands before it, so a command that is appended changes no other.
 */
import { sharedPrefix } from '../shared-prefix.ts';
import type { Group } from './group.ts';
import type { PendingCommand } from './proposing.ts';

type SomeGroup = Group<unknown, unknown, unknown>;

/** Returns what the predictions start from. The applied index also covers changes beside the state, such as roles. */
function partsOf(group: SomeGroup): readonly unknown[] {
  const { id, applied, halted } = group.status().member;
  const serverClock = group.control.replica().member.components.leaderClock.server;
  // A command with an index waits for more disks, and has left the preview.
  const held = group.pending.findIndex(({ index }) => index === null);
  return [group.state, id, applied, halted, serverClock, held];
}

export class PredictionBasis {
  #parts: readonly unknown[] = [];
  #pending: readonly PendingCommand<unknown, unknown>[] = [];
  #revision = 0;

  /** Returns the same number as the last call if the commands that were pending then still have their predictions. */
  revisionOf(group: SomeGroup): number {
    const { pending } = group;
    const parts = partsOf(group);
    // An entry is replaced when its `phase` or `isPersisted` changes.
    const start = sharedPrefix(this.#pending, pending);
    const hasOnlyGrown = this.#pending.slice(start).every(({ id }, i) => id === pending[start + i]?.id);
    if (!hasOnlyGrown || !parts.every((part, i) => Object.is(part, this.#parts[i]))) this.#revision++;
    this.#parts = parts;
    this.#pending = pending;
    return this.#revision;
  }
}
