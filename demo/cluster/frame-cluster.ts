/**
 * A real cluster whose members run in the frames of this page. The first frame creates the group, and the others join
 * with its invite. `MemberWindows` renders the frames.
 *
 * A frame is `waiting` for that invite, `opening` its group, `open`, `closed` by the user, or `failed`.
 */
import type { NodeId } from 'flotilla';
import { hasWebRtc } from '../shared/start-problem.ts';
import { newStores, storesOfSlot } from './cluster-stores.ts';
import type { ProbedLinks } from './link-probe.ts';
import { firstNames, memberNames } from './member-names.ts';
import type { ClusterSlot, Reset, SavedCluster } from './saved-cluster.ts';

/** What an open frame gives its page. */
export interface FrameHandle<Member> {
  readonly group: string;
  readonly id: NodeId;
  readonly invite: string;
  /** Whatever else the page needs of this kind of frame. */
  readonly member: Member;
  /** Closes the group, and deletes it from a store that other groups share. */
  discard(): Promise<void>;
  /** Continues the group from this member's log, without the absent voters. The frame then reloads. */
  recover(): Promise<void>;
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

export interface FrameClusterInit extends ProbedLinks {
  /** The address of the members' page. */
  readonly page: string;
  readonly slot: ClusterSlot;
  /** A Web Lock that this page holds until it closes. Default: that of the slot. */
  readonly lock?: string;
  /** Whether other tabs run the saved cluster already. This one then has no frames until `hold` names some. */
  readonly isRunning?: boolean;
}

/** How long a reset waits for the frames to delete their group. */
const discardMs = 3000;

/** The part of a member id that identifies its store. It outlasts a recovery. */
const hostOf = (id: string): string | undefined => id.split('.')[0];

export class FrameCluster<Member> {
  readonly #init: FrameClusterInit;
  readonly #listeners = new Set<() => void>();
  #frames: readonly Frame<Member>[] = [];
  /** The members that are left to other tabs. */
  #elsewhere: readonly string[] = [];
  #saved: SavedCluster | null = null;
  /** The prefix of the members' database names; null in a cluster that 0.6.0 saved. */
  #stores: string | null = null;
  /** The frames that have opened as another member than before, because their store was gone. */
  readonly #emptied = new Set<string>();
  #reset: Reset | null;
  #isResetting = false;
  #haveFramesSeenLock = false;
  #lacksWebRtc: boolean;
  #hasVisitorActed = false;
  /**
   * Makes each address new, so that a frame loads again although only its fragment differs. It also differs between
   * reloads, because `openFromUrl` would reopen the group of an earlier address instead of creating one.
   */
  #loads = Date.now();

  constructor(init: FrameClusterInit) {
    this.#init = init;
    this.#lacksWebRtc = init.lateWebRtc !== null || !hasWebRtc();
    this.#watchInput(window);
    document.addEventListener('flotilla-frame', (event) => {
      const { dataset, contentWindow } = event.target as HTMLIFrameElement;
      const { name = '' } = dataset;
      if (contentWindow !== null) {
        this.#watchInput(contentWindow);
        void this.#reloadIfCleared(contentWindow);
      }
      this.#receive(name, (event as CustomEvent<FrameMessage<Member>>).detail);
    });
    this.#reset = init.slot.reset;
    this.#start(init.slot.saved, init.isRunning === true ? memberNames : []);
    void this.#adoptLateWebRtc();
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

  /** Why this cluster has replaced an earlier one; null if there is nothing to tell. */
  get reset(): Reset | null {
    return this.#reset;
  }

  get isOneOfSeveral(): boolean {
    return this.#init.slot.isOneOfSeveral;
  }

  /** A group keeps its signaling address, so other devices cannot join one that has another than the site. */
  get hasOtherSignaling(): boolean {
    const { signaling } = this.#init;
    return signaling !== null && this.#saved !== null && this.#saved.signaling !== signaling;
  }

  get #signaling(): string | null {
    return this.hasOtherSignaling ? null : this.#init.signaling;
  }

  /** Whether WebRTC is blocked or has failed to connect, so that other devices cannot join. */
  get lacksWebRtc(): boolean {
    return this.#lacksWebRtc;
  }

  get usesWebRtc(): boolean {
    return this.#signaling !== null && !this.#lacksWebRtc;
  }

  get canAdd(): boolean {
    return this.#saved !== null && this.#freeName !== undefined;
  }

  get #freeName(): string | undefined {
    const taken = [...this.#elsewhere, ...this.#frames.map(({ name }) => name)];
    return memberNames.find((name) => !taken.includes(name));
  }

  #start(saved: SavedCluster | null, elsewhere: readonly string[] = []): void {
    this.#elsewhere = elsewhere;
    this.#saved = saved;
    this.#stores = saved === null ? newStores(this.#init.slot.key) : (saved.stores ?? null);
    this.#emptied.clear();
    void this.#deleteEarlierStores();
    const all = memberNames.filter((name) => firstNames.includes(name) || saved?.members[name] !== undefined);
    const here = all.filter((name) => !elsewhere.includes(name));
    this.#set(here.map((name, i) => (saved !== null || i === 0 ? this.#opening(name) : { name, state: 'waiting' })));
  }

  async #deleteEarlierStores(): Promise<void> {
    for (const database of await storesOfSlot(this.#init.slot.key)) {
      if (!database.startsWith(`${this.#stores} `)) indexedDB.deleteDatabase(database);
    }
  }

