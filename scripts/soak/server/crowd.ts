/** Simulated users who visit the groups of a server, and the record of their acknowledged commands. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '../../../src/core/random.ts';
import { RaftError } from '../../../src/errors.ts';
import type { Group } from '../../../src/group/group.ts';
import type { NodeId } from '../../../src/core/types.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import type { MemoryDatabase } from '../../../src/storage/memory.ts';
import { newBrowser, openVisitor } from '../../shared/serve-process.ts';

const list = defineMachine({
  name: 'crowd',
  initial: [] as readonly string[],
  apply: (state: readonly string[], command: string) => ({ state: [...state, command], result: state.length + 1 }),
});

type List = Group<readonly string[], string, number>;

interface Place {
  readonly invite: string;
  /** The acknowledged commands, by their one-based position in the list. */
  readonly acknowledged: Map<number, string>;
  /** The browsers of users who have left, by member id. */
  readonly left: Map<NodeId, MemoryDatabase>;
}

/** How long a visitor waits for the outcome of a command, faults included. Later it counts as unknown. */
const patienceMs = 60_000;
/** The timeout after which a wait is considered stuck. */
const stalledMs = 600_000;
/** The delay before users return whom a group needs for its quorum. */
const recallMs = 5000;
const mostCommands = 4;
const longestPauseMs = 300;
/** One in three visits goes to these few groups, so that users overlap. */
const popular = 5;

/** How long a command took, the first of a visitor from his arrival on, and the last fault until its end. */
export interface Wait {
  readonly ms: number;
  readonly after: string;
}

export class Crowd {
  /** The last one. */
  fault = '';
  readonly #address: string;
  readonly #random: Random;
  readonly #places: Place[] = [];
  readonly #losses: string[] = [];
  readonly #waits: Wait[] = [];
  /** The start times of the visits in progress. */
  readonly #visiting = new Set<number>();
  visits = 0;
  #founded = 0;
  #names = 0;
  acknowledged = 0;
  /** Commands with an unknown outcome, which may or may not have been applied. */
  unknown = 0;
  /** How often a user had to return before a group could continue. */
  recalled = 0;

  constructor(address: string, random: Random) {
    this.#address = address;
    this.#random = random;
  }

  /** Acknowledged commands that are missing, duplicated, or at the wrong position. */
  get losses(): readonly string[] {
    return this.#losses;
  }

  get waits(): readonly Wait[] {
    return this.#waits;
  }

  get groups(): number {
    return this.#places.length;
  }

