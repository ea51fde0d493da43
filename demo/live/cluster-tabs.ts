/**
 * Spreads a visitor's cluster over the tabs in which she has opened it. Each tab holds a Web Lock with its number. The
 * tab with the lowest number writes the placement to `localStorage`, and each runs the members that it finds there.
 * A frame waits for the lock of its store, so tabs that briefly disagree never run one member twice.
 */
import { z } from 'zod/v3';
import type { FrameCluster } from '../cluster/frame-cluster.ts';
import { firstNames, memberNames } from '../cluster/member-names.ts';
import type { ClusterSlot, SavedCluster } from '../cluster/saved-cluster.ts';
import { browserStorage } from '../shared/page-storage.ts';
import type { ClassMember } from './class-member.ts';
import { place, type Placement } from './placement.ts';

const lookEveryMs = 1000;

const storedPlacement = z.object({
  group: z.string(),
  holders: z.record(z.number()),
  returns: z.record(z.number()),
  /** For a tab that decides before it runs a member. */
  voters: z.array(z.string()),
});
type StoredPlacement = z.infer<typeof storedPlacement>;

export interface TabLayout extends Placement {
  readonly own: number;
  /** The numbers of the open tabs, in ascending order. */
  readonly tabs: readonly number[];
}

export const tabLock = ({ key }: ClusterSlot, number: number | ''): string => `${key} tab ${number}`;

/** Returns the numbers of the tabs that share a slot's cluster, in ascending order. */
export async function openTabs(slot: ClusterSlot): Promise<readonly number[]> {
  const prefix = tabLock(slot, '');
  const { held = [] } = await navigator.locks.query();
  const numbers = held.flatMap(({ name = '' }) => (name.startsWith(prefix) ? Number(name.slice(prefix.length)) : []));
  return numbers.sort((one, other) => one - other);
}

/** Holds the first free number until the page closes. Resolves with null if every member has a tab already. */
export async function claimTab(slot: ClusterSlot): Promise<number | null> {
  for (let number = 1; number <= memberNames.length; number++) {
    const isClaimed = await new Promise<boolean>((resolve, reject) => {
      const hold = async (lock: Lock | null): Promise<void> => {
        resolve(lock !== null);
        if (lock !== null) await new Promise(() => undefined);
      };
      navigator.locks.request(tabLock(slot, number), { ifAvailable: true }, hold).catch(reject);
    });
    if (isClaimed) return number;
  }
  return null;
}

export class ClusterTabs {
  readonly #cluster: FrameCluster<ClassMember>;
  readonly #slot: ClusterSlot;
  readonly #own: number;
  readonly #key: string;
  readonly #channel: BroadcastChannel;
  /** Null until the members are placed, and in a cluster that 0.6.0 saved, whose stores cannot move. */
  layout: TabLayout | null = null;

  constructor(cluster: FrameCluster<ClassMember>, slot: ClusterSlot, own: number, isAlone: boolean) {
    this.#cluster = cluster;
    this.#slot = slot;
    this.#own = own;
    this.#key = `${slot.key} placement`;
    if (isAlone) browserStorage.removeItem(this.#key);
    const look = (): void => void this.#look();
    // The timers of a hidden tab may fire only once a minute, so the visible tab wakes the others.
    const channel = new BroadcastChannel(this.#key);
    this.#channel = channel;
    channel.addEventListener('message', ({ data }) => {
      if (data === 'reopen') this.#reopenOwn();
      look();
    });
    addEventListener('storage', ({ key }) => key === this.#key && look());
    const wakeAll = (): void => {
      channel.postMessage(null);
      look();
    };
    setInterval(wakeAll, lookEveryMs);
    wakeAll();
  }

  #reopenOwn(): void {
    for (const { name, state } of this.#cluster.getFrames()) {
      if (state === 'closed' || state === 'failed') this.#cluster.reopen(name);
    }
  }

  /** Restarts the stopped members of all tabs, and those of closed tabs without the usual delay. */
  bringBack(): void {
    this.#reopenOwn();
    this.#channel.postMessage('reopen');
    const stored = this.#read();
    if (stored === null) return;
    const returns = Object.fromEntries(Object.keys(stored.returns).map((name) => [name, 0]));
    browserStorage.setItem(this.#key, JSON.stringify({ ...stored, returns }));
    void this.#look();
  }

  #read(): StoredPlacement | null {
    try {
      const stored = storedPlacement.parse(JSON.parse(browserStorage.getItem(this.#key) ?? ''));
      return stored.group === this.#cluster.saved?.group ? stored : null;
    } catch {
      return null;
    }
  }

  async #look(): Promise<void> {
    const tabs = await openTabs(this.#slot);
    const saved = this.#slot.read();
    const group = this.#cluster.saved?.group;
    if (saved?.stores === undefined || group === undefined) {
      this.layout = null;
      return;
    }
    if (saved.group !== group) {
      // Another tab has started over.
      location.replace(saved.invite);
      return;
    }
    if (tabs[0] === this.#own) this.#decide(saved, tabs);
    const stored = this.#read();
    if (stored === null) return;
    const { holders, returns } = stored;
    this.layout = { own: this.#own, tabs, holders, returns };
    const names = Object.keys(holders);
    this.#cluster.hold(
      names.filter((name) => holders[name] === this.#own),
      names.filter((name) => holders[name] !== this.#own),
    );
  }

  #decide(saved: SavedCluster, tabs: readonly number[]): void {
    const before = this.#read() ?? { holders: {}, returns: {}, voters: firstNames };
    const members = memberNames.filter((name) => firstNames.includes(name) || name in saved.members);
    const { member: view } =
      this.#cluster
        .getFrames()
        .flatMap((frame) => (frame.state === 'open' ? frame.handle.member.group.status() : []))
        .find(({ member }) => member.leader !== null) ?? {};
    const voting = view?.members.flatMap(({ id, kind }) => (kind === 'voter' ? id : [])) ?? [];
    // A new cluster is still promoting its first members.
    const isSettled = voting.length >= firstNames.length;
    const voters = isSettled
      ? members.filter((name) => voting.some((id) => id === saved.members[name]))
      : before.voters;
    const leader = members.find((name) => view !== undefined && saved.members[name] === view.leader) ?? null;
    const next = place(before, { tabs, members, voters, leader, now: Date.now() });
    browserStorage.setItem(this.#key, JSON.stringify({ group: saved.group, ...next, voters }));
  }
}
