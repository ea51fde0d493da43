/**
 * Remembers that a state which the user may have seen has been replaced (C32): by the group's after a divergence, or by
 * a replay that differs. The group's record has the last replacement of each kind, and names those that the user has
 * dismissed. These are separate fields, so a dismissal cannot overwrite a replacement that another tab stores.
 *
 * Several tabs can find one difference, and so can several page loads. Its key makes them count as one replacement.
 */
import { warnOnce } from '../group/ignored-options.ts';
import { SerialQueue } from '../queue.ts';
import type { GroupChange, GroupRecord, Replacement } from '../storage/database.ts';
import type { AnyReplica, GroupFeature, OpeningGroup } from './feature.ts';
import { hasOtherUser } from './other-user.ts';
import type { ReplicaSwitch } from './replica-switch.ts';
import { divergenceCauses } from '../member/receipts/receipts.ts';
import { indexOfOwnResult } from '../member/snapshots/divergent-state.ts';

interface ReplacementContext extends Pick<OpeningGroup, 'machine' | 'platform' | 'record'> {
  readonly replicas: ReplicaSwitch;
  readonly features: readonly GroupFeature[];
}

const kinds = ['lastDivergence', 'lastReplayDifference'] as const;

type ReplacementKind = (typeof kinds)[number];

type Fields = Pick<GroupChange, ReplacementKind | 'divergentState'>;

type FeatureCall = (feature: GroupFeature) => Promise<void> | undefined;

const idOf = ({ key, at }: Replacement): string => `${key}@${at}`;

export class Replacements implements GroupFeature {
  /** Counts this tab's writes, after each of which the other tabs should read again. */
  writes = 0;
  readonly #context: ReplacementContext;
  readonly #queue = new SerialQueue();
  readonly #listeners = new Set<() => void>();
  readonly #copyListeners = new Set<() => void>();
  readonly #warned = new Set<string>();
  readonly #dismissed: Set<string>;
  /** When each replica was created, until its replay has differed. */
  readonly #createdAt = new WeakMap<AnyReplica, number>();
  #stored: Fields;
  /** What this tab has yet to write. */
  #unsaved: Fields = {};
  /** Development mode replays with edited code all the time, so a difference concerns only this page. */
  #editedReplay: Replacement | undefined;
  /** The replica whose state the application read before the last switch. */
  #shown: AnyReplica | undefined;

  constructor(context: ReplacementContext) {
    this.#context = context;
    this.#stored = context.record;
    this.#dismissed = new Set(context.record.dismissedReplacements);
  }

  get #now(): number {
    return Math.floor(this.#context.platform.clock.wallTime());
  }

  /** The last replacement of each kind that has had one, dismissed or not. */
  get latest(): Replacement[] {
    return kinds.map((kind) => this.#latest(kind)).filter((replacement) => replacement !== undefined);
  }

  #latest(kind: ReplacementKind): Replacement | undefined {
    const edited = kind === 'lastReplayDifference' ? this.#editedReplay : undefined;
    return edited ?? this.#unsaved[kind] ?? this.#stored[kind];
  }

  /** Returns whether a state has been replaced in this way, and the user has yet to dismiss the notice. */
  isUndismissed(kind: ReplacementKind): boolean {
    const replacement = this.#latest(kind);
    return replacement !== undefined && !this.#dismissed.has(idOf(replacement));
  }

  get hasUndismissed(): boolean {
    return kinds.some((kind) => this.isUndismissed(kind));
  }

  /** Calls a listener after each read or write of the record, and when this tab finds a replacement. */
  subscribe(listener: () => void): void {
    this.#listeners.add(listener);
  }

  /** Calls a listener when this tab may have stored a copy of a state. */
  onCopied(listener: () => void): void {
    this.#copyListeners.add(listener);
  }

