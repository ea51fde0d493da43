/**
 * The voter policy of a log-only member, which has no application to configure it. It adopts the policy of the
 * connected peer with the newest machine version, and keeps it after that peer disconnects.
 */
import type { Raft } from '../../core/raft.ts';
import type { Configuration, NodeId } from '../../core/types.ts';
import type { VoterPolicy } from '../../transport/messages.ts';
import type { LinkedPeers } from '../linked-peers.ts';
import { defaultVoterPolicy } from '../member-options.ts';

export class AdoptedPolicy {
  readonly #raft: Pick<Raft, 'configuration'>;
  readonly #peers: LinkedPeers;
  #policy: VoterPolicy | null = null;
  /** The inputs for which that policy was chosen. */
  #chosenFor: { readonly configuration: Configuration; readonly changes: number } | null = null;

  constructor(raft: Pick<Raft, 'configuration'>, peers: LinkedPeers) {
    this.#raft = raft;
    this.#peers = peers;
  }

  /** Null until a peer that runs the application has sent a report, or if that application chooses the voters. */
  get current(): VoterPolicy | null {
    const peers = this.#peers;
    const { changes } = peers;
    const { configuration } = this.#raft;
    if (this.#chosenFor?.changes === changes && this.#chosenFor.configuration === configuration) return this.#policy;
    this.#chosenFor = { changes, configuration };
    const versionOf = (id: NodeId): number => peers.machineVersionOf(id) ?? 0;
    const applications = peers.linked.filter((id) => !peers.isAlwaysOn(id) && peers.reportOf(id) !== null);
    const [newest] = applications.sort((one, other) => versionOf(other) - versionOf(one) || (one < other ? -1 : 1));
    if (newest === undefined) return this.#policy;
    const theirs = peers.reportOf(newest)?.voterPolicy;
    this.#policy = theirs === undefined ? defaultVoterPolicy : theirs;
    return this.#policy;
  }
}
