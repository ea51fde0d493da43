/** Decides the option `earlyCommit` of each page of a run, and counts the results that it has brought forward. */
import type { Member } from '../../src/member/member.ts';
import { Dice } from '../../toolkit/world/dice.ts';
import type { Report } from './report.ts';

type AnyMember = Pick<Member<unknown, never, unknown>, 'id' | 'role' | 'configuration' | 'status'>;

export class EarlyCommitMix {
  readonly #dice: Dice;
  readonly #explicitDice: Dice;
  readonly #report: Report;
  /** The share of the further pages that do not turn the option off. */
  share: number;
  /** The share of those that pass `true`, and so commit early beside a backend too. The others pass nothing. */
  explicitShare = 0.3;

  constructor(seed: number, report: Report) {
    this.#dice = new Dice(seed, 56);
    this.#explicitDice = new Dice(seed, 156);
    this.#report = report;
    this.share = this.#dice.pick([0, 0.5, 0.5, 0.5, 1]);
  }

  /** Draws the option of a page. The tabs of a browser can differ, and so can a page and its reload. */
  draw(page: string): boolean | undefined {
    const earlyCommit = this.#dice.chance(this.share);
    this.#report.count(`page ${earlyCommit ? 'with' : 'without'} earlyCommit`);
    if (!earlyCommit) return false;
    const isExplicit = this.#explicitDice.chance(this.explicitShare);
    this.#report.tell(`${page} has earlyCommit${isExplicit ? '' : ' by default'}`);
    return isExplicit ? true : undefined;
  }

  /**
   * Counts a result that `proposer` has just reported, if its leader has not committed that entry yet.
   * @param others the members among which to look for the leader
   */
  noteResult(proposer: AnyMember, index: number | null, others: readonly AnyMember[]): void {
    const { leader: id } = proposer.status();
    const leader = others.find((member) => member.id === id && member.role === 'leader');
    if (index === null || leader === undefined || leader.status().commit >= index) return;
    this.#report.count(
      `early result of a ${proposer.configuration.voters.includes(proposer.id) ? 'voter' : 'learner'}`,
    );
  }
}
