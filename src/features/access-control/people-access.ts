/**
 * Coordinates access control for one group in one tab: admission, group secrets, invite links and recovery permissions.
 * It is loaded on demand, for machines that define `may` and for log-only members.
 */
import { pause } from '../../clock.ts';
import type { Index } from '../../core/types.ts';
import { RaftError } from '../../errors.ts';
import { readGroupDate } from './invite-expiry.ts';
import type { PeopleHost } from './group-people.ts';
import type { ServerStatus } from '../../group/status.ts';
import { accessByRole } from './people-links.ts';
import type { AccessKind, Credentials } from '../../identity/derived-keys.ts';
import type { KeyPair } from '../../identity/crypto.ts';
import { WebCryptoKeys } from './device-keys.ts';
import {
  type Generation,
  isLostBy,
  type Recovery,
  recoveryBefore,
  signedGroup,
} from '../../identity/group-generation.ts';
import {
  type GroupKeys,
  type LostRestrictions,
  noKeys,
  type GroupSecret,
  type InviteKey,
} from '../../identity/stored-keys.ts';
import type { HostSigner } from '../../identity/host-keys.ts';
import { encodeInvite } from '../../identity/invite.ts';
import { inviteKeys, noInviteKey, linkKeys } from './invite-key.ts';
import { recoveredBy } from '../../identity/recovery-proof.ts';
import type { GroupRoom } from '../../identity/group-room.ts';
import { type GroupId, type HostId, hostOf, type InviteId } from '../../ids.ts';
import type { InviteTerms } from '../../group/people.ts';
import type { Operation } from './operations.ts';
import type { Role } from '../../machine/author.ts';
import { PeopleTable } from './people-table.ts';
import { SerialQueue } from '../../queue.ts';
import type { GroupRecord } from '../../storage/database.ts';
import type { Connector, Gate, Rendezvous } from '../../transport/transport.ts';
import { Calendar } from './calendar.ts';
import { AdmissionGate } from './admission-gate.ts';
import type { GroupReplica } from '../../host/group-replica.ts';
import { GroupSecrets } from './group-secrets.ts';
import { InviteLinks, openTo, roomInvite } from './invite-links.ts';
import { repeatRestrictions, restrictionsIn } from './lost-restrictions.ts';
import { type Platform, randomOf } from '../../host/platform.ts';
import { accessPolicy, proposeOperation, tableAtLogEndOf, tableOf } from './access-policy.ts';
import type { MemberPolicy } from '../../member/member-policy.ts';

type AnyReplica = GroupReplica;

export interface PeopleAccessInit {
  readonly record: GroupRecord;
  readonly credentials: Credentials;
  readonly platform: Pick<Platform, 'database' | 'clock' | 'fillRandom'>;
  readonly connector: Pick<Connector, 'host' | 'rendezvousChanged'>;
  /** Signs with this browser's device key. */
  readonly browser: HostSigner;
  /**
   * Whether the machine defines `may`. False for a log-only member, which detects access control from the log or from
   * its invite.
   */
  readonly hasMay: boolean;
  /** The invites to create when access control is enabled. See `firstInvites` in `invite-links.ts`. */
  readonly firstInvites: readonly InviteTerms[];
  readonly generation: () => Generation;
  /** Returns the replica that currently owns the group's links. */
  readonly networked: () => AnyReplica;
}

export class PeopleAccess {
  readonly #invites: InviteLinks;
  readonly #init: PeopleAccessInit;
  readonly #calendar: Calendar;
  readonly #gate: AdmissionGate;
  readonly #secrets: GroupSecrets;
  readonly #keys: WebCryptoKeys;
  readonly #changing = new SerialQueue();
  /** The id of each room's invite, by room id. */
  readonly #roomInvites = new Map<GroupId, InviteId>();
  #forServer: Promise<string | ServerStatus | null> | null = null;
  /** The last invite that this tab created for a server, or null. */
  #serverInvite: { readonly id: InviteId; readonly link: string } | null = null;
  #lost: LostRestrictions | null;
  #isClosed = false;
  #joinedWith: InviteKey | null;
  /** Whether this browser holds a standby invite: one that it opened while it was already a member. */
  #hasStandbyInvite: boolean;
  /** Whether a read is in flight to confirm that this browser is still a member. */
  #isCheckingMembership = false;
  /** Whether this browser was removed and is rejoining with its standby invite. */
  #isRejoining = false;

