/** Decides which pages of a run have the option `earlyCommit`, and counts the results that it has brought forward. */
import type { Member } from '../../src/member/member.ts';
import { Dice } from '../../toolkit/world/dice.ts';
import type { Report } from './report.ts';

type AnyMember = Pick<Member<unknown, never, unknown>, 'id' | 'role' | 'configuration' | 'status'>;

export class EarlyCommitMix {
  readonly #dice: Dice;
  readonly #report: Report;
  /** The share of the further pages that have the option. Some runs have none, as a group of released programs. */
  share: number;

  constructor(seed: number, report: Report) {
    this.#dice = new Dice(seed, 56);
    this.#report = report;
    this.share = this.#dice.pick([0, 0.5, 0.5, 0.5, 1]);
  }

  /** Draws the option of a page. The tabs of a browser can differ, and so can a page and its reload. */
  draw(page: string): boolean {
    const earlyCommit = this.#dice.chance(this.share);
    this.#report.count(`page ${earlyCommit ? 'with' : 'without'} earlyCommit`);
    if (earlyCommit) this.#report.tell(`${page} has earlyCommit`);
    return earlyCommit;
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
