/** How `trackSync` learns of failed commands. */
import type { RaftError } from '../errors.ts';
import type { ProposalHandle } from '../member/commands/proposal.ts';
import type { KeptRow } from '../storage/kept-table.ts';
import type { FailedCommand } from './failure-keeper.ts';
import type { FeatureContext } from './feature-context.ts';

/** A command that no outbox will send again once `removed` has resolved. */
export interface Failure {
  /** `Proposing.settledOf` maps it to its call. */
  readonly proposal: ProposalHandle;
  readonly error: RaftError;
  readonly row: KeptRow;
  /**
   * Resolves when the command has durably left the outbox: with true if that transaction has stored `row`, and with
   * false if the listener must. It stays pending if the group stops first.
   */
  readonly removed: Promise<boolean>;
}

export interface FailureSource {
  /**
   * Sets the listener, and passes it the earlier failures of restored commands. It is called inside the member, before
   * the call rejects, so it must run no code of the application.
   */
  track(listener: (failure: Failure) => void): void;
  /** Whether `OutboxRequest.take` works: the database has a `KeptTable`, and new commands enter an outbox now. */
  readonly canTake: boolean;
  /** The number of kept changes that are only in memory. The tracker sets it, and a sign-out reads it. */
  unstored: number;
}

/** Not part of `FailureKeeper`, so that bundlers omit it from pages without a tracker. */
export function failureSourceOf({ proposals, platform }: FeatureContext): FailureSource {
  const { keeper } = proposals;
  return {
    track(listener) {
      keeper.keepsFailures = true;
      keeper.listener = (failed) => listener(asFailure(failed));
      for (const failed of keeper.earlier.splice(0)) keeper.listener(failed);
    },
    get canTake() {
      const hasOutbox = proposals.outboxNumber !== null || proposals.memberOutbox !== null;
      return platform.database.kept !== undefined && proposals.keepsNew && hasOutbox;
    },
    get unstored() {
      return keeper.unstored;
    },
    set unstored(count) {
      keeper.unstored = count;
    },
  };
}

function asFailure(failed: FailedCommand): Failure {
  const { proposal, error, row, isStored } = failed;
  const removed = new Promise<boolean>((resolve) => {
    if (isStored === undefined) failed.onDone = resolve;
    else resolve(isStored);
  });
  return { proposal, error, row, removed };
}