  /**
   * Reads what other tabs have stored, and repeats a write that has failed.
   * @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT, CLOSED
   */
  refresh(): Promise<void> {
    return this.#queue.run(async () => {
      const stored = await this.#read();
      // A full disk must not count as a failed read.
      await this.#write(stored).catch(() => undefined);
    });
  }

  /**
   * Dismisses the replacements that this tab knows, and no later one.
   * @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT, QUOTA_EXCEEDED, CLOSED; only this tab has then dismissed them
   */
  dismiss(): Promise<void> {
    for (const replacement of this.latest) this.#dismissed.add(idOf(replacement));
    this.#notify();
    return this.#queue.run(async () => this.#write(await this.#read()));
  }

  onReplicaCreated(replica: AnyReplica): void {
    const { machine, snapshots } = replica.member.components;
    const { isSecondary, record } = replica;
    this.#shown ??= replica;
    if (!machine.hasState) return;
    this.#createdAt.set(replica, this.#now);
    // The state of an in-memory replica ends with it, so no later instance needs to know that it differs.
    const noteStore = (divergentState: string | undefined): void => {
      if (!isSecondary) void this.#save({ divergentState });
    };
    const givenUp = (key: string, proceed: () => void): void => {
      const wasNeverShown = isSecondary && replica !== this.#shown;
      if (wasNeverShown) this.#context.platform.clock.defer(proceed);
      else void this.#giveUp(replica, key).then(proceed);
    };
    const skipped = (proceed: () => void): void =>
      void this.#copy((feature) => feature.onResultsSkipped?.(replica)).then(proceed);
    const listener = { found: noteStore, kept: () => noteStore(undefined), givenUp, skipped };
    snapshots.divergentState.listen(listener, isSecondary ? undefined : record.divergentState);
  }

  start(): void {
    this.onMemberChanged();
  }

  onMemberChanged(): void {
    const { replicas, machine } = this.#context;
    const key = replicas.networked.member.components.replayCheck?.differenceKey;
    if (key === undefined) return;
    const at = this.#createdAt.get(replicas.networked);
    if (at === undefined) return;
    this.#createdAt.delete(replicas.networked);
    if (machine.onEdit !== undefined) this.#editedReplay = { key, at };
    else if (this.#stored.lastReplayDifference?.key !== key) void this.#save({ lastReplayDifference: { key, at } });
    this.#notify();
  }

  /** Records that a refused replay replaces the stored state (C36). The user has chosen that, and needs no notice. */
  replayAccepted(replica: AnyReplica, key: string): Promise<void> {
    const lastReplayDifference = { key, at: this.#createdAt.get(replica) ?? this.#now };
    this.#dismissed.add(idOf(lastReplayDifference));
    this.#copied();
    return this.#save({ lastReplayDifference });
  }

  /** Records that the group has overruled the state of a store which a recovery has replaced. */
  overruled(key: string): Promise<void> {
    return this.#save({ lastDivergence: { key, at: this.#now } });
  }

  onSwitch(): void {
    this.onMemberChanged();
    const before = this.#shown;
    const { visible } = this.#context.replicas;
    if (before === visible) return;
    this.#shown = visible;
    const key = before?.member.components.snapshots.divergentState.key ?? null;
    if (before?.isSecondary !== true || key === null) return;
    // If the stored state differs too, it is probably the same one, and may yet become the group's.
    if (visible.isSecondary || visible.record.divergentState === undefined) void this.#giveUp(before, key);
  }

  /** Resolves when the record and the features have stored what they can. */
  async #giveUp(replica: AnyReplica, key: string): Promise<void> {
    const { machine } = this.#context;
    const problem = `this tab's state of the machine ${machine.name} differed from the group's, which replaces it`;
    warnOnce(this.#warned, `${problem}, so earlier results may have changed: ${divergenceCauses}`);
    const protections = this.#tell((feature) => feature.onStateGivenUp?.(replica));
    const index = indexOfOwnResult(key);
    // The copy comes first, so that every tab which learns of the replacement finds it.
    if (index !== null && (await this.#mustCopy(replica, key)))
      await this.#copy((feature) => feature.onResultsLost?.(replica, index));
    const isKnown = this.#latest('lastDivergence')?.key === key;
    const saved = this.#save({
      ...(!isKnown && { lastDivergence: { key, at: this.#now } }),
      ...(!replica.isSecondary && { divergentState: undefined }),
    });
    this.#notify();
    await Promise.all([saved, protections]);
  }

  /** The primary tab copies a state that it has too. It may lack one that another tab has shown, if it has stopped. */
  async #mustCopy({ isSecondary, member }: AnyReplica, key: string): Promise<boolean> {
    if (!isSecondary) return true;
    if (member.components.receipts.check.lastOwn === 0) return false;
    const stored = await this.#read().catch(() => null);
    return stored !== null && stored.divergentState !== key && stored.lastDivergence?.key !== key;
  }

  async #copy(call: FeatureCall): Promise<void> {
    await this.#tell(call);
    this.#copied();
  }

  #copied(): void {
    for (const listener of this.#copyListeners) listener();
  }

  /** Calls a hook of every feature, and waits for all of them. Never rejects. */
  async #tell(call: FeatureCall): Promise<void> {
    await Promise.allSettled(this.#context.features.map(async (feature) => call(feature)));
  }

  /** Never rejects, because a failed write must not keep the member from continuing. `refresh` repeats it. */
  #save(fields: Fields): Promise<void> {
    this.#unsaved = { ...this.#unsaved, ...fields };
    return this.refresh().catch(() => undefined);
  }

  /** Resolves with null if the record is no longer that of this tab's user. */
  async #read(): Promise<GroupRecord | null> {
    const { platform, record } = this.#context;
    const stored = await platform.database.group(record.group);
    if (stored === null || hasOtherUser(stored, record)) return null;
    this.#stored = stored;
    for (const id of stored.dismissedReplacements ?? []) this.#dismissed.add(id);
    for (const kind of kinds) {
      const { [kind]: own, ...others } = this.#unsaved;
      if (own !== undefined && own.key === stored[kind]?.key) this.#unsaved = others;
    }
    this.#notify();
    return stored;
  }

  async #write(stored: GroupRecord | null): Promise<void> {
    const { platform, record, replicas } = this.#context;
    // A sign-out deletes the group once it has stopped.
    if (stored === null || replicas.isStopped()) return;
    const fields = this.#unsaved;
    const dismissedReplacements = this.latest.map(idOf).filter((id) => this.#dismissed.has(id));
    const hasDismissal = dismissedReplacements.some((id) => stored.dismissedReplacements?.includes(id) !== true);
    if (!hasDismissal && Object.keys(fields).length === 0) return;
    await platform.database.updateGroup(record.group, { ...fields, ...(hasDismissal && { dismissedReplacements }) });
    this.#stored = { ...stored, ...fields };
    // Otherwise `#save` has queued another write, which repeats this one.
    if (this.#unsaved === fields) this.#unsaved = {};
    this.writes++;
    this.#notify();
  }

  #notify(): void {
    for (const listener of this.#listeners) listener();
  }
}
