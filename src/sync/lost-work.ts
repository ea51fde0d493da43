/**
 * Offers the changes that a recovery has dropped, and sends none unasked. They stay in their copy, which is deleted
 * only if the user discards it, if the ticked changes of a whole offer are on disk, or if the group has all its
 * commands.
 *
 * An open copy cannot be deleted, so the tabs of a browser read, add and delete under one lock.
 */
import { RaftError } from '../errors.ts';
import type { GroupId } from '../ids.ts';
import { SerialQueue } from '../queue.ts';
import type { Changes, Part, SyncContext } from './context.ts';
import { LostCopy, type OfferedChange } from './lost-copy.ts';
import type { SyncNotice } from './types.ts';

const lockWaitMs = 10_000;
/** The delays before the copies are listed again. A comparison that finds no loss causes no event. */
const afterComparingMs = 500;
const afterFailureMs = 5000;

export class LostWork implements Part {
  readonly #context: SyncContext;
  readonly #changes: Changes;
  readonly #queue = new SerialQueue();
  /** The copies that this tab has tried to delete by itself since it last listed them. */
  readonly #deleting = new Set<GroupId>();
  #copies: readonly LostCopy[] = [];
  #listing: 'incomplete' | 'complete' | { readonly error: unknown } = 'incomplete';
  #hasJoined = false;
  #cancelRetry: (() => void) | undefined;

  constructor(context: SyncContext, changes: Changes) {
    const { group, environment, signal } = context;
    this.#context = context;
    this.#changes = changes;
    group.on('conflict', () => {
      this.#listing = 'incomplete';
      context.changed();
      this.#load();
      environment.broadcast(group.id);
    });
    environment.listen((event) => {
      const isAnnounced = event.kind === 'broadcast' && event.group === group.id;
      if (isAnnounced || event.kind === 'focus' || event.kind === 'resume') this.#load();
    }, signal);
    signal.addEventListener('abort', () => this.#cancelRetry?.());
  }

  /** False while there may be a copy that is not counted. */
  get isLoaded(): boolean {
    return this.#listing === 'complete';
  }

  /** The number of copies that may have changes which the group lacks. */
  count(): number {
    const mayHaveChanges = (copy: LostCopy): boolean => !copy.comparison?.isWhole || this.#offerOf(copy).length > 0;
    return this.#undecided.filter(mayHaveChanges).length;
  }

  reconcile(): void {
    const { group } = this.#context;
    // Until this browser has joined again, it shows the old history, which has all of a copy's commands.
    const hasJoined = group.status().phase === 'running';
    if (hasJoined !== this.#hasJoined) {
      this.#hasJoined = hasJoined;
      this.#listing = 'incomplete';
      this.#load();
    }
    if (!hasJoined) return;
    for (const { id, phase, comparison } of this.#copies) {
      const isUnneeded = phase === 'added' ? this.#isAllOnDisk : comparison?.isRedundant;
      if (!isUnneeded || this.#deleting.has(id)) continue;
      this.#deleting.add(id);
      this.#forget(id).catch(() => this.#loadAfter(afterFailureMs));
    }
  }

  notices(): SyncNotice[] {
    // One offer at a time, because several copies can have the same changes.
    const offered = this.#undecided.find((copy) => this.#offerOf(copy).length > 0);
    const shown = offered ? [offered] : this.#undecided.filter(({ phase }) => phase === 'offered');
    const notices = shown.map((copy) => this.#noticeOf(copy));
    if (typeof this.#listing === 'object') {
      notices.push({ id: 'copies', kind: 'error', text: this.#context.texts.error(this.#listing.error), actions: [] });
    }
    return notices;
  }

  /** A stopped group lists no pending command, even if it has lost one. */
  get #isAllOnDisk(): boolean {
    const { group, host } = this.#context;
    const inMemory = host.failures.unstored + this.#changes.counts().settling;
    return inMemory === 0 && group.status().stopped === null && group.pending.every(({ isPersisted }) => isPersisted);
  }

  get #undecided(): LostCopy[] {
    if (!this.#hasJoined || !this.#changes.isLoaded) return [];
    return this.#copies.filter((copy) => copy.phase !== 'added' && !copy.comparison?.isRedundant);
  }

  #offerOf({ comparison }: LostCopy): OfferedChange[] {
    return comparison?.changes.filter(({ id }) => !this.#changes.isTaken(id)) ?? [];
  }

  #noticeOf(copy: LostCopy): SyncNotice {
    const context = this.#context;
    const { texts } = context;
    const discard = context.action(texts.discardLost, () => this.#forget(copy.id), 'danger');
    const notice = { id: `copy.${copy.id}`, kind: 'lost', actions: [discard] };
    if (copy.comparison === null) return { ...notice, text: texts.lostUnreadable };
    const { isWhole } = copy.comparison;
    const choices = this.#offerOf(copy).map(({ id, label, isDoubtful }) => ({
      id,
      label,
      ...(isDoubtful && { doubt: texts.doubtful }),
    }));
    if (choices.length === 0) return { ...notice, text: isWhole ? texts.lostNothing : texts.lostInPart };
    const add = context.action(texts.addLost, (ticked) => this.#add(copy, ticked), 'primary');
    return { ...notice, text: isWhole ? texts.lost : texts.lostInPart, choices, actions: [add, discard] };
  }

  #load(): void {
    const context = this.#context;
    if (!this.#hasJoined || context.signal.aborted) return;
    this.#cancelRetry?.();
    void this.#queue.run(async () => {
      try {
        await this.#list();
      } catch (error) {
        this.#listing = { error };
        this.#loadAfter(afterFailureMs);
      }
      context.changed();
    });
  }

