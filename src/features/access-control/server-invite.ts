/** Chooses the invite link with which an access-controlled group is registered on its server. */
import type { Clock } from '../../clock.ts';
import type { HostingStatus } from '../../group/status.ts';
import { encodeInvite } from '../../identity/invite.ts';
import { hostOf, type InviteId, type NodeId } from '../../ids.ts';
import { isLogOnly } from '../../machine/log/log-command.ts';
import type { GroupRecord } from '../../storage/database.ts';
import { readGroupDate } from './invite-expiry.ts';
import { noInviteKey } from './keys/invite-key.ts';
import { type InviteLinks, openTo } from './invite-links.ts';
import type { ReplicaView } from './replica-view.ts';
import type { UserRecord } from './table/records.ts';

export interface ServerInviteInit {
  readonly replica: ReplicaView;
  readonly record: GroupRecord;
  readonly invites: InviteLinks;
  readonly clock: Pick<Clock, 'wallTime'>;
  /** Whether the machine defines `may`. */
  readonly hasMay: boolean;
}

/** How long to wait for a quorum, or for a server that hosts the group, before registering anyway. */
const connectTimeoutMs = 5000;
const lifetimeMs = 24 * 60 * 60 * 1000;

const needsOwner: HostingStatus = {
  isHosted: false,
  problem: 'the server is not saving this group yet: an owner of the group has to open it first',
};

/**
 * Returns whether a user can be a server without that role. A server is an owner if its backend has created the group,
 * and is among the first editors if the browser that enabled access control had never been connected to it.
 */
const mayBeServer = ({ role, cameBy }: Pick<UserRecord, 'role' | 'cameBy'>): boolean =>
  role === 'owner' || (role === 'editor' && cameBy === null);

export class ServerInvite {
  readonly #init: ServerInviteInit;
  #choosing: Promise<string | HostingStatus | null> | null = null;
  /** The last invite that this tab created for a server, or null. */
  #created: { readonly id: InviteId; readonly link: string } | null = null;
  /** What the last choice lacked, and another choice should follow: the group's data, or an owner with a quorum. */
  #lacked: 'data' | 'owner' | null = null;

  constructor(init: ServerInviteInit) {
    this.#init = init;
  }

