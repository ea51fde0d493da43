/**
 * One call of `group.upgrade`. It waits until the leader would accept this code's machine version, which requires a
 * majority of the voters to support it, and then proposes the upgrade. The wait is based on the leader's last report.
 * The leader makes the final decision when it receives the proposal (`machine/group-version.ts`).
 */
import { RaftError } from '../errors.ts';
import { upgradeTooEarly } from '../machine/group-version.ts';
import type { MemberStatus } from '../member/member-status.ts';
import type { ProposalHandle, ProposalOutcome } from '../member/proposal.ts';
import type { Calls } from './calls.ts';
import { checkMayPropose, type SomeReplica } from './replica.ts';

/** The subset of `ProposalHandle` that a call needs. An `Upgrade` provides it even before its proposal exists. */
export type TrackedProposal = Pick<ProposalHandle, 'sequence' | 'outboxState' | 'withdraw'>;

type UpgradingReplica = SomeReplica<'stopped' | 'status' | 'proposeUpgrade'>;

export class Upgrade implements TrackedProposal {
  readonly #replica: () => UpgradingReplica;
  readonly #settle: (outcome: ProposalOutcome<void>) => void;
  readonly #cancelWait: () => void;
  #proposal: ProposalHandle | null = null;

  /** Starts to wait for the upgrade to be allowed. `settle` is called once, with the outcome. */
  constructor(replica: () => UpgradingReplica, calls: Calls, settle: (outcome: ProposalOutcome<void>) => void) {
    this.#replica = replica;
    this.#settle = settle;
    this.#cancelWait = calls.when(
      () => isAllowed(replica().member.status()),
      (refusal) => {
        if (refusal === null) this.#propose();
        else this.#fail(refusal);
      },
    );
  }

  get sequence(): number | null {
    return this.#proposal?.sequence ?? null;
  }

  get outboxState(): ProposalHandle['outboxState'] {
    return this.#proposal?.outboxState ?? 'not-kept';
  }

  #propose(): void {
    try {
      const replica = this.#replica();
      checkMayPropose(replica);
      this.#proposal = replica.member.proposeUpgrade((ending) => {
        if (ending.kind === 'applied') this.#settle({ ...ending, result: undefined });
        else this.#fail(unwrapTooEarly(ending.error));
      });
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
      this.#fail(error);
    }
  }

  #fail(error: RaftError): void {
    this.#settle({ kind: 'failed', error });
  }

  withdraw(error: RaftError): boolean {
    if (this.#proposal !== null) return this.#proposal.withdraw(error);
    this.#cancelWait();
    const obstacle = error.code === 'TIMEOUT' ? obstacleOf(this.#replica().member.status()) : null;
    this.#fail(obstacle ?? error);
    return true;
  }
}

/**
 * Unwraps an UPGRADE_TOO_EARLY from the rejection of a proposed upgrade. It occurs if a voter disconnected or returned
 * with older code after the leader's last report.
 */
function unwrapTooEarly(error: RaftError): RaftError {
  return error.cause instanceof RaftError && error.cause.code === 'UPGRADE_TOO_EARLY' ? error.cause : error;
}

/** Returns this code's machine version and the highest that the leader accepts; null until both are known. */
function versionsOf(status: MemberStatus | null): { readonly own: number; readonly limit: number } | null {
  const own = status?.members.find(({ isSelf }) => isSelf)?.machineVersion ?? null;
  const leader = status?.members.find(({ id }) => id === status.leader);
  const limit = leader?.report?.versionLimit ?? 0;
  return own === null || limit === 0 ? null : { own, limit };
}

function isAllowed(status: MemberStatus | null): boolean {
  const versions = versionsOf(status);
  return versions !== null && versions.own <= versions.limit;
}

/**
 * Returns an UPGRADE_TOO_EARLY error that names the voters blocking the upgrade; null if the leader's limit is unknown.
 */
function obstacleOf(status: MemberStatus | null): RaftError | null {
  const versions = versionsOf(status);
  if (status === null || versions === null) return null;
  const voters = status.members.filter(({ kind }) => kind === 'voter');
  const outdated = voters.filter(({ machineVersion }) => (machineVersion ?? 0) < versions.own);
  const list = outdated.map(({ id, machineVersion: version }) =>
    version === null ? `${id} is not connected to this tab` : `${id} has version ${version}`,
  );
  return upgradeTooEarly(versions.own, list.join(', '));
}