  /**
   * Resolves when all current visitors have left, so that each fault hits a server that has recovered from the previous
   * one.
   */
  async untilServed(): Promise<void> {
    const now = performance.now();
    while ([...this.#visiting].some((begun) => begun <= now)) await sleep(100);
  }

  /** Runs one user, who creates groups up to the target number and then visits random ones until the time is up. */
  async live(groups: number, isOver: () => boolean): Promise<void> {
    while (!isOver()) {
      if (this.#founded < groups) {
        this.#founded++;
        await this.#visit(null);
      } else {
        const most = this.#random.below(3) === 0 ? Math.min(popular, this.#places.length) : this.#places.length;
        const place = this.#places[this.#random.below(Math.max(1, most))];
        if (place === undefined) await sleep(longestPauseMs);
        else await this.#visit(place);
      }
    }
  }

  /** Checks each group with a new visitor. */
  async visitAll(userCount: number): Promise<void> {
    const left = [...this.#places];
    const visitLeft = async (): Promise<void> => {
      for (let place = left.pop(); place !== undefined; place = left.pop()) await this.#visit(place);
    };
    await Promise.all(Array.from({ length: userCount }, visitLeft));
  }

  async #visit(known: Place | null): Promise<void> {
    const arrived = performance.now();
    this.visits++;
    this.#visiting.add(arrived);
    const browser = await newBrowser();
    const { host, vanish } = await openVisitor(browser);
    const opening = known === null ? host.create(list, this.#address) : host.join(list, known.invite);
    const group = await Promise.race([opening, sleep(stalledMs, null, { ref: false })]);
    if (group === null) throw new Error(`a visitor could not open the group of ${known?.invite ?? 'his own'}`);
    const place: Place = known ?? { invite: group.invite, acknowledged: new Map(), left: new Map() };
    for (let i = 0; i <= this.#random.below(mostCommands); i++) {
      await this.#write(group, place, i === 0 ? arrived : performance.now());
      await sleep(this.#random.below(longestPauseMs));
    }
    // While the server is down, a page commits alone. It then holds the only copy, so it must stay.
    const leads = await untilOthersHaveAll(group);
    if (known === null) this.#places.push(place);
    // A group waits only for voters.
    const voters = group.status().member.members.filter(({ kind }) => kind === 'voter');
    for (const id of place.left.keys()) if (voters.every((voter) => voter.id !== id)) place.left.delete(id);
    place.left.set(group.memberId, browser);
    if (this.#random.below(3) === 0 && !leads) vanish();
    else host.close();
    this.#visiting.delete(arrived);
  }

  async #write(group: List, place: Place, begun: number): Promise<void> {
    const { acknowledged } = place;
    const before = [...acknowledged];
    const command = `${++this.#names}`;
    // If this fails, the command fails too and reports the reason.
    const recalling = setInterval(() => void this.#recall(group, place).catch(() => undefined), recallMs);
    const position = await group.propose(command, { timeoutMs: patienceMs }).catch((error: unknown) => {
      if (error instanceof RaftError && error.code === 'TIMEOUT') return null;
      throw new Error(`group ${group.id}: ${group.status().noLeader ?? 'it has a leader'}`, { cause: error });
    });
    clearInterval(recalling);
    if (position === null) {
      this.unknown++;
      return;
    }
    this.#waits.push({ ms: performance.now() - begun, after: this.fault });
    const other = acknowledged.get(position);
    if (other !== undefined) this.#losses.push(`${group.id}: position ${position} was ${other} and is ${command}`);
    acknowledged.set(position, command);
    this.acknowledged++;
    // The state includes this command, and therefore every command acknowledged earlier.
    this.#check(group, before);
  }

  /** Handles a voter that left while the server was crashed: the group needs both of them to continue. */
  async #recall(group: List, { invite, left }: Place): Promise<void> {
    const { quorum } = group.status();
    if (quorum.reached) return;
    for (const member of quorum.missing) {
      const browser = left.get(member);
      if (browser === undefined) continue;
      left.delete(member);
      this.recalled++;
      const { host } = await openVisitor(browser);
      await untilOthersHaveAll(await host.join(list, invite));
      left.set(member, browser);
      host.close();
    }
  }

  #check({ id, state }: List, acknowledged: readonly (readonly [position: number, command: string])[]): void {
    for (const [position, command] of acknowledged) {
      const found = state[position - 1];
      if (found !== command) this.#losses.push(`${id}: position ${position} was ${command} and is ${String(found)}`);
    }
    if (new Set(state).size !== state.length) this.#losses.push(`${id}: a command is there twice`);
  }
}

/**
 * Waits until another voter has every committed entry and could continue alone. With two voters, a new leader first
 * needs an entry of its own term on both disks (W1 in docs/internals/two-voters.md).
 * @returns whether this member is the leader, and so must transfer leadership
 */
async function untilOthersHaveAll(group: List): Promise<boolean> {
  const end = performance.now() + stalledMs;
  while (performance.now() < end) {
    const { server, member } = group.status();
    const { role, leader, commit, lastIndex, members } = member;
    const leads = role === 'leader';
    const isCopied = members.some(
      ({ isSelf, kind, connected, report }) =>
        !isSelf && kind === 'voter' && connected && (report?.lastIndex ?? 0) >= lastIndex,
    );
    if (server?.isHosted === true && commit === lastIndex && (leads ? isCopied : leader !== null)) return leads;
    await sleep(50);
  }
  throw new Error(`group ${group.id} has no server: ${JSON.stringify(group.status())}`);
}
