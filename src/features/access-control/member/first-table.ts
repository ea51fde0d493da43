/**
 * Proposes the `begin` operation, whose table has the first users and their roles (P15), and decides who may make the
 * upgrade that calls for it. `SignedCommands` has one `FirstTable`.
 *
 * The group's creator is its only first owner (P58). No entry names her, so only her own browser knows, and only that
 * browser adds roles. If it closes between the upgrade and `begin`, any writer names the upgrade's author.
 */
import { membersOf } from '../../../core/configuration.ts';
import type { NodeId } from '../../../core/types.ts';
import type { InviteTerms } from '../../../group/users.ts';
import { type HostId, hostOf, type PersonId } from '../../../ids.ts';
import { founding } from '../../../machine/apply/access-control-start.ts';
import type { Role } from '../../../machine/author.ts';
import { decodeProposal } from '../../../machine/log/entries.ts';
import { encodePayload } from '../../../machine/log/log-command.ts';
import type { ProposalBatch } from '../../../member/commands/proposal-queue.ts';
import type { PolicyContext, RolesStart } from '../../../member/member-policy.ts';
import type { AccessTable } from '../table/access-table.ts';
import { encodeOperation } from '../table/operations.ts';

export interface FirstTableInit {
  /** The access-control table. It starts empty, and is filled from the log or a snapshot. */
  readonly table: AccessTable;
  /** Returns the initial invites for enabling access control. Null for a member that may not write. */
  readonly founding: (() => readonly InviteTerms[]) | null;
  /** Returns whether a member's host is known to have created the group. The simulator's groups have several. */
  readonly isCreator: (id: NodeId) => boolean;
  /** Returns whether a member, which may be offline now, is known to be a server. */
  readonly wasServer?: (id: NodeId) => boolean;
  /** The account for which this member proposes commands, if any. */
  readonly account?: PersonId | undefined;
}

/** The delay before a member proposes again to enable access control, in milliseconds. */
const retryMs = 200;

export class FirstTable implements RolesStart {
  readonly #init: FirstTableInit & PolicyContext;
  #retryAt = 0;

  constructor(init: FirstTableInit & PolicyContext) {
    this.#init = init;
  }

  /** Whether the group's machine version requires access control, and it has not been enabled yet. */
  get isDue(): boolean {
    const { table, machine, peers } = this.#init;
    return !table.isEnabled && machine.requiresAccessControl(peers.leadersVersionLimit);
  }

  get awaitsCreator(): boolean {
    return this.isDue && !this.mayAdd && this.#upgrader() === null;
  }

  /** Only a group that a backend has created has accounts, so the page of an account knows the creator. */
  get mayAdd(): boolean {
    const { id, isCreator, account } = this.#init;
    return isCreator(id) || account !== undefined;
  }

  areAddedBy(version: number): boolean {
    const { table, machine, peers } = this.#init;
    const isRunningKnown = machine.version !== null || peers.leadersVersionLimit > 0;
    return isRunningKnown && !table.isEnabled && !this.isDue && machine.definition.hasPeople?.(version) === true;
  }

  /**
   * Returns the `begin` operation for all current members. Null if it is not due, this member may not write or does not
   * know the members or the creator, or it was proposed less than `retryMs` ago.
   */
  batch(): ProposalBatch | null {
    const { id, raft, peers, clock, machine, founding: invites } = this.#init;
    if (invites === null || !this.isDue || clock.now() < this.#retryAt) return null;
    const { configuration, contact } = raft;
    // A newcomer first applies the log, which may name a release of the same number without `may`. A log-only member
    // could not tell, and would enable access control alone (C22).
    if (machine.running.isUnidentified && raft.snapshotPoint()?.term !== contact?.term) return null;
    // The first configuration of a generation is not in the log, so a replica that has joined since knows none until it
    // changes. Its only member is the leader, and only a link to the leader shows whether that is a server.
    const members =
      configuration.voters.length > 0 ? membersOf(configuration) : peers.linked.filter((id) => id === contact?.leader);
    const owners = members.length === 0 ? [] : this.#creators(members);
    if (owners.length === 0) return null;
    this.#retryAt = clock.now() + retryMs;
    const roles = new Map<HostId, Role>(owners.map((owner) => [hostOf(owner), 'owner']));
    for (const member of [...members, id]) {
      const before = roles.get(hostOf(member));
      // A browser may have several members. If any of them may write, the browser becomes an editor.
      if (before === undefined || before === 'reader') roles.set(hostOf(member), this.#roleOf(member));
    }
    const users = [...roles].map(([device, role]) => ({ device, role }));
    const body = encodeOperation({ kind: 'begin', users, invites: invites() });
    // A replica that has applied nothing yet assumes that the group is new. The leader checks the assumed version.
    const version = machine.version === null ? peers.leadersVersionLimit : 1;
    const payloads = [encodePayload({ kind: 'access-control', version, body })];
    return { session: founding, sequence: 1, known: 0, payloads };
  }

  #roleOf(member: NodeId): Role {
    if (this.#init.raft.configuration.readers.includes(member)) return 'reader';
    return this.#isServer(member) ? 'server' : 'editor';
  }

  #isServer(member: NodeId): boolean {
    const { peers, wasServer } = this.#init;
    return peers.isAlwaysOn(member) || wasServer?.(member) === true;
  }

  #creators(members: readonly NodeId[]): readonly NodeId[] {
    const { id, isCreator, account } = this.#init;
    if (account !== undefined) {
      // A backend has the key of its server. Among several log-only members, only the backend knows which that is.
      const servers = members.filter((member) => this.#isServer(member));
      return servers.length === 1 ? servers : [];
    }
    if (isCreator(id))
      return [id, ...members.filter((member) => isCreator(member) && this.#roleOf(member) === 'editor')];
    const upgrader = this.#upgrader();
    return upgrader === null ? [] : [upgrader];
  }

  /**
   * Returns the author of the upgrade to the running version, if that shows who has created the group. Any page of
   * 1.0.0-rc.3 can add roles, but not with strict rules, at which it halts.
   */
  #upgrader(): NodeId | null {
    const { raft, machine } = this.#init;
    if ((machine.seal?.strictSince ?? null) === null) return null;
    for (let index = raft.appliedIndex; ; index--) {
      const entry = raft.entryAt(index);
      if (entry === undefined) return null;
      const proposal = decodeProposal(entry);
      if (proposal === null) continue;
      const { head, content } = proposal;
      const isUpgrade = content.kind === 'upgrade' || content.kind === 'seal';
      if (isUpgrade && content.version === machine.version) return machine.proposerOf(head.session);
    }
  }
}
