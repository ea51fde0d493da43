import type { MemberOptions } from '../../src/member/member-options.ts';
import type { FaultKind } from './faults/fault-kinds.ts';
import type { OfferPlan } from './offer-plan.ts';

export interface PlanOptions {
  /** The initial number of members. Default: 2, 3, 5 or 7, chosen by the seed. */
  readonly members?: number | undefined;
  readonly faults?: readonly FaultKind[] | undefined;
  readonly chaosMs?: number | undefined;
  readonly clients?: number | undefined;
  /** Whether the group has access control. Default: chosen by the seed. */
  readonly accessControl?: boolean | undefined;
  /** Whether links have limited bandwidth, and some commands are large. Default: false. */
  readonly slowLinks?: boolean | undefined;
  /** Whether the group sets and changes `minDurableCopies`. Default: false. */
  readonly minimumDurability?: boolean | undefined;
  /** Whether the members have different heartbeat intervals and election timeouts. Default: false. */
  readonly mixedTiming?: boolean | undefined;
  /** Which members ask for commit offers, as from `drawOffers`. Default: none. */
  readonly offers?: OfferPlan | undefined;
  /** Member options that replace the drawn ones. Those in `raft` are replaced individually. */
  readonly options?: Partial<MemberOptions> | undefined;
}
