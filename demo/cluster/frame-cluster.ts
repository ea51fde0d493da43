/**
 * A real cluster whose members run in the frames of this page. The first frame creates the group, and the others join
 * with its invite. `MemberWindows` renders the frames.
 *
 * A frame is `waiting` for that invite, `opening` its group, `open`, `closed` by the user, or `failed`.
 */
import type { NodeId } from 'flotilla';
import { hasWebRtc } from '../shared/start-problem.ts';
import type { ClusterSlot, SavedCluster } from './saved-cluster.ts';

/** What an open frame gives its page. */
export interface FrameHandle<Member> {
  readonly group: string;
  readonly id: NodeId;
  readonly invite: string;
  /** Whatever else the page needs of this kind of frame. */
  readonly member: Member;
  /** Closes the group, and deletes it from the frame's store. */
  discard(): Promise<void>;
}

export type FrameMessage<Member> =
  | { readonly kind: 'opened'; readonly handle: FrameHandle<Member> }
  | { readonly kind: 'failed'; readonly problem: string };

export type Frame<Member> = { readonly name: string } & (
  | { readonly state: 'waiting' | 'closed' }
  | { readonly state: 'opening'; readonly src: string }
  | { readonly state: 'open'; readonly src: string; readonly handle: FrameHandle<Member> }
  | { readonly state: 'failed'; readonly problem: string }
);

export interface FrameClusterInit {
  /** The address of the members' page. */
  readonly page: string;
  readonly slot: ClusterSlot;
  /** The site's signaling server; null without one. */
  readonly signaling: string | null;
}

const names = ['A', 'B', 'C', 'D', 'E'];
const firstNames = names.slice(0, 3);

export class FrameCluster<Member> {
  readonly #init: FrameClusterInit;
  readonly #listeners = new Set<() => void>();
  #frames: readonly Frame<Member>[] = [];
  #saved: SavedCluster | null = null;
  /** The members that were saved, until the frames have shown whether they still have their stores. */
  #resumed: readonly string[] | null = null;
  #lacksWebRtc = !hasWebRtc();
  /**
   * Makes each address new, so that a frame loads again although only its fragment differs. It also differs between
   * reloads, because `openFromUrl` would reopen the group of an earlier address instead of creating one.
   */
  #loads = Date.now();

  constructor(init: FrameClusterInit) {
    this.#init = init;
    document.addEventListener('flotilla-frame', (event) => {
      const { name = '' } = (event.target as HTMLElement).dataset;
      this.#receive(name, (event as CustomEvent<FrameMessage<Member>>).detail);
    });
    const { saved } = init.slot;
    // A group keeps its signaling address, so other devices could never join one that has another.
    const isCurrent = init.signaling === null || saved?.signaling === init.signaling;
    this.#start(isCurrent ? saved : null);
  }

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  readonly getFrames = (): readonly Frame<Member>[] => this.#frames;

  /** The group's id and invite; null until the first frame has created it. */
  get saved(): Pick<SavedCluster, 'group' | 'invite'> | null {
    return this.#saved;
  }

  /** Whether WebRTC is blocked or has failed to connect, so that other devices cannot join. */
  get lacksWebRtc(): boolean {
    return this.#lacksWebRtc;
  }

  get usesWebRtc(): boolean {
    return this.#init.signaling !== null && !this.#lacksWebRtc;
  }

  get canAdd(): boolean {
    return this.#saved !== null && this.#frames.length < names.length;
  }

  #start(saved: SavedCluster | null): void {
    this.#saved = saved;
    this.#resumed = saved && Object.values(saved.members);
    const all = names.filter((name) => firstNames.includes(name) || saved?.members[name] !== undefined);
    this.#set(all.map((name, i) => (saved !== null || i === 0 ? this.#opening(name) : { name, state: 'waiting' })));
  }

  #opening(name: string): Frame<Member> {
    const { page, signaling } = this.#init;
    const query = new URLSearchParams({ name, load: String(++this.#loads), ...(signaling !== null && { signaling }) });
    if (this.usesWebRtc) query.set('links', 'webrtc');
    return { name, state: 'opening', src: `${page}?${query}${this.#saved?.invite ?? ''}` };
  }

  #set(frames: readonly Frame<Member>[]): void {
    this.#frames = frames;
    for (const listener of this.#listeners) listener();
  }

  #replace(next: Frame<Member>): void {
    this.#set(this.#frames.map((frame) => (frame.name === next.name ? next : frame)));
  }

  #receive(name: string, message: FrameMessage<Member>): void {
    const frame = this.#frames.find((each) => each.name === name);
    if (frame === undefined || !('src' in frame)) return;
    if (message.kind === 'failed') {
      this.#replace({ name, state: 'failed', problem: message.problem });
      return;
    }
    const { handle } = message;
    const { group, invite } = handle;
    const saved = this.#saved ?? { group, invite, signaling: this.#init.signaling, members: {} };
    this.#saved = { ...saved, members: { ...saved.members, [name]: handle.id } };
    const opened = { name, state: 'open', src: frame.src, handle } as const;
    const next = (each: Frame<Member>): Frame<Member> => (each.state === 'waiting' ? this.#opening(each.name) : each);
    this.#set(this.#frames.map((each) => (each === frame ? opened : next(each))));
    this.#checkStores(this.#saved);
  }

  /** Starts over if most of the resumed members have lost their stores, since the others would wait for ever. */
  #checkStores(saved: SavedCluster): void {
    const resumed = this.#resumed;
    if (resumed !== null && this.#frames.some(({ state }) => state === 'opening')) return;
    this.#resumed = null;
    const found = this.#frames.filter((frame) => frame.state === 'open' && resumed?.includes(frame.handle.id) === true);
    if (resumed === null || 2 * found.length > resumed.length) this.#init.slot.save(saved);
    else void this.startOver();
  }

  /** Deletes the cluster, and creates a new one. */
  async startOver(): Promise<void> {
    await Promise.allSettled(this.#frames.flatMap((frame) => (frame.state === 'open' ? frame.handle.discard() : [])));
    this.#start(null);
  }

  /** Removing a frame unloads its page, as closing a tab does. */
  close(name: string): void {
    this.#replace({ name, state: 'closed' });
  }

  reopen(name: string): void {
    this.#replace(this.#opening(name));
  }

  add(): void {
    const name = names[this.#frames.length];
    if (name !== undefined) this.#set([...this.#frames, this.#opening(name)]);
  }

  /** Reloads the frames with BroadcastChannel links, for a browser whose WebRTC cannot reach its own computer. */
  avoidWebRtc(): void {
    if (!this.usesWebRtc) return;
    this.#lacksWebRtc = true;
    this.#set(this.#frames.map((frame) => ('src' in frame ? this.#opening(frame.name) : frame)));
  }
}
