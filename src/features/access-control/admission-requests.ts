/**
 * This browser's own requests for admission, which `AdmissionGate` sends: what its token presents, and whether it asks
 * again after a denial. A member that a peer does not know presents its invite again, because a recovery or a rollback
 * may have lost its admission. So does a browser whose own log has never admitted it.
 */
import { votersOf } from '../../core/configuration.ts';
import { toBase64Url } from '../../encoding/base64url.ts';
import type { InviteProof } from '../../identity/stored-keys.ts';
import type { KeyPair } from '../../identity/crypto.ts';
import type { HostId, InviteId } from '../../ids.ts';
import type { AdmissionDenial } from '../../transport/transport.ts';
import { removed, uninvited } from './admission-denials.ts';
import type { AdmissionGateInit } from './admission-gate-init.ts';
import { readToken } from './admission-token.ts';
import { joinDelayMs } from './join-decisions.ts';
import { proveInvite } from './keys/invite-proof.ts';
import { countRecoveries, type TokenFields, writeToken, tokenStatement } from './token-fields.ts';

/** How many denials are answered with our invite. Several may be in flight before the first answer arrives. */
const maxRetries = 4;
/** Each peer may still deny several requests that this browser had sent before it began to rejoin. */
const maxStaleDenials = 64;
/** How many denials a newcomer doubts because another generation is online. */
const maxDoubts = 2;

export class AdmissionRequests {
  readonly #init: AdmissionGateInit;
  readonly #isInConfiguration: (browser: HostId) => boolean;
  /** The number of denials that were answered with our invite. */
  #retries = 0;
  #staleDenials = 0;
  #doubts = 0;
  /** Whether we present an invite that only a later generation can know. */
  #offersNewInvite = false;

  constructor(init: AdmissionGateInit, isInConfiguration: (browser: HostId) => boolean) {
    this.#init = init;
    this.#isInConfiguration = isInConfiguration;
  }