  constructor(init: PeopleAccessInit) {
    const { record, platform, browser, connector, generation, networked: linked } = init;
    const { group } = record;
    const { clock } = platform;
    const random = randomOf(platform);
    const act = (operation: Operation): Promise<unknown> => this.#act(operation);
    const common = { group, clock, member: () => linked().member, table: () => tableOf(linked().member), act };
    this.#init = init;
    this.#lost = record.keys?.lost ?? null;
    this.#joinedWith = record.keys?.cameBy ?? null;
    this.#hasStandbyInvite = record.keys?.isSpare === true;
    this.#keys = new WebCryptoKeys(browser, {
      pause: (milliseconds) => pause(clock, milliseconds),
      failed: (error) => linked().stop(error),
    });
    this.#calendar = new Calendar({
      ...common,
      isServer: !init.hasMay,
      stored: record.times,
      save: (times) => platform.database.updateGroup(group, { times }),
    });
    this.#secrets = new GroupSecrets({
      ...common,
      random,
      linked: () => linked().connections?.links ?? [],
      send: (link, secrets) =>
        linked().connections?.links.sendOver(link, { kind: 'Secrets', secrets }, 'control') ?? false,
      recoveredAt: () => generation().at(-1)?.index ?? null,
      save: (secrets) => this.#changeKeys((keys) => ({ ...keys, secrets })),
      rendezvousChanged: () => connector.rendezvousChanged(group),
    });
    this.#gate = new AdmissionGate({
      ...common,
      browser,
      linkHost: connector.host,
      invite: () => this.#invite(),
      hasOldLinks: () => this.#invites.isOldFullLinkOpen,
      hasPeople: record.keys !== undefined,
      isRejoining: () => this.#isRejoining,
      secrets: this.#secrets,
      calendar: this.#calendar,
    });
    this.#invites = new InviteLinks({
      record,
      credentials: init.credentials,
      device: browser.id,
      random,
      store: (change) => this.#changeKeys(change),
      people: () => tableOf(linked().member),
      isOpen: ({ id, endedBy, uses }) => endedBy === null && uses !== 0 && !this.#calendar.hasExpired(id),
    });
  }

  /** Loads the stored invite key and group secrets. Must complete before the group is attached to the links. */
  async restore(): Promise<void> {
    await this.#invites.restore();
    await this.#secrets.restore(this.#init.record.keys?.secrets ?? []);
  }

  /** Returns the policy for a new `Member`. */
  forMember(): MemberPolicy {
    const { record, credentials, generation, firstInvites } = this.#init;
    return accessPolicy({
      table: new PeopleTable(),
      keys: this.#keys,
      group: signedGroup(record.group, record.generation),
      generationAt: (index) => recoveryBefore(generation(), index),
      founding: credentials.kind === 'full' ? () => firstInvites : null,
      missedTime: this.#calendar,
    });
  }

  /** Returns the dependencies of the public `group.people` API. */
  forGroup(): PeopleHost {
    const prepare: PeopleHost['invites']['prepare'] = async (terms) => {
      // Store no keys before access control is on: on reopening, a record with keys makes admission wait for it.
      if (tableOf(this.#init.networked().member)?.isEnabled === true) return this.#invites.prepare(terms);
      throw new RaftError('VERSION_NOT_IN_FORCE', 'access control is off: upgrade to a version with `may` first');
    };
    const invites: PeopleHost['invites'] = {
      prepare,
      linkOf: (id) => this.#invites.linkOf(id),
      linkFor: (role) => this.#invites.linkFor(role),
      hasExpired: (id) => this.#calendar.hasExpired(id),
    };
    return { device: this.#init.browser.id, invites };
  }

  /** Proposes an access-control operation, and resolves with its result when it is applied. */
  #act(operation: Operation): Promise<unknown> {
    return new Promise((resolve, reject) => {
      proposeOperation(this.#init.networked().member, operation, (outcome) => {
        if (outcome.kind === 'applied') resolve(outcome.result);
        else reject(outcome.error);
      });
    });
  }

  /** Returns the key pair of the invite that this browser joins with, or null if it created the group. */
  #invite(): Promise<KeyPair> | null {
    const { record, credentials } = this.#init;
    if (record.keys === undefined) return linkKeys(credentials);
    return this.#joinedWith === null ? null : inviteKeys(record.group, this.#joinedWith);
  }

  /** Updates the group's stored keys. Re-reads the record first, because another tab may have changed it. */
  #changeKeys(change: (keys: GroupKeys) => GroupKeys): Promise<void> {
    const { record, platform } = this.#init;
    return this.#changing.run(async () => {
      const stored = await platform.database.group(record.group);
      if (stored !== null) await platform.database.updateGroup(record.group, { keys: change(stored.keys ?? noKeys) });
    });
  }

  /**
   * Persists that the group has removed this browser.
   * @returns whether the browser holds a standby invite, with which it then rejoins
   */
  async recordRemoval(): Promise<boolean> {
    let comesBack = this.#hasStandbyInvite;
    this.#hasStandbyInvite = false;
    await this.#changeKeys(({ isSpare = false, ...keys }) => {
      // The standby invite may have been opened in another tab, so take its key from the store.
      if (isSpare) this.#joinedWith = keys.cameBy;
      comesBack ||= isSpare;
      return { ...keys, isOut: !comesBack || keys.isOut === true };
    });
    this.#isRejoining = comesBack;
    return comesBack;
  }

  /** Discards the standby invite once a linearizable read confirms that this browser is still a member. */
  #dropStandbyInvite(): void {
    const { member } = this.#init.networked();
    if (!this.#hasStandbyInvite || this.#isCheckingMembership || !member.hasQuorum || member.refusal !== null) return;
    this.#isCheckingMembership = true;
    member.read(({ kind }) => {
      this.#isCheckingMembership = false;
      if (kind !== 'ready' || !tableOf(member)?.authorOf(this.#init.browser.id)) return;
      this.#hasStandbyInvite = false;
      // If the write fails, the check is repeated when the group is reopened.
      this.#changeKeys(({ isSpare: _isSpare, ...keys }) => keys).catch(() => undefined);
    });
  }

  get gate(): Gate | null {
    const { hasMay, record, networked: linked } = this.#init;
    return hasMay || record.keys !== undefined || tableOf(linked().member)?.isEnabled === true ? this.#gate : null;
  }

  get rendezvous(): Rendezvous {
    return this.#secrets.rendezvous;
  }

  /**
   * Returns a browser's access level by its role, null if it has no access, or undefined if its invite decides. See
   * `GroupEntry.accessOf`.
   */
  accessOf(browser: HostId): AccessKind | null | undefined {
    const people = tableOf(this.#init.networked().member);
    const right = accessByRole(people, browser);
    // A removed voter stays connected until it is demoted (P17). `PeopleLinks` limits what it receives.
    if (right === null && people?.wasRemoved(browser) === true && this.#gate.isVoter(browser)) return 'full';
    const isKnown = this.#gate.trusts(browser) || this.#gate.isInConfiguration(browser);
    const isTrusted = right === null && people?.wasRemoved(browser) === false && isKnown;
    return isTrusted ? undefined : right;
  }

  /**
   * Waits for the access-control table that reflects everything this browser has stored. Resolves to null if the member
   * stops first.
   */
  async #tableAtLogEnd(): Promise<PeopleTable | null> {
    const { networked: linked, platform } = this.#init;
    for (;;) {
      const { member } = linked();
      const people = tableAtLogEndOf(member);
      if (people !== null || member.stopped !== null) return people;
      await pause(platform.clock, pollIntervalMs);
    }
  }

  /**
   * Checks that this browser may force a recovery, which only an owner or the group's server may do (P14).
   * @throws RaftError NOT_ALLOWED
   */
  async checkMayRecover(): Promise<void> {
    const { id } = this.#init.browser;
    const people = await this.#tableAtLogEnd();
    if (people?.isEnabled === true && !people.mayRecover(id)) people.check(people.authorOf(id)?.role ?? null, 'manage');
  }

  /**
   * Returns whether, according to our table, every recovery between our generation and `theirs` was forced by an owner
   * or the group's server (P14).
   */
  async acceptsGeneration(theirs: Generation): Promise<boolean> {
    const { record, generation, networked: linked } = this.#init;
    const people = await this.#tableAtLogEnd();
    if (people?.isEnabled !== true) return true;
    const [last = null] = linked().member.logTail(1);
    for (let count = generation().length + 1; count <= theirs.length; count++) {
      const began = theirs.slice(0, count);
      const [browser, recovery] = [await recoveredBy(record.group, began), began.at(-1)];
      const hasUnknownEntries = last !== null && recovery !== undefined && isLostBy(last, recovery);
      if (browser === null || !people.mayRecover(browser, hasUnknownEntries)) return false;
    }
    return true;
  }

  /** Describes the removals and demotions that `recovery` has lost, for the RECOVERED error message. */
  lostBy(recovery: Recovery): readonly string[] {
    const names = tableAtLogEndOf(this.#init.networked().member)?.namesLost(this.#isLostBy(recovery)) ?? [];
    return names.length === 0 ? [] : [`the removal or demotion of ${names.join(', ')} was lost`];
  }

  /**
   * Updates the calendar, the secrets, the standby invite and any lost restrictions. Called after each change of the
   * member or its links.
   */
  reconcile(): void {
    this.#repeatLost();
    this.#calendar.update();
    this.#secrets.reconcile();
    this.#dropStandbyInvite();
  }

  #isLostBy(recovery: Recovery): (index: Index) => boolean {
    const { member } = this.#init.networked();
    const terms = new Map(member.logTail(member.status().lastIndex).map(({ index, term }) => [index, term]));
    return (index) => isLostBy(recovery, { index, term: terms.get(index) ?? recovery.term });
  }

  /**
   * On an owner's browser, collects the removals, demotions and revocations that `recovery` may have lost (P19).
   * Returns a function that persists them.
   */
  retainLost(recovery: Recovery): () => Promise<void> {
    const { member } = this.#init.networked();
    const people = tableAtLogEndOf(member) ?? tableOf(member);
    const isOwner = people?.authorOf(this.#init.browser.id)?.role === 'owner';
    const found = isOwner ? restrictionsIn(people, recovery.index, this.#isLostBy(recovery)) : null;
    return async () => {
      if (found === null || found.operations.length === 0) return;
      await this.#changeKeys((keys) => ({
        ...keys,
        lost: { ...found, operations: [...(keys.lost?.operations ?? []), ...found.operations] },
      }));
    };
  }

  /**
   * Proposes the stored restrictions that a recovery has lost, once the group is available (P19). If a proposal fails,
   * it is retried when the group is reopened.
   */
  #repeatLost(): void {
    const { networked: linked, browser } = this.#init;
    const [lost, { member, isCopy }] = [this.#lost, linked()];
    if (lost === null || isCopy || !member.hasQuorum || member.refusal !== null) return;
    if (!tableOf(member)?.authorOf(browser.id)) return;
    this.#lost = null;
    const repeat = async (): Promise<void> => {
      await repeatRestrictions(
        lost,
        () => tableOf(linked().member),
        (operation) => this.#act(operation),
      );
      await this.#changeKeys(({ lost: _lost, ...keys }) => keys);
    };
    // Use a linearizable read, so that the restrictions are compared with the current table.
    member.read(({ kind }) => {
      if (kind === 'ready') repeat().catch(() => undefined);
      else this.#lost = lost;
    });
  }

  receiveSecrets(secrets: readonly GroupSecret[]): void {
    // Ignore a failed write: peers resend their secrets over every new link.
    this.#secrets.received(secrets).catch(() => undefined);
  }

  /** Returns the link for `Group.readOnlyInvite` if `isReader` is true, otherwise the link for `Group.invite`. */
  newestLink(isReader: boolean): string {
    return isReader ? this.#invites.readOnlyInvite : this.#invites.invite;
  }

  /**
   * Returns the invite link with which to register the group on its server. An owner creates a single-use invite,
   * unless the server is already connected.
   * @returns the link; a status if there is nothing to register; or null for a group without access control
   */
  forServer(): Promise<string | ServerStatus | null> {
    return (this.#forServer ??= this.#prepareServerInvite().finally(() => (this.#forServer = null)));
  }

  /** Whether this code has access control, but the group still runs a version without it. */
  get #awaitsUpgrade(): boolean {
    const { machineVersion } = this.#init.networked().member;
    const people = tableOf(this.#init.networked().member);
    return this.#init.record.keys === undefined && machineVersion !== null && people?.isEnabled !== true;
  }

  async #prepareServerInvite(): Promise<string | ServerStatus | null> {
    const { platform, browser, networked: linked } = this.#init;
    if (this.gate === null) return null;
    const { clock } = platform;
    const roleOf = (id: HostId): Role | undefined => tableOf(linked().member)?.authorOf(id)?.role;
    const isServerConnected = (): boolean =>
      [...(linked().connections?.links ?? [])].some(({ admission }) => roleOf(hostOf(admission.member)) === 'server');
    for (let waits = 0; !this.#isClosed && roleOf(browser.id) === undefined; waits++) {
      // The upgrade that starts access control needs a quorum, and the missing voter may be a server that lost its
      // copy.
      if (waits >= 5 && this.#awaitsUpgrade && !linked().member.hasQuorum) return null;
      await pause(clock, pollIntervalMs);
    }
    const hasServer = tableOf(linked().member)?.people.some(({ role }) => role === 'server') === true;
    // A server that hosts the group connects as soon as a page is online, so wait briefly for it.
    for (let waits = 0; hasServer && waits < 5 && !isServerConnected(); waits++) await pause(clock, pollIntervalMs);
    const { hasQuorum } = linked().member;
    const people = tableOf(linked().member);
    // Without a quorum, register anyway: the server's response shows whether it has lost the group.
    if (isServerConnected() && hasQuorum) return { isKept: true, problem: null };
    const made = this.#serverInvite && people?.invite(this.#serverInvite.id);
    if (made?.uses === 1 && made.endedBy === null && (made.until ?? 0) > clock.wallTime())
      return this.#serverInvite?.link ?? null;
    if (hasServer && (roleOf(browser.id) !== 'owner' || !hasQuorum)) {
      // The server may have lost its copy. It is admitted by its device key, and only needs to find the group again.
      const { group, access, signaling } = this.#init.record;
      return encodeInvite({ group, access, signaling, key: noInviteKey });
    }
    if (roleOf(browser.id) !== 'owner') {
      return {
        isKept: false,
        problem: 'the server is not saving this group yet: an owner of the group has to open it first',
      };
    }
    const { id, link } = await this.#invites.prepare({ role: 'server', uses: 1, isForDevice: false });
    const table = (): PeopleTable | null => tableOf(linked().member);
    const date = await readGroupDate((operation) => this.#act(operation), table, browser.id, id);
    const invite = { ...openTo(id, 'server'), uses: 1, until: (date ?? Math.floor(clock.wallTime())) + dayMs };
    await this.#act({ kind: 'invite', invite });
    this.#serverInvite = { id, link };
    return link;
  }

  /**
   * Returns the invite key for a room, once the group has that room's invite. On an owner's browser, creates the invite
   * if necessary. The key of a revoked invite is returned too, so that new devices get an explicit denial.
   */
  async keyOf(room: GroupRoom): Promise<InviteKey> {
    const { record, platform, browser, networked: linked } = this.#init;
    const { id, key } = await roomInvite(record.group, room);
    this.#roomInvites.set(room.id, id);
    while (!this.#isClosed) {
      const people = tableOf(linked().member);
      if ((people?.invite(id) ?? null) !== null) return key;
      if (people?.authorOf(browser.id)?.role === 'owner') {
        await this.#act({ kind: 'invite', invite: openTo(id, 'editor') }).catch(() => undefined);
      }
      await pause(platform.clock, pollIntervalMs);
    }
    return key;
  }

  /**
   * Returns whether a room's invite was revoked. Its name then admits no new devices until an owner relists the room.
   */
  hasEnded({ id }: GroupRoom): boolean {
    const people = tableOf(this.#init.networked().member);
    const invite = people?.invite(this.#roomInvites.get(id) ?? ('' as InviteId)) ?? null;
    return invite !== null && invite.endedBy !== null;
  }

  close(): void {
    this.#isClosed = true;
    this.#gate.close();
    this.#calendar.close();
  }
}

const pollIntervalMs = 1000;
const dayMs = 24 * 60 * 60 * 1000;
