/** The simulated users of a chaos test: runs the `act` option on every member, and judges how each action ends. */
import { type Random, seededRandom } from '../../../src/core/random.ts';
import { RaftError } from '../../../src/errors.ts';
import { reasonOf } from '../../../src/machine/log/committed-command.ts';
import type { Cluster, ClusterMember } from '../cluster.ts';
import type { Pace } from '../cluster-clients.ts';
import type { Interruptions } from '../interruptions.ts';
import { timelineOf } from '../timeline.ts';

/** What the `act` option of `runChaos` receives. */
export interface ActionSource<Member> {
  /** The member's Playwright page. A member in memory has none: use `member.group` there. */
  readonly page: Member extends { readonly page: infer Page } ? Page : never;
  /** The member whose user acts. */
  readonly member: Member;
  /** Random numbers that follow from the seed. */
  readonly random: Random;
  /** A number that is unique in this run. Put it into the text that the action types. */
  readonly id: number;
}

type AnyMember = ClusterMember<unknown, unknown, unknown>;

/** A member of either kit. */
interface ActingMember extends AnyMember {
  readonly interruptions: Interruptions;
  readonly page?: unknown;
}

export interface ActorsInit {
  readonly cluster: Cluster<unknown, unknown, unknown>;
  readonly act: (source: ActionSource<AnyMember>) => unknown;
  readonly seed: number;
  readonly pace: Pace;
}

/** `refused`: a call of the group threw, as it may at any time. `interrupted`: the page was stopped or replaced. */
type Ending = 'completed' | 'refused' | 'interrupted' | 'failed';

type Outcome = { readonly kind: 'returned' | 'abandoned' } | { readonly kind: 'threw'; readonly error: unknown };

/** The longest pause of a user between two actions, in milliseconds. */
const thinkMs = 200;
const pollMs = 100;
/** How long an action may continue after an interruption, in milliseconds. It may wait for what a reload removed. */
const graceMs = 5000;

/** Each member has one user, who runs one action at a time while the page is running. The first failure stops all. */
export class Actors {
  readonly #init: ActorsInit;
  readonly #ended: Promise<unknown>;
  readonly #counts: Record<Ending, number> = { completed: 0, refused: 0, interrupted: 0, failed: 0 };
  #ids = 0;
  #phase: 'acting' | 'finishing' | 'abandoned' = 'acting';
  /** When the faults ended. */
  #calmSince = Infinity;
  /** The first failed action. */
  failure: Error | null = null;

  constructor(init: ActorsInit) {
    this.#init = init;
    this.#ended = Promise.all(init.cluster.members.map((member, i) => this.#work(member as ActingMember, i)));
    this.#ended.catch(() => this.abandon());
  }

  /** The number of actions that ran to their end. */
  get completed(): number {
    return this.#counts.completed;
  }

  /** Says which actions were not checked. */
  get leftOut(): readonly string[] {
    const { interrupted, refused } = this.#counts;
    const unchecked = (count: number, why: string): string[] =>
      count === 0 ? [] : [`${count} of ${this.#ids} actions ${why}, so their assertions were not checked`];
    return [...unchecked(interrupted, 'were interrupted by a fault'), ...unchecked(refused, 'ended with a RaftError')];
  }

  /**
   * Waits for the last actions. Call it once the faults are undone.
   * @throws Error if an action has failed, or does not end within the cluster's timeout
   */
  async finish(): Promise<void> {
    this.#phase = 'finishing';
    this.#calmSince = this.#init.pace.now();
    await this.#ended;
    if (this.failure !== null) throw this.failure;
  }

  /** Stops without waiting for the actions in progress. */
  abandon(): void {
    this.#phase = 'abandoned';
  }

