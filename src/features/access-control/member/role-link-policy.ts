/**
 * Applies users' roles to a member's links: who may connect, and what readers, demoted users and removed browsers may
 * send and receive (P16, P17).
 */
import { isVoter, membersOf } from '../../../core/configuration.ts';
import type { Index, NodeId } from '../../../core/types.ts';
import type { AccessKind } from '../../../identity/derived-keys.ts';
import { haveSameHost, type HostId, hostOf } from '../../../ids.ts';
import { proposalIn } from '../../../machine/log/command-ids.ts';
import type { LinkPolicy, ReaderVerdict } from '../../../member/link-policy.ts';
import type { PolicyContext } from '../../../member/member-policy.ts';
import type { GroupMessage, Propose } from '../../../transport/messages.ts';
import { RateLimit } from '../../../transport/rate-limit.ts';
import type { Admission, PeerLink } from '../../../transport/transport.ts';
import { operationIn } from './command-gate.ts';
import type { AccessTable } from '../table/access-table.ts';
import { forRemovedPeer } from './removed-peers.ts';

/**
 * The rate limit for proposals from a reader in an access-controlled group. Readers may propose built-in commands, such
 * as setting their name or leaving, and each one adds an entry to every member's log.
 */
const readersCommands = { burst: 20, perSecond: 0.1 };
export const maxReadersCommandBytes = 1024;

/**
 * Returns the access level that a browser's role grants, or null if the browser is not in the group. Returns undefined
 * if access control is not enabled, in which case the invite's secret determines access.
 */
export function accessByRole(table: AccessTable | null, browser: HostId): AccessKind | null | undefined {
  if (table?.isEnabled !== true) return undefined;
  const author = table.authorOf(browser);
  return author && (author.role === 'reader' ? 'read-only' : 'full');
}

type LinkContext = Pick<PolicyContext, 'id' | 'raft' | 'clock'>;

export class RoleLinkPolicy implements LinkPolicy {
  readonly #table: AccessTable;
  readonly #context: LinkContext;
  readonly #hasRejoined: (device: HostId) => boolean;
  readonly #proposalLimits = new WeakMap<PeerLink, RateLimit>();

  constructor(table: AccessTable, context: LinkContext, hasRejoined: (device: HostId) => boolean = () => false) {
    this.#table = table;
    this.#context = context;
    this.#hasRejoined = hasRejoined;
  }

  get managesBrowsers(): boolean {
    return this.#table.isEnabled;
  }

  accessOf(member: NodeId): AccessKind | undefined {
    return this.#accessWhileHalted(member) ?? accessByRole(this.#table, hostOf(member)) ?? undefined;
  }

  /** Returns a browser's access by the configuration, if this member has halted, so that its table is stale (C29). */
  #accessWhileHalted(member: NodeId): AccessKind | undefined {
    const { isCaretaker, configuration } = this.#context.raft;
    if (!isCaretaker || !this.#table.isEnabled) return undefined;
    const ofBrowser = membersOf(configuration).filter((id) => haveSameHost(id, member));
    if (ofBrowser.length === 0) return undefined;
    return ofBrowser.some((id) => configuration.readers.includes(id)) ? 'read-only' : 'full';
  }

  excludes(member: NodeId): boolean {
    // A removed browser may connect while it is still a voter, because the quorum may need it (M20).
    return this.#table.wasRemoved(hostOf(member)) && !this.#isVoter(member) && !this.#hasRejoined(hostOf(member));
  }

  filterOutgoing(message: GroupMessage, { member }: Admission): GroupMessage | null {
    const removedAt = this.#table.removedAt(hostOf(member)) ?? this.#unappliedRemoval(message, hostOf(member));
    if (removedAt === null || haveSameHost(member, this.#context.id)) return message;
    return forRemovedPeer(message, { removedAt, isVoter: this.#isVoter(member) });
  }

  /**
   * Returns the index of a device's removal that this member has committed but not applied, or null. A member that is
   * catching up passes entries on before it has verified them.
   */
  #unappliedRemoval(message: GroupMessage, device: HostId): Index | null {
    if (message.kind !== 'CommittedEntries' || message.entries.length === 0 || !this.#table.isEnabled) return null;
    const { raft } = this.#context;
    const user = this.#table.authorOf(device)?.id;
    const last = message.prevIndex + message.entries.length;
    for (let index = raft.appliedIndex + 1; index < last; index++) {
      const entry = raft.entryAt(index);
      const payload = entry && proposalIn(entry)?.payload;
      const operation = payload && operationIn(payload);
      if (operation?.kind === 'remove-device' && operation.device === device) return index;
      if ((operation?.kind === 'remove' || operation?.kind === 'erase') && operation.user === user) return index;
    }
    return null;
  }

  filterIncoming(message: GroupMessage, { member, kind }: Admission, link: PeerLink): GroupMessage | null {
    if (message.kind === 'Presence' || message.kind === 'Rooms' || message.kind === 'Secrets')
      return this.#table.wasRemoved(hostOf(member)) ? null : message;
    if ((message.kind !== 'Fetch' && message.kind !== 'Propose') || !this.#table.isEnabled) return message;
    if ((this.accessOf(member) ?? kind) !== 'read-only' || this.#keepsRaftRole(member, message)) return message;
    // A replica learns its role from the log that it fetches, so it may offer capacity that it cannot have (F4).
    return message.kind === 'Fetch' ? { ...message, room: 0 } : this.#withinLimits(link, message);
  }

  checkReader(message: GroupMessage, { member }: Admission): ReaderVerdict {
    if (!this.#table.isEnabled) return 'strict';
    if (this.#keepsRaftRole(member, message)) return 'exempt';
    if (message.kind === 'Propose') return 'allow';
    // A demoted member may not know of its demotion yet. Keep the link, so that it can learn it from the log.
    return 'lenient';
  }

  /**
   * Returns whether to accept `message` from a peer that was demoted to reader. The peer still participates in Raft
   * while the configuration lists it as a voter, and may send `TimeoutNow` to transfer its leadership (P17).
   */
  #keepsRaftRole(member: NodeId, message: GroupMessage): boolean {
    if (message.kind === 'Rooms') return false;
    if (this.#isVoter(member)) return true;
    return message.kind === 'TimeoutNow' && this.#context.raft.contact?.leader === member;
  }

  /**
   * Returns a reader's proposal up to the first command that exceeds the size or rate limit; null if none is left.
   * The reader retries the rest later. Dropping the whole batch would spend each new token without any progress.
   */
  #withinLimits(link: PeerLink, message: Propose): Propose | null {
    const { payloads } = message;
    const { burst, perSecond } = readersCommands;
    const now = this.#context.clock.now();
    const rateLimit = this.#proposalLimits.get(link) ?? new RateLimit(burst, perSecond, now);
    this.#proposalLimits.set(link, rateLimit);
    const end = payloads.findIndex(({ byteLength }) => byteLength > maxReadersCommandBytes || !rateLimit.take(now));
    if (end === 0) return null;
    return end < 0 ? message : { ...message, payloads: payloads.slice(0, end) };
  }

  #isVoter(member: NodeId): boolean {
    return isVoter(this.#context.raft.configuration, member);
  }
}
