/** People who visit the groups of a server, and what was acknowledged to them. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '../../../src/core/random.ts';
import { RaftError } from '../../../src/errors.ts';
import type { Group } from '../../../src/group/group.ts';
import type { NodeId } from '../../../src/core/types.ts';
import { defineMachine } from '../../../src/machine/reducer.ts';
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
  /** By their positions in the list, counted from 1. */
  readonly acknowledged: Map<number, string>;
  /** Browsers of those who have left, by their members. */
  readonly left: Map<NodeId, MemoryDatabase>;
}

/** How long a visitor waits for the outcome of a command, faults included. Later it counts as unknown. */
const patienceMs = 60_000;
/** What takes longer will never come. */
const stalledMs = 600_000;
/** Until those come back for whom a group waits. */
const recallMs = 5000;
const mostCommands = 4;
const longestPauseMs = 300;
/** Of three visits one is to these few groups, where people meet. */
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
  /** When those began that are not over. */
  readonly #visiting = new Set<number>();
  visits = 0;
  #founded = 0;
  #names = 0;
  acknowledged = 0;
  /** Commands without an outcome: they may be there, or not. */
  unknown = 0;
  /** How often somebody had to come back before a group could go on. */
  recalled = 0;

  constructor(address: string, random: Random) {
    this.#address = address;
    this.#random = random;
  }

  /** What was acknowledged and is not there, or is there twice or elsewhere. */
  get losses(): readonly string[] {
    return this.#losses;
  }

  get waits(): readonly Wait[] {
    return this.#waits;
  }

  get groups(): number {
    return this.#places.length;
  }

  /** Resolves when all who are there now have left: so each fault meets a server that has recovered from the last. */
  async untilServed(): Promise<void> {
    const now = performance.now();
    while ([...this.#visiting].some((begun) => begun <= now)) await sleep(100);
  }

  /** One person founds groups until there are so many, and then visits some, until the time is over. */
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

  /** A new visitor looks at each group. */
  async visitAll(people: number): Promise<void> {
    const left = [...this.#places];
    const visitLeft = async (): Promise<void> => {
      for (let place = left.pop(); place !== undefined; place = left.pop()) await this.#visit(place);
    };
    await Promise.all(Array.from({ length: people }, visitLeft));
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
    // While the server is away, a page decides alone: then it has what nobody else has, and stays.
    const leads = await untilOthersHaveAll(group);
    if (known === null) this.#places.push(place);
    // Only voters are ever waited for.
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
    // If that fails, the command does as well, and says why.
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
    // The state has this command, and so all that others were told before.
    this.#check(group, before);
  }

  /** The server has crashed, and one who voted has left before it was back: both are needed to go on. */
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
 * Until another voter has all that is committed here, and could go on alone: of two, a new leader needs an entry of its
 * own on both disks first (W1 in docs/internals/rules.md).
 * @returns whether this one leads, and has to hand over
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
    if (server?.isKept === true && commit === lastIndex && (leads ? isCopied : leader !== null)) return leads;
    await sleep(50);
  }
  throw new Error(`group ${group.id} has no server: ${JSON.stringify(group.status())}`);
}
