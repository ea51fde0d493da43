/** Proposes the `join` of each new device that presents an invite to `AdmissionGate`, and waits for the result. */
import { toBase64Url } from '../../encoding/base64url.ts';
import { RaftError } from '../../errors.ts';
import type { HostId } from '../../ids.ts';
import type { AdmissionDenial } from '../../transport/transport.ts';
import { removed, removedAccount, unavailable, uninvited } from './admission-denials.ts';
import type { AdmissionGateInit } from './admission-gate-init.ts';
import { inviteKeys, noInviteKey } from './keys/invite-key.ts';
import { verifyInvite } from './keys/invite-proof.ts';
import type { JoinOperation } from './token-fields.ts';

/**
 * The delay before a member proposes a `join`, and between retries. The leader skips the first delay, so other members
 * propose only if the leader has not admitted the device.
 */
export const joinDelayMs = 2000;
/** The maximum number of new devices with a pending `join`. */
const maxWaiting = 256;

export class JoinDecisions {
  readonly #init: AdmissionGateInit;
  /** The pending admission decision for each new device. */
  readonly #waiting = new Map<HostId, Promise<AdmissionDenial | null>>();

  constructor(init: AdmissionGateInit) {
    this.#init = init;
  }

  /**
   * Requests admission of a new device. Resolves to null if the group admits it, or to the denial. Concurrent requests
   * for one device share a decision. A request is denied at once if `maxWaiting` other devices are pending.
   */
  request(browser: HostId, join: JoinOperation, fallback: JoinOperation | null): Promise<AdmissionDenial | null> {
    const known = this.#waiting.get(browser);
    if (known !== undefined) return known;
    if (this.#waiting.size >= maxWaiting) return Promise.resolve(unavailable);
    const decision = this.#decide(browser, join)
      .then((denial) => (denial?.reason === uninvited.reason && fallback ? this.#decide(browser, fallback) : denial))
      .then((denial) => denial && this.#withRemoval(browser, denial))
      .finally(() => this.#waiting.delete(browser));
    this.#waiting.set(browser, decision);
    return decision;
  }

  /** Tells a removed browser whose invite is refused that it is not merely unlisted (P44). */
  #withRemoval(browser: HostId, denial: AdmissionDenial): AdmissionDenial {
    const isRemoved = denial.reason === uninvited.reason && this.#init.table()?.wasRemoved(browser) === true;
    return isRemoved ? { ...denial, reason: removed.reason } : denial;
  }

  async #decide(browser: HostId, join: JoinOperation): Promise<AdmissionDenial | null> {
    const { group, clock, changes, member, table, act, calendar } = this.#init;
    if (!(await verifyInvite(join, group, browser))) return uninvited;
    const isRemoved = (table()?.backend ?? null) !== null && table()?.wasRemoved(browser) === true;
    const isAccount = isRemoved && toBase64Url((await inviteKeys(group, noInviteKey)).publicKey) === join.invite;
    const isListed = (): boolean => (table()?.device(browser) ?? null) !== null;
    for (let isRetry = false; ; isRetry = true) {
      await changes.until(() => isListed() || (table() !== null && member().hasQuorum));
      if (isRetry || member().role !== 'leader') await changes.until(isListed, joinDelayMs);
      if (changes.isClosed) return unavailable;
      if (isListed()) return null;
      const { time, hasQuorum, role } = member();
      const currentTable = table();
      if (currentTable === null || !hasQuorum) continue;
      try {
        calendar?.update();
        // Only the leader's wall clock counts (P9), and only for an invite that has not been seen to expire.
        const wallTime = calendar?.hasExpired(join.invite) ? Infinity : role === 'leader' ? clock.wallTime() : 0;
        currentTable.checkInvite(join.invite, { time: time ?? 0, wallTime });
        await act(join);
        return null;
      } catch (error) {
        if (this.#init.table()?.authorOf(browser)) return null;
        const isFinal = error instanceof RaftError && error.code === 'NOT_ALLOWED';
        if (isFinal) return isAccount ? removedAccount : { reason: 'invite-ended', detail: error.message };
      }
    }
  }
}
