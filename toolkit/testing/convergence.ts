/** Implements `Cluster.untilConverged`: waits until the members agree, or explains why they do not. */
import type { GroupStatus } from '../../src/group/status.ts';
import { BusyAgreement, type Reader, type View } from './busy-agreement.ts';
import { haveSameContent } from './difference.ts';
import { explainDisagreement, type Halt, lastingHalts, type MemberReport, reloadGraceMs } from './disagreement.ts';
import { withEvidence } from './evidence.ts';
import { answers, namesOf, serversIn } from './member-queries.ts';

/** How long a failed wait collects the members' states, in milliseconds. */
const reportTimeoutMs = 5000;

/** How long `untilConverged` waits for a change of voters once the members agree, in milliseconds. */
const voterChangeMs = 10_000;
/** How long of that it waits for the leader to notice a closed voter. A crashed one stays connected for longer. */
const departureMs = 500;

/** What the wait needs of a `Cluster`, where most of it is protected. */
interface ClusterAccess<Member> {
  readonly members: readonly Member[];
  readonly timeoutMs: number;
  awake(): readonly Member[];
  statusOf(member: Member): Promise<GroupStatus>;
  appliedStateOf(member: Member): Promise<View>;
  poll(holds: () => Promise<boolean>, timeoutMs: number): Promise<boolean>;
  monotonicMs(): number;
  mayBeReloaded(halt: Halt): boolean;
  describe(): Promise<string>;
}

/** See `WaitOptions`. */
interface ConvergenceOptions {
  readonly timeoutMs?: number | undefined;
  readonly ignoresVoters?: boolean;
  readonly quietWaitMs?: () => number;
}

export class Convergence<Member extends Reader & { readonly isOpen: boolean }> {
  readonly #cluster: ClusterAccess<Member>;

  constructor(cluster: ClusterAccess<Member>) {
    this.#cluster = cluster;
  }

  async wait(options: ConvergenceOptions): Promise<void> {
    const cluster = this.#cluster;
    const { timeoutMs = cluster.timeoutMs, quietWaitMs } = options;
    const among = cluster.awake();
    const viewOf = (member: Member): Promise<View> => cluster.appliedStateOf(member);
    const busy =
      quietWaitMs && new BusyAgreement({ members: among, viewOf, now: () => cluster.monotonicMs(), quietWaitMs });
    const end = cluster.monotonicMs() + timeoutMs;
    const wait = { isHopeless: false, isChangeDue: false, hopefulAt: cluster.monotonicMs() };
    const hasEnded = await cluster.poll(async () => {
      const statuses = await answers(among, (member) => cluster.statusOf(member));
      wait.isChangeDue =
        statuses !== null && (statuses.some(isVoterChangeDue) || this.#hasUnnoticedDeparture(statuses));
      if (statuses !== null && (await this.#agree(among, statuses))) return true;
      if (statuses !== null && busy && (await busy.holds(statuses))) return true;
      if (lastingHalts(statuses ?? []).every((halt) => cluster.mayBeReloaded(halt)))
        wait.hopefulAt = cluster.monotonicMs();
      wait.isHopeless = cluster.monotonicMs() - wait.hopefulAt > reloadGraceMs;
      return wait.isHopeless;
    }, timeoutMs);
    if (hasEnded && !wait.isHopeless) {
      const restMs = Math.min(voterChangeMs, end - cluster.monotonicMs());
      if (wait.isChangeDue && options.ignoresVoters !== true) await this.#awaitVoterChanges(restMs);
      return;
    }
    const names = namesOf(among);
    const title = hasEnded ? `${names} cannot agree` : `timed out after ${timeoutMs} ms waiting until ${names} agree`;
    const members = await this.#reports(among);
    const error = new Error([title, ...explainDisagreement(members), await cluster.describe()].join('\n\n'));
    throw withEvidence(error, 'states.txt', { members });
  }

  /** Waits until the due changes of voters are applied. A fault may block them, so running out of time is no error. */
  async #awaitVoterChanges(timeoutMs: number): Promise<void> {
    const noticedBy = this.#cluster.monotonicMs() + departureMs;
    await this.#cluster.poll(async () => {
      const among = this.#cluster.awake();
      const statuses = await answers(among, (member) => this.#cluster.statusOf(member));
      if (statuses === null || statuses.some(isVoterChangeDue)) return false;
      if (this.#cluster.monotonicMs() < noticedBy && this.#hasUnnoticedDeparture(statuses)) return false;
      return this.#agree(among, statuses);
    }, timeoutMs);
  }

  /** Returns whether a member is closed, and the leader is still connected to a voting page that is not running. */
  #hasUnnoticedDeparture(statuses: readonly GroupStatus[]): boolean {
    const leader = statuses.find(({ member }) => member.role === 'leader');
    if (leader === undefined || this.#cluster.members.every(({ isOpen }) => isOpen)) return false;
    const running = new Set([...statuses.map(({ member }) => member), ...serversIn(leader)].map(({ id }) => id));
    return leader.member.members.some(({ id, kind, connected }) => kind === 'voter' && connected && !running.has(id));
  }

  async #agree(among: readonly Member[], statuses: readonly GroupStatus[]): Promise<boolean> {
    if (statuses.some(({ member }) => member.applied !== member.lastIndex)) return false;
    const states = await answers(among, (member) => this.#cluster.appliedStateOf(member));
    return states?.every((state) => haveSameContent(state, states[0])) === true;
  }

  /** Returns the status and state of each member that responds in time. */
  async #reports(among: readonly Member[]): Promise<readonly MemberReport[]> {
    const reports: (MemberReport | null)[] = among.map(() => null);
    const ask = async (member: Member, place: number): Promise<void> => {
      const { state } = await this.#cluster.appliedStateOf(member);
      reports[place] = { name: member.name, state, status: await this.#cluster.statusOf(member) };
    };
    await this.#cluster.poll(() => Promise.allSettled(among.map(ask)).then(() => true), reportTimeoutMs);
    return reports.filter((report) => report !== null);
  }
}

/** Returns whether a leader has decided on a change of voters. It reaches the log only a round trip later (V12). */
function isVoterChangeDue({ member }: GroupStatus): boolean {
  return member.role === 'leader' && member.autopilot?.isChangeDue === true;
}
