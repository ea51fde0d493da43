/**
 * Implements `group.snapshot`. The member that owns the store takes the snapshot. A secondary tab has only an in-memory
 * replica, so it asks its browser's primary tab with `CopySnapshot`: a member responds to that message once it has a
 * durable snapshot of the requested index, and takes one if necessary.
 */
import type { Index } from '../../core/types.ts';
import { RaftError } from '../../errors.ts';
import { type CallOptions, validateCallOptions } from '../../group/calls.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import type { GroupReplica } from '../../host/group-replica.ts';
import { haveSameHost } from '../../ids.ts';

/** No event tells when a snapshot becomes possible, which a restore or a transfer of an older one prevents. */
const retryMs = 25;
/** The interval between two requests to the primary tab, which may lag or be replaced. */
const requestMs = 500;

/** For the replica of a secondary tab: the index of the newest snapshot that the primary tab has reported. */
const reported = new WeakMap<GroupReplica, Index>();

/** See `Group.snapshot`. */
export async function takeSnapshot(context: FeatureContext, options: CallOptions): Promise<Index> {
  const { group, platform } = context;
  return group.control.calls.run<Index>(validateCallOptions(options), (done, failed) => {
    const call = new SnapshotCall(context);
    let stopWaiting = (): void => undefined;
    const stopRetrying = platform.clock.every(retryMs, () => advance());
    const end = (outcome: Index | RaftError): void => {
      stopRetrying();
      stopWaiting();
      if (outcome instanceof RaftError) failed(outcome);
      else done(outcome);
    };
    const advance = (): void => {
      const outcome = call.advance();
      if (outcome !== null) end(outcome);
    };
    const first = call.advance();
    if (first !== null) end(first);
    else stopWaiting = group.control.calls.when(() => false, advance);
    return (_error, { code, reason, cause }) =>
      end(new RaftError(code, `${reason}, and the snapshot may still be taken`, { cause, outcome: 'unknown' }));
  });
}

class SnapshotCall {
  readonly #context: FeatureContext;
  /** The snapshot must include the entries up to this index. */
  readonly #index: Index;
  /** An attempt that had failed before this call, and therefore does not fail it. */
  readonly #earlierFailure: object | null;
  #requestedAt = -Infinity;
  #hasBegun = false;

  constructor(context: FeatureContext) {
    const { member } = context.replicas.visible;
    const { attempt } = member.components.snapshots;
    this.#context = context;
    this.#index = member.appliedIndex;
    this.#earlierFailure = attempt?.error ? attempt : null;
  }

  /** Returns the snapshot's index once it is durable, or the call's error. Otherwise requests it, and returns null. */
  advance(): Index | RaftError | null {
    const replica = this.#context.replicas.visible;
    const { refusal, components } = replica.member;
    const durable = replica.isSecondary ? (reported.get(replica) ?? 0) : (components.raft.snapshot?.index ?? 0);
    if (refusal !== null && !this.#hasBegun) return refusal;
    if (durable >= this.#index) return durable;
    if (refusal !== null) return new RaftError(refusal.code, refusal.message, { cause: refusal, outcome: 'unknown' });
    this.#hasBegun = true;
    if (replica.isSecondary) {
      this.#askPrimary(replica);
      return null;
    }
    const { attempt } = components.snapshots;
    if (attempt?.error && attempt !== this.#earlierFailure) {
      const { code, message } = attempt.error;
      return new RaftError(code, message, { cause: attempt.error, outcome: 'not-done' });
    }
    if (attempt === null || attempt.error || attempt.position.index < this.#index)
      components.driver.react(() => components.snapshots.take());
    return null;
  }

  #askPrimary(replica: GroupReplica): void {
    const { platform, record } = this.#context;
    const now = platform.clock.now();
    if (now - this.#requestedAt < requestMs) return;
    this.#requestedAt = now;
    watchResponses(replica);
    const { id: from, components } = replica.member;
    // The stored member changes when its store is replaced. After a failed read, the next request reads it again.
    platform.database.group(record.group).then(
      (stored) => {
        const to = (stored ?? record).member;
        components.transport.send(
          to,
          { kind: 'CopySnapshot', from, to, after: this.#index - 1, held: null },
          'control',
        );
      },
      () => undefined,
    );
  }
}

function watchResponses(replica: GroupReplica): void {
  if (reported.has(replica)) return;
  reported.set(replica, 0);
  const { onReceived, member } = replica;
  replica.onReceived = (message) => {
    onReceived?.(message);
    if (message.kind !== 'SnapshotCopy' || !haveSameHost(message.from, member.id)) return;
    const { from: to, snapshot, offset, data } = message;
    reported.set(replica, Math.max(snapshot.index, reported.get(replica) ?? 0));
    if (offset + data.byteLength === snapshot.bytes || member.refusal !== null) return;
    // Skip to the last byte, or the primary tab would postpone its snapshots for a copy that seems to be in progress.
    const held = { id: snapshot.id, offset: snapshot.bytes - 1 };
    member.components.transport.send(
      to,
      { kind: 'CopySnapshot', from: member.id, to, after: snapshot.index - 1, held },
      'control',
    );
  };
}
