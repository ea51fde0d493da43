/**
 * What the page takes part in: its browser's own cluster of frames or, with somebody else's invite, a class in which
 * the page itself is a member. It is kept outside React, so that it survives unmounting.
 */
import { forgetGroup, hasInvite, joinGroup } from 'flotilla';
import { breakableLinks } from '../../toolkit/devtools/link-breaker.ts';
import { FrameCluster } from '../cluster/frame-cluster.ts';
import { probeLinks } from '../cluster/link-probe.ts';
import { findSlotOf, type FoundSlot, shareSlot } from '../cluster/saved-cluster.ts';
import { timing } from '../cluster/timing.ts';
import type { MemberName } from '../cluster/trace-channel.ts';
import { tabStorage } from '../shared/page-storage.ts';
import { inviteAt } from '../shared/signaling.ts';
import { canStore, storageBlocked } from '../shared/start-problem.ts';
import { userName } from '../shared/user-name.ts';
import { ClassMember } from './class-member.ts';
import { tabOptions, type DemoGroup, classOptions } from './class-presence.ts';
import { claimTab, ClusterTabs, openTabs, tabLock } from './cluster-tabs.ts';
import { notSecure, sentenceFor } from './sentences.ts';

export type Session =
  | { readonly kind: 'opening' }
  | { readonly kind: 'failed'; readonly error: string }
  | { readonly kind: 'cluster'; readonly cluster: FrameCluster<ClassMember>; readonly tabs: ClusterTabs }
  | { readonly kind: 'member'; readonly member: ClassMember };

/** Must be installed before the first link is created. */
const breaker = breakableLinks();
const nameKey = 'flotilla-class-name';

let session: Session = { kind: 'opening' };
let isOwnCluster = false;
const listeners = new Set<() => void>();

function set(next: Session): void {
  session = next;
  for (const listener of listeners) listener();
}

async function enter(open: () => Promise<Session>): Promise<void> {
  set({ kind: 'opening' });
  set(await open().catch((error: unknown) => ({ kind: 'failed', error: sentenceFor(error) })));
}

/** The name of this tab: the one that its user has chosen in any tab, or else a random one. */
function ownName(): MemberName {
  const kept = tabStorage.getItem(nameKey);
  const name = kept === null ? { name: userName(), namedAt: Date.now() } : (JSON.parse(kept) as MemberName);
  tabStorage.setItem(nameKey, JSON.stringify(name));
  return name;
}

async function join(invite: string): Promise<Session> {
  // With `immediate`, the page shows how a newcomer waits.
  const options = { ...classOptions, ...tabOptions, timing, autopilot: { minVoters: 3 }, immediate: true };
  // A device that leaves with a vote can cost the cluster its majority, so it votes only if its link says so.
  const guest = new URLSearchParams(location.search).get('voters') !== 'all';
  const group = await joinGroup({ ...options, invite, guest });
  history.replaceState(null, '', group.invite);
  return { kind: 'member', member: new ClassMember(group, ownName(), breaker) };
}

async function openByAddress(): Promise<Session> {
  if (!isSecureContext) return { kind: 'failed', error: notSecure };
  if (!canStore()) return { kind: 'failed', error: storageBlocked };
  const { hash } = location;
  const found = hasInvite(hash) ? await findSlotOf('live', hash) : await shareSlot('live');
  isOwnCluster = found !== null;
  return (found && (await openCluster(found))) ?? join(inviteAt(found?.slot.saved?.invite ?? hash));
}

/** Runs this tab's share of the browser's own cluster. Resolves with null if it can have no member of it. */
async function openCluster({ slot, isClaimed }: FoundSlot): Promise<Session | null> {
  const isRunning = (await openTabs(slot)).length > 0;
  // A page of an earlier release does not hand its members over, and the stores of 0.6.0 cannot move.
  if (!isClaimed && (!isRunning || slot.saved?.stores === undefined)) return null;
  const own = await claimTab(slot);
  if (own === null) return null;
  const sharing = { lock: tabLock(slot, own), isRunning: isRunning && slot.saved?.stores !== undefined };
  const cluster = new FrameCluster<ClassMember>({ page: 'member.html', slot, ...sharing, ...(await probeLinks()) });
  // The page's address is the invite, so that others can join with it.
  cluster.subscribe(() => {
    const invite = cluster.saved?.invite ?? location.hash;
    if (invite !== location.hash) history.replaceState(null, '', invite);
  });
  return { kind: 'cluster', cluster, tabs: new ClusterTabs(cluster, slot, own, !isRunning) };
}

export const demoSession = {
  subscribe: (listener: () => void): (() => void) => {
    listeners.add(listener);
    return () => listeners.delete(listener);
  },
  get: (): Session => session,
  /** Renames the page's member for this tab alone: the name may have got a number. */
  rename(member: ClassMember, name: MemberName): void {
    tabStorage.setItem(nameKey, JSON.stringify(name));
    member.rename(name);
  },
  /** Rejoins as a new member, after the class has removed this one. */
  rejoin(group: DemoGroup): Promise<void> {
    const { id, invite } = group;
    group.close();
    return enter(async () => {
      await forgetGroup(id, tabOptions);
      return join(invite);
    });
  },
  /** False in a tab of this browser's own cluster, even if it is one too many to run a member of its own. */
  canLeave: (): boolean => !isOwnCluster,
  /** Goes to this browser's own cluster. The member stays stored, and Back returns to its class. */
  leave: (): void => location.assign(location.pathname + location.search),
};

// Opening an invite link in this tab changes only the fragment, so the page does not reload by itself.
addEventListener('hashchange', () => {
  if (hasInvite(location.hash)) location.reload();
});

void enter(openByAddress);