  get #isOver(): boolean {
    return this.#phase === 'abandoned' || this.failure !== null;
  }

  async #work(member: ActingMember, user: number): Promise<void> {
    const { seed, pace } = this.#init;
    const random = seededRandom(seed, 3, user);
    // Faults could excuse every failure of a slow assertion, so an interrupted user acts once more without them.
    let needsCalmAction = true;
    for (;;) {
      await pace.pause(1 + random.below(thinkMs));
      const isCalm = this.#phase === 'finishing';
      if (this.#isOver || (isCalm && !needsCalmAction)) return;
      if (isRunning(member)) {
        // An action has its own stream, so that the next one does not depend on how far this one got.
        const ending = await this.#act(member, seededRandom(seed, 4, random.below(2 ** 32)));
        this.#counts[ending]++;
        needsCalmAction = ending === 'interrupted';
      }
      if (isCalm) return;
    }
  }

  async #act(member: ActingMember, random: Random): Promise<Ending> {
    const timeline = timelineOf(this.#init.cluster);
    const id = ++this.#ids;
    const { count } = member.interruptions;
    const wasInterrupted = (): boolean => member.interruptions.count > count || !member.isAwake;
    timeline.record('action', member.name, `action ${id} starts`);
    const outcome = await this.#watch(member, this.#start(member, random, id), wasInterrupted);
    if (outcome.kind !== 'threw') {
      if (outcome.kind === 'abandoned') return 'interrupted';
      timeline.record('result', member.name, `action ${id} completed`);
      return 'completed';
    }
    const { error } = outcome;
    const ending = wasInterrupted() ? 'interrupted' : isRefusal(error) ? 'refused' : 'failed';
    const reason = error instanceof Error ? error.message : reasonOf(error);
    timeline.record('result', member.name, `action ${id} ${ending}: ${reason}`);
    if (ending === 'failed') {
      this.failure ??= new Error(`action ${id} on member ${member.name} failed: ${reason}`, { cause: error });
    }
    return ending;
  }

  async #start(member: ActingMember, random: Random, id: number): Promise<Outcome> {
    try {
      // The action keeps its page, even if the member gets another one meanwhile.
      const { page } = member;
      await this.#init.act({
        member,
        random,
        id,
        get page(): never {
          if (page !== undefined) return page as never;
          const advice = 'use `member.group`, or the `cluster` fixture of `flotilla/playwright`';
          throw new RaftError('NOT_SUPPORTED', `a member in memory has no \`page\`: ${advice}`);
        },
      });
      return { kind: 'returned' };
    } catch (error) {
      return { kind: 'threw', error };
    }
  }

  /** Waits for an action, but not for ever: by default, Playwright's actions have no timeout. */
  async #watch(member: ActingMember, action: Promise<Outcome>, wasInterrupted: () => boolean): Promise<Outcome> {
    const { cluster, pace } = this.#init;
    const giveUp = (why: string): Outcome => ({ kind: 'threw', error: new Error(why) });
    let resumedAt = Infinity;
    for (;;) {
      const outcome = await Promise.race([action, pace.pause(pollMs)]);
      if (outcome) return outcome;
      const now = pace.now();
      if (wasInterrupted() && isRunning(member)) resumedAt = Math.min(resumedAt, now);
      if (now - resumedAt > graceMs) return giveUp('it did not continue');
      if (now - this.#calmSince > cluster.timeoutMs) {
        const hint = 'It may wait for an element that another user has removed';
        return giveUp(`it has not ended ${cluster.timeoutMs} ms after the last fault. ${hint}`);
      }
      if (this.#isOver) return { kind: 'abandoned' };
    }
  }
}

function isRunning({ isAwake, interruptions }: ActingMember): boolean {
  return isAwake && !interruptions.isActive;
}

/** Returns whether the group answered a call with an error that is not the test's own mistake. */
function isRefusal(error: unknown): boolean {
  return error instanceof RaftError && !['INVALID_ARGUMENT', 'NOT_DETERMINISTIC', 'NOT_SUPPORTED'].includes(error.code);
}