  #loadAfter(delayMs: number): void {
    const { environment, signal } = this.#context;
    this.#cancelRetry?.();
    if (!signal.aborted) this.#cancelRetry = environment.clock.after(delayMs, () => this.#load());
  }

  async #list(): Promise<void> {
    const { group, host } = this.#context;
    // Ask this first, or a comparison that ends between the two reads would be in neither.
    const isComparing = await host.awaitsComparison();
    const copies: LostCopy[] = [];
    for (const listed of await group.listCopies()) {
      const known = this.#copies.find(({ id, content }) => id === listed.id && content !== null);
      copies.push(known ?? new LostCopy(this.#context, listed, await this.#locked(() => host.readCopy(listed.id))));
    }
    this.#copies = copies;
    this.#deleting.clear();
    this.#listing = isComparing ? 'incomplete' : 'complete';
    if (isComparing) this.#loadAfter(afterComparingMs);
  }

  /** Sends the ticked changes. Resolves with a sentence if the copy must stay on offer. */
  async #add(copy: LostCopy, ticked: readonly string[]): Promise<string | undefined> {
    if (copy.phase !== 'offered') return undefined;
    const chosen = this.#offerOf(copy).filter(({ id }) => ticked.includes(id));
    // Otherwise one careless click would delete everything.
    if (chosen.length === 0) return this.#context.texts.nothingTicked;
    // A ticked change may have been replaced by another since the user saw it.
    const isFinal = copy.comparison?.isWhole === true && chosen.length === ticked.length;
    let isAdded = false;
    const add = async (): Promise<void> => {
      await this.#send(copy.id, chosen);
      // Delete before the next tab has the lock: `lostChanges` may give it other commands for the same changes.
      // Otherwise, or after a failure, `reconcile` deletes the copy.
      if (isFinal && this.#isAllOnDisk) await this.#delete(copy.id).catch(() => undefined);
    };
    copy.phase = 'adding';
    try {
      await this.#queue.run(() => this.#locked(add));
      isAdded = isFinal;
      return undefined;
    } finally {
      copy.phase = isAdded ? 'added' : 'offered';
    }
  }

  /** @throws RaftError the first refusal, after the other changes have been sent */
  async #send(copy: GroupId, chosen: readonly OfferedChange[]): Promise<void> {
    const { group } = this.#context;
    // The user may have decided in another tab.
    if (!(await group.listCopies()).some(({ id }) => id === copy)) return;
    let firstRefusal: RaftError | null = null;
    for (const change of chosen) {
      if (this.#changes.isTaken(change.id)) continue;
      const refusal = this.#refusalOf(change);
      firstRefusal ??= refusal;
      if (refusal !== null) continue;
      const isStored = await this.#changes.sendOnce(change.id, change.command, change.label);
      if (!isStored) throw group.status().stopped ?? new RaftError('STORAGE_FAILED', 'the change was not stored');
    }
    if (firstRefusal !== null) throw firstRefusal;
  }

  /** Returns why the group accepts a change neither as it is, nor as the option `retry` fits it; else null. */
  #refusalOf({ command, label: text }: OfferedChange): RaftError | null {
    const context = this.#context;
    const { host, options } = context;
    const outcome = host.preview(command, 'in-force');
    if (!(outcome instanceof RaftError)) return null;
    const fitted = context.guarded(() => options.retry?.({ command, text }, context.state()));
    if (fitted === null) return null;
    return fitted === undefined || host.preview(fitted, 'in-force') instanceof RaftError ? outcome : null;
  }

  #forget(copy: GroupId): Promise<void> {
    return this.#queue.run(() => this.#locked(() => this.#delete(copy)));
  }

  async #delete(copy: GroupId): Promise<void> {
    const { group, host, environment } = this.#context;
    await host.forgetCopy(copy);
    this.#copies = this.#copies.filter(({ id }) => id !== copy);
    environment.broadcast(group.id);
    this.#context.changed();
  }

  async #locked<Value>(task: () => Promise<Value>): Promise<Value> {
    const { group, environment } = this.#context;
    const release = await environment.lock(`flotilla.copies.${group.id}`, lockWaitMs);
    if (release === null) throw new RaftError('STORAGE_IN_USE', "another tab is using this group's copies");
    return task().finally(release);
  }
}
