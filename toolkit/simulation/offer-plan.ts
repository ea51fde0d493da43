/**
 * Decides which members of a run ask for commit offers (R28), as pages with `earlyCommit` do. Only `npm run simulate`
 * and tests draw such plans: `simulate` and the visualizer keep the paper's commit rule.
 */
import { seededRandom } from '../../src/core/random.ts';

export interface OfferPlan {
  /** The chance that a member asks, drawn again whenever it starts. */
  readonly askingPercent: number;
  /** Whether the first member has the core options of a server, which counts a learner as its second copy (W9). */
  readonly hasServer: boolean;
}

/** What one instance of a member runs, and what it declares to its peers. */
export interface OfferChoices {
  readonly asksForOffers: boolean;
  readonly isServer: boolean;
  readonly isGuest: boolean;
}

export const noOffers: OfferChoices = { asksForOffers: false, isServer: false, isGuest: false };

/** A separate stream, so that a run in which nobody asks is the same as that of a plan without offers. */
const offerStream = 51;

/** Returns undefined for a quarter of the seeds, in which nobody asks. */
export function drawOffers(seed: number): OfferPlan | undefined {
  const random = seededRandom(seed, offerStream);
  const askingPercent = [0, 40, 70, 100][random.below(4)] ?? 0;
  if (askingPercent === 0) return undefined;
  return { askingPercent, hasServer: random.below(2) === 0 };
}

/** Draws the choices of each member instance in a run. */
export class OfferChooser {
  readonly #seed: number;
  readonly #plan: OfferPlan;
  readonly #allowsGuests: boolean;
  #starts = 0;

  /** @param allowsGuests whether the run can heal without giving a newcomer a vote, which a guest never takes */
  constructor(seed: number, plan: OfferPlan, allowsGuests: boolean) {
    this.#seed = seed;
    this.#plan = plan;
    this.#allowsGuests = allowsGuests;
  }

  /** @param founder the member's position among the initial members; -1 if it joined later */
  next(founder: number): OfferChoices {
    const { askingPercent, hasServer } = this.#plan;
    const random = seededRandom(this.#seed, offerStream, ++this.#starts);
    return {
      asksForOffers: random.below(100) < askingPercent,
      isServer: hasServer && founder === 0,
      isGuest: this.#allowsGuests && founder === -1 && random.below(4) === 0,
    };
  }
}