  /**
   * Returns the invite link with which to register the group on its server. An owner normally creates a single-use
   * invite that is valid for a day. Concurrent calls share one result.
   * @returns the link; a status if the server is already connected, or an owner has to register the group first; or
   *   null for a group without access control
   */
  forServer(): Promise<string | HostingStatus | null> {
    return (this.#choosing ??= this.#choose().finally(() => (this.#choosing = null)));
  }

  /** Whether the last result of `forServer` granted no role, and this page can now make a better choice. */
  get isOutdated(): boolean {
    const { replica } = this.#init;
    if (this.#lacked === null || !replica.member.hasQuorum) return false;
    if (this.#lacked === 'data') return replica.role !== null;
    return replica.role === 'owner' || this.#isServerConnected;
  }

  /** Whether the group lacks a quorum, and its table lists every voter as a user. A backend would look like one. */
  get awaitsBrowsers(): boolean {
    const { replica } = this.#init;
    const { member, table } = replica;
    if (member.hasQuorum || table?.backend !== null) return false;
    // The configuration takes effect before it is committed, so the applied table may lack its newest voters.
    const latest = replica.tableAtLogEnd ?? table;
    const roles = member.configuration.voters.map((id) => latest.authorOf(hostOf(id))?.role);
    return roles.every((role) => role !== undefined && role !== 'server');
  }

  async #choose(): Promise<string | HostingStatus | null> {
    const { replica, record, hasMay } = this.#init;
    this.#lacked = null;
    if (!hasMay && record.keys === undefined && replica.table?.isEnabled !== true) return null;
    if (!(await this.#awaitRole())) return null;
    if (this.#awaitsData || this.#isRemoved) {
      this.#lacked = 'data';
      return record.keys === undefined ? null : this.#linkWithoutKey;
    }
    const hasServer = this.#hasServer;
    const isHosted = (): boolean => this.#isServerConnected && replica.member.hasQuorum;
    // A server that hosts the group connects as soon as a page is online, so wait briefly for it.
    if (hasServer && !this.#isServerConnected) await replica.changes.until(isHosted, connectTimeoutMs);
    // Without a quorum, register anyway: the server's response shows whether it has lost the group.
    if (isHosted()) return { isHosted: true, problem: null };
    const unused = this.#unusedLink;
    if (unused !== null) return unused;
    if (replica.role === 'owner' && (!hasServer || replica.member.hasQuorum)) return this.#create();
    this.#lacked = 'owner';
    return hasServer ? this.#linkWithoutKey : needsOwner;
  }

  /**
   * Waits until the table lists this browser, `#awaitsData` or `#isRemoved` holds, or the group closes. Resolves to
   * false instead if the upgrade that enables access control lacks a quorum: the missing voter may be a server that has
   * lost its copy.
   */
  async #awaitRole(): Promise<boolean> {
    const { replica } = this.#init;
    const isListed = (): boolean => replica.role !== null;
    await replica.changes.until(isListed, connectTimeoutMs);
    const isStranded = (): boolean => this.#awaitsData || this.#isRemoved;
    await replica.changes.until(() => isListed() || isStranded() || (this.#awaitsUpgrade && !replica.member.hasQuorum));
    if (!isListed()) return isStranded() || replica.changes.isClosed;
    await replica.whenApplied();
    return true;
  }

  /**
   * Whether this browser has given up its stored member, and has received nothing since. The server may have lost the
   * only current copy, and cannot report that until a page registers the group.
   */
  get #awaitsData(): boolean {
    const { record, member } = this.#init.replica.current;
    return record.isCopy === true && member.isEmpty;
  }

  /**
   * Whether the table marks this browser as removed, and no leader completes the removal. Only a registration can then
   * reveal that the server does not host the group.
   */
  get #isRemoved(): boolean {
    const { table, device, member } = this.#init.replica;
    return !member.hasQuorum && table?.wasRemoved(device) === true;
  }

  /** A link that grants no role. A server that has lost its copy finds the group by it, and joins by its device key. */
  get #linkWithoutKey(): string {
    const { group, access, signaling } = this.#init.record;
    return encodeInvite({ group, access, signaling, key: noInviteKey });
  }

  /** Whether this code has access control, but the group still runs a version without it. */
  get #awaitsUpgrade(): boolean {
    const { replica, record } = this.#init;
    return record.keys === undefined && replica.member.machineVersion !== null && replica.table?.isEnabled !== true;
  }

  get #isServerConnected(): boolean {
    const { replica } = this.#init;
    return [...replica.links].some(({ admission: { member, machineVersion } }) => {
      const { table } = replica;
      const author = table?.authorOf(hostOf(member));
      const user = author && table?.user(author.id);
      return user && (table?.isServer(user) === true || (mayBeServer(user) && isLogOnly(machineVersion)));
    });
  }

  get #hasServer(): boolean {
    const { replica } = this.#init;
    const { table, member, current } = replica;
    const isUnmarkedServer = (id: NodeId): boolean =>
      current.lastSeen.wasServer(id) &&
      table?.users.some((user) => mayBeServer(user) && user.id === table.authorOf(hostOf(id))?.id) === true;
    return (
      table?.users.some((user) => table.isServer(user)) === true || member.configuration.voters.some(isUnmarkedServer)
    );
  }

  /** The link of the invite that this tab last created, or null if that invite is used, revoked or expired. */
  get #unusedLink(): string | null {
    const { replica, clock } = this.#init;
    if (this.#created === null) return null;
    const invite = replica.table?.invite(this.#created.id);
    const isOpen = invite?.uses === 1 && invite.endedBy === null && (invite.until ?? 0) > clock.wallTime();
    return isOpen ? this.#created.link : null;
  }

  async #create(): Promise<string> {
    const { replica, invites, clock } = this.#init;
    const { id, link } = await invites.prepare({ role: 'server', uses: 1, isForDevice: false });
    const date = await readGroupDate(replica.act, () => replica.table, replica.device, id);
    const until = (date ?? Math.floor(clock.wallTime())) + lifetimeMs;
    await replica.act({ kind: 'invite', invite: { ...openTo(id, 'server'), uses: 1, until } });
    this.#created = { id, link };
    return link;
  }
}