  /**
   * Returns whether our member has a table or will get one without a peer's help, or has no log at all. Returns null
   * while that is not known. The stored record alone does not tell: a member that has missed the upgrade to access
   * control stores keys when it is given a new invite, and must connect in order to receive the table.
   */
  expectsTable(): boolean | null {
    const { hasPeople, member, table, tableAtLogEnd } = this.#init;
    const { id, isEmpty, configuration } = member();
    if (!hasPeople || isEmpty || table()?.isEnabled === true) return hasPeople;
    // The creator of a group is about to enable access control.
    if (this.#init.isCreator && votersOf(configuration).every((voter) => voter === id)) return true;
    return tableAtLogEnd()?.isEnabled ?? null;
  }

  async createToken(recipientToken?: string): Promise<string> {
    const { browser, linkHost, invite, member, secrets, isRejoining, fallbackInvite } = this.#init;
    const signature = await browser.sign(tokenStatement(this.#init.group, linkHost));
    await this.#init.changes.until(() => this.expectsTable() !== null);
    const hasAccessControl = this.expectsTable() !== false;
    // A member that has just started may not have replayed its log yet, so any stored data counts as membership. In a
    // group that enabled access control later, a device that the table does not list presents its old link. So does
    // one that has missed the upgrade: it may have lost its place in the configuration before that.
    const { isEmpty } = member();
    const table = this.#init.table();
    const isAdmitted = hasAccessControl ? !isEmpty : table?.isEnabled === true && table.authorOf(browser.id) !== null;
    // A member that has halted before its table began knows of its admission only from the configuration (C29).
    const isListed = this.#init.hasPeople && member().halted !== null && this.#isInConfiguration(browser.id);
    const keys = (isAdmitted || isListed) && !isRejoining() && !(await this.#offersInvite()) ? null : await invite();
    const isWithheld = keys && (await this.#init.withholdsInvite?.(toBase64Url(keys.publicKey) as InviteId));
    const join = keys && !isWithheld ? await this.#join(keys) : null;
    const fallback = join && fallbackInvite ? await this.#join(fallbackInvite) : null;
    const requestedSecret = recipientToken === undefined ? null : (readToken(recipientToken)?.last ?? null);
    const proof = requestedSecret && (await secrets.proofOf(requestedSecret, linkHost));
    const recoveries = countRecoveries(this.#init.generation());
    const linkRecovery = recoveries.total > 0 ? await this.#init.linkRecoveries?.shown() : null;
    return writeToken({
      key: browser.publicKey,
      signature,
      join,
      last: secrets.last,
      proof,
      recoveries,
      fallback,
      linkRecovery,
      lastRecoveries: this.#init.generation(),
    });
  }

  /**
   * Returns whether to ask again after a denial by a host that does not know this browser, as after a recovery or a
   * rollback. We present our invite if it grants the role that we have, so that a demotion is not undone.
   */
  async retriesAfter({ reason, detail, pass }: AdmissionDenial): Promise<boolean> {
    // A denial does not name the request that it answers, and these two answer one without an invite.
    const mayBeStale = this.#init.isRejoining()
      ? detail === uninvited.detail || detail === removed.detail
      : detail === uninvited.detail && this.#wasNeverAdmitted() && (await this.#init.invite()) !== null;
    if (mayBeStale && this.#staleDenials++ < maxStaleDenials) return true;
    const sender = pass === undefined ? null : readToken(pass);
    if (reason === uninvited.reason && sender !== null && this.#mayBeSuperseded(sender) && this.#doubts++ < maxDoubts) {
      await this.#init.changes.pause(joinDelayMs);
      return true;
    }
    const { total = 0, unsigned = 0 } = sender?.recoveries ?? {};
    const ours = this.#init.generation().length;
    const isRemoved = reason === removed.reason && this.#init.hasAccount !== true;
    if ((reason !== uninvited.reason && !isRemoved) || total < ours) return false;
    if (this.#init.hasAccount === true && !this.#init.member().isEmpty) {
      // The page signs in again at each connection, which may not have finished yet.
      await this.#init.changes.pause(joinDelayMs);
      return this.#retries++ < maxRetries;
    }
    // No denial stops a member with a quorum, so it never gets to rejoin. Once admitted, it follows the recovery (P44).
    const canFollow = total > ours && unsigned <= ours && this.#init.member().hasQuorum;
    if (canFollow && (await this.#hasNewInvite())) this.#offersNewInvite = true;
    const hasInvite = this.#offersNewInvite || (!isRemoved && (await this.#hasRoleOfInvite()));
    return hasInvite && this.#retries++ < maxRetries;
  }

  /**
   * Returns whether this browser has no data, and has met a generation with more recoveries than that of a denial. Its
   * sender may just have come online with stale data, and denies nobody once it has met that generation too.
   */
  #mayBeSuperseded({ recoveries }: Pick<TokenFields, 'recoveries'>): boolean {
    const { member, generation, otherSides } = this.#init;
    return member().isEmpty && Math.max(generation().length, otherSides?.mostRecoveries ?? 0) > recoveries.total;
  }

  /** Returns whether the user has opened an invite that our side of the group does not know. */
  async #hasNewInvite(): Promise<boolean> {
    const keys = this.#init.hasPeople ? await this.#init.invite() : null;
    const table = this.#init.table();
    const me = table?.authorOf(this.#init.browser.id);
    if (keys === null || !table || !me) return false;
    const id = toBase64Url(keys.publicKey) as InviteId;
    return table.invite(id) === null && table.user(me.id)?.cameBy !== id;
  }

  /**
   * Returns whether our own log has never listed this browser. Having a log is no proof of admission: a halted tab of
   * 0.8.0 or earlier sends it to anyone.
   */
  #wasNeverAdmitted(): boolean {
    // A standby invite is presented by a new member, which does not rely on the stored log.
    if (this.#init.hasStandbyInvite === true) return false;
    const { browser, hasPeople, hasAccount, tableAtLogEnd } = this.#init;
    const table = hasPeople && hasAccount !== true ? tableAtLogEnd() : null;
    return table?.isEnabled === true && table.authorOf(browser.id) === null && !table.wasRemoved(browser.id);
  }

  async #offersInvite(): Promise<boolean> {
    if (this.#offersNewInvite || (this.#staleDenials > 0 && this.#wasNeverAdmitted())) return true;
    return this.#retries > 0 && (await this.#hasRoleOfInvite());
  }

  async #hasRoleOfInvite(): Promise<boolean> {
    const { hasPeople, invite, table, browser } = this.#init;
    const keys = hasPeople ? await invite() : null;
    const terms = keys && table()?.invite(toBase64Url(keys.publicKey) as InviteId);
    return terms?.isForDevice === false && terms.role === table()?.authorOf(browser.id)?.role;
  }

  #join(keys: KeyPair): Promise<InviteProof> {
    return proveInvite(keys, this.#init.group, this.#init.browser.id);
  }
}