  #opening(name: string): Frame<Member> {
    const { page } = this.#init;
    const signaling = this.#signaling;
    const query = new URLSearchParams({ name, load: String(++this.#loads), ...(signaling !== null && { signaling }) });
    if (this.usesWebRtc) query.set('links', 'webrtc');
    if (this.#stores !== null) query.set('store', `${this.#stores} ${name}`);
    return { name, state: 'opening', src: `${page}?${query}${this.#saved?.invite ?? ''}` };
  }

  #set(frames: readonly Frame<Member>[]): void {
    this.#frames = frames;
    for (const listener of this.#listeners) listener();
  }

  #replace(next: Frame<Member>): void {
    this.#set(this.#frames.map((frame) => (frame.name === next.name ? next : frame)));
  }

  /**
   * When site data is cleared under an open page, Chromium keeps the page's Web Locks apart from those of new frames.
   * The page would then take each new member for stopped. The reloaded page explains what was lost.
   */
  async #reloadIfCleared(frame: Window): Promise<void> {
    const locks = await frame.navigator.locks.query().catch(() => null);
    const { slot, lock = slot.key } = this.#init;
    if (locks?.held?.some(({ name }) => name === lock) === true) this.#haveFramesSeenLock = true;
    else if (locks !== null && this.#haveFramesSeenLock) location.reload();
  }

  #receive(name: string, message: FrameMessage<Member>): void {
    const frame = this.#frames.find((each) => each.name === name);
    if (frame === undefined || !('src' in frame) || this.#isResetting) return;
    if (message.kind === 'failed') {
      this.#replace({ name, state: 'failed', problem: message.problem });
      return;
    }
    const { handle } = message;
    const { group, invite } = handle;
    const stores = this.#stores === null ? {} : { stores: this.#stores };
    const saved: SavedCluster = this.#saved ?? { group, invite, signaling: this.#signaling, members: {}, ...stores };
    // Other tabs save the members that they run.
    const stored = this.#init.slot.read();
    const others = Object.entries(stored?.group === group ? stored.members : {}).filter(
      ([each]) => !this.#emptied.has(each),
    );
    const members = { ...saved.members, ...Object.fromEntries(others) };
    if (hostOf(members[name] ?? handle.id) !== hostOf(handle.id)) this.#emptied.add(name);
    this.#saved = { ...saved, members: { ...members, [name]: handle.id } };
    const opened = { name, state: 'open', src: frame.src, handle } as const;
    const next = (each: Frame<Member>): Frame<Member> => (each.state === 'waiting' ? this.#opening(each.name) : each);
    this.#set(this.#frames.map((each) => (each === frame ? opened : next(each))));
    this.#checkStores(this.#saved);
  }

  /**
   * Starts over if most members have lost their stores, since the others would wait forever. A frame that fails to
   * open is no evidence of that.
   */
  #checkStores(saved: SavedCluster): void {
    const isOpening = this.#frames.some(({ state }) => state === 'opening');
    if (2 * this.#emptied.size >= Object.keys(saved.members).length) void this.#replaceCluster('stores-lost');
    // Until the other frames have opened, a reload has to find the earlier ids, or it would miss their loss.
    else if (this.#emptied.size === 0 || !isOpening) this.#init.slot.save(saved);
  }

  /** Deletes the cluster, and creates a new one. */
  startOver(): Promise<void> {
    return this.#replaceCluster('asked');
  }

  async #replaceCluster(cause: Reset['cause']): Promise<void> {
    if (this.#isResetting) return;
    this.#isResetting = true;
    const reset = { cause, group: this.#saved?.group ?? this.#reset?.group ?? null };
    this.#init.slot.clear(reset);
    const discards = this.#frames.flatMap((frame) => (frame.state === 'open' ? frame.handle.discard() : []));
    // A frame that is closed meanwhile never answers.
    await Promise.race([Promise.allSettled(discards), new Promise((resolve) => setTimeout(resolve, discardMs))]);
    this.#isResetting = false;
    this.#reset = reset;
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
    const name = this.#freeName;
    if (name !== undefined) this.#set([...this.#frames, this.#opening(name)]);
  }

  /** Starts the members `here`, and stops those that run `elsewhere`, in other tabs. */
  hold(here: readonly string[], elsewhere: readonly string[]): void {
    if (this.#isResetting) return;
    const frames = memberNames.flatMap((name) => {
      if (elsewhere.includes(name)) return [];
      return this.#frames.find((frame) => frame.name === name) ?? (here.includes(name) ? this.#opening(name) : []);
    });
    const isSame = frames.length === this.#frames.length && frames.every((frame) => this.#frames.includes(frame));
    if (isSame && elsewhere.join() === this.#elsewhere.join()) return;
    this.#elsewhere = elsewhere;
    this.#set(frames);
  }

  /** Reloads the frames with BroadcastChannel links, for members that WebRTC does not connect. */
  avoidWebRtc(): void {
    if (!this.usesWebRtc) return;
    this.#lacksWebRtc = true;
    this.#reloadFrames();
  }

  /** Returns to WebRTC if it was only slow. Members that the visitor already uses keep their links. */
  async #adoptLateWebRtc(): Promise<void> {
    if ((await this.#init.lateWebRtc) !== true) return;
    // Reloading the frame that is creating the group would create a second one.
    while (this.#saved === null) await this.#nextChange();
    this.#lacksWebRtc = false;
    if (this.usesWebRtc && !this.#hasVisitorActed) this.#reloadFrames();
    else this.#set([...this.#frames]);
  }

  #nextChange(): Promise<void> {
    return new Promise((resolve) => {
      const unsubscribe = this.subscribe(() => {
        unsubscribe();
        resolve();
      });
    });
  }

  #watchInput(view: Window): void {
    for (const type of ['click', 'keydown']) view.addEventListener(type, () => (this.#hasVisitorActed = true), true);
  }

  #reloadFrames(): void {
    this.#set(this.#frames.map((frame) => ('src' in frame ? this.#opening(frame.name) : frame)));
  }
}
