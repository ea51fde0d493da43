/**
 * Changes the group's `minDurableCopies` during a run, and checks that no command is acknowledged on fewer disks (S25).
 * The check reads the simulated disks, and none of the counts that the members keep.
 */
import { membersOf } from '../../src/core/configuration.ts';
import { type Random, seededRandom } from '../../src/core/random.ts';
import type { Index } from '../../src/core/types.ts';
import { RaftError } from '../../src/errors.ts';
import { hostOf } from '../../src/ids.ts';
import { maxMinimum } from '../../src/machine/log/disguises.ts';
import type { AnyGroup } from './faults/fault-context.ts';
import type { Plan } from './plan.ts';

const minimumStream = 31;
const retryMs = 500;
/** The minimum after the faults, unless they have removed all hosts but one. */
const finalMinimum = 2;

export class MinimumDurability {
  readonly #group: AnyGroup;
  readonly #random: Random;
  /** The lowest minimum that may be in force after the entry at `#since`. */
  #required = 0;
  #since: Index = Infinity;

  /** Sets a minimum that may exceed the number of members, and lowers it halfway through the faults. */
  constructor(group: AnyGroup, { seed, chaosMs, members, learners }: Plan) {
    this.#group = group;
    this.#random = seededRandom(seed, minimumStream);
    const first = Math.min(maxMinimum, finalMinimum + this.#random.below(members + learners));
    let wanted = first;
    let confirmed = 0;
    const repeat = (): void => {
      if (group.queue.now >= chaosMs / 2) wanted = Math.min(wanted, finalMinimum);
      // No repair replaces a removed member, so the last host would wait for a second disk forever.
      if (group.queue.now >= chaosMs && this.#hasOneHost) wanted = 1;
      this.#required = wanted;
      const copies = wanted;
      // A change whose outcome was lost can take effect late, and raise the minimum again.
      const isCurrent = confirmed === copies && group.leader?.member?.disks.required === copies;
      if (!isCurrent) this.#propose(copies, () => (confirmed = copies));
      group.queue.after(retryMs, repeat);
    };
    repeat();
  }

  get #hasOneHost(): boolean {
    const { configuration } = this.#group.watcher.invariants;
    return configuration !== null && new Set(membersOf(configuration).map(hostOf)).size === 1;
  }

  #propose(copies: number, done: () => void): void {
    const { processes } = this.#group;
    const process = processes[this.#random.below(processes.length)];
    if (process?.isRunning !== true) return;
    process.run(() => {
      try {
        process.member?.proposeMinimum(copies, (outcome) => {
          if (outcome.kind !== 'applied') return;
          this.#since = Math.min(this.#since, outcome.index);
          done();
        });
      } catch (error) {
        // The member is busy or has stopped, and another one is asked later.
        if (!(error instanceof RaftError)) throw error;
      }
    });
  }

  /** Checks S25 for the command at `index`, whose proposer has just received the outcome. */
  acknowledged(index: Index): void {
    if (index < this.#since) return;
    const { processes, watcher } = this.#group;
    const term = watcher.invariants.committedTermAt(index);
    const holders = processes.filter(({ disk }) => disk.start.index >= index || disk.termAt(index) === term);
    const { size } = new Set(holders.map(({ disk }) => disk));
    if (size >= this.#required) return;
    this.#group.fail('S25', `the command at ${index} was acknowledged on ${size} of ${this.#required} disks`);
  }
}
