/**
 * Makes a command wait until the commands that the browser's other tabs have made before it are committed (D22). Each
 * outbox has its own session, so the log alone does not order them.
 *
 * The outboxes are the only source: a command is pending while one has it and its session has not passed it. They are
 * read whenever this tab learns of commands to show, and again while a command waits. So a stale reading can delay a
 * command, but never lets it overtake one that this tab has shown. Waits follow the stored times, and so have no cycle.
 */
import type { Cause } from '../../group/cause.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import type { GroupFeature } from '../../host/feature.ts';
import type { SharedStores } from '../../host/platform.ts';
import { needsOtherCode } from '../../host/tab-outbox.ts';
import { isCommand, type SessionId } from '../../machine/log/log-command.ts';
import type { Proposals } from '../../member/commands/proposals.ts';
import { SerialQueue } from '../../queue.ts';
import { outboxStore } from '../../storage/cross-tab-database.ts';
import { type OutboxContent, sequencesIn } from '../../storage/storage.ts';

/** The pause between two readings while a command waits. It doubles until that wait ends, or its cause changes. */
const pauseMs = { first: 20, last: 1000 };

/** A wait for one command has a cause in the status after this time. */
const patienceMs = 3000;

interface StoredCommand {
  /** Never less than that of the commands before it in its outbox, which are sent first. */
  readonly time: number;
  /** Infinity if it has none. */
  readonly sequence: number;
}

interface Reading {
  readonly session: SessionId | null;
  readonly commands: readonly StoredCommand[];
  /** The number of stored proposals, including the library's own. */
  readonly count: number;
  readonly needsOtherCode: boolean;
}

/** The earliest pending command of the other outboxes. */
interface Earliest {
  readonly time: number;
  readonly reading: Reading;
}

export class TabOrder implements GroupFeature {
  readonly #context: FeatureContext;
  readonly #stores: SharedStores;
  readonly #reads = new SerialQueue();
  /** The queues that this tab sends, each with the number of its outbox. */
  readonly #senders = new Map<Proposals<unknown>, () => number | null>();
  /** By the number of the outbox. Null until the first reading. */
  #readings: ReadonlyMap<number, Reading> | null = null;
  #overtakenThrough = Number.NEGATIVE_INFINITY;
  /** The command for which this tab waits, and since when on the monotonic clock. */
  #wait: { readonly time: number; readonly since: number; pauseMs: number } | null = null;
  #cancelRead: (() => void) | null = null;
  #reason: Extract<Cause, { kind: 'earlier-change' }>['reason'] | undefined;

  constructor(context: FeatureContext, stores: SharedStores) {
    this.#context = context;
    this.#stores = stores;
    this.add(context.proposals.proposals, () => context.proposals.outboxNumber);
  }

  /** Orders the commands of a queue. Returns a function that forgets it. */
  add(proposals: Proposals<unknown>, outbox: () => number | null): () => void {
    this.#senders.set(proposals, outbox);
    proposals.order = {
      earliest: () => {
        // An earlier page may have shown other commands to the user who made the restored ones.
        if (this.#readings === null && proposals.restored.length > 0) return Number.NEGATIVE_INFINITY;
        return this.#earliest(outbox())?.time ?? Infinity;
      },
      latest: () => this.#latest(outbox()),
      heldUp: () => this.#heldUp(),
    };
    return () => void this.#senders.delete(proposals);
  }

  #others(own: number | null): readonly Reading[] {
    return [...(this.#readings ?? [])].flatMap(([number, reading]) => (number === own ? [] : [reading]));
  }

  #firstPending({ session, commands }: Reading): StoredCommand | undefined {
    const { machine } = this.#context.replicas.networked.member.components;
    const applied = session === null ? 0 : machine.lastOf(session);
    return commands.find(({ sequence, time }) => sequence > applied && time > this.#overtakenThrough);
  }

  #latest(own: number | null): number {
    return Math.max(...this.#others(own).map(({ commands }) => commands.at(-1)?.time ?? -Infinity));
  }

  #earliest(own: number | null): Earliest | undefined {
    const firsts = this.#others(own).flatMap((reading) => {
      const time = this.#firstPending(reading)?.time;
      return time === undefined ? [] : [{ time, reading }];
    });
    return firsts.toSorted((one, other) => one.time - other.time)[0];
  }

  /**
   * Reads the outboxes. Must have resolved before this tab shows their commands, or their number.
   * @param counts the number of commands in each outbox that another tab has, if the caller has just counted them.
   *   An outbox is then read only if the last reading would not make a command wait for it.
   * @throws RaftError STORAGE_FAILED, STORAGE_CORRUPT
   */
  read(counts?: ReadonlyMap<number, number>): Promise<void> {
    return this.#reads.run(async () => {
      if (counts !== undefined && this.#covers(counts)) return;
      const { record, proposals } = this.#context;
      const { database } = this.#stores;
      const numbers = await database.outboxes(record.group);
      const isAlone = numbers.every((number) => number === proposals.outboxNumber);
      const readOne = async (number: number): Promise<[number, Reading]> => [
        number,
        this.#readingOf(await database.readOutbox(outboxStore(record.group, number))),
      ];
      const readings = isAlone ? [] : await Promise.all(numbers.map(readOne));
      if (!isAlone) this.#overtake((await database.group(record.group))?.overtakenThrough);
      this.#readings = new Map(readings);
      if (!isAlone) await this.#dropFutureOvertaking();
      this.#retry();
    });
  }

  #covers(counts: ReadonlyMap<number, number>): boolean {
    const isCovered = ([number, count]: [number, number]): boolean => {
      const reading = this.#readings?.get(number);
      return reading?.count === count && this.#firstPending(reading) !== undefined;
    };
    return this.#readings !== null && [...counts].every(isCovered);
  }

  #readingOf(content: OutboxContent): Reading {
    const { placement, commands: stored } = content;
    const { count, first } = sequencesIn(content);
    let latest = 0;
    const commands = stored.flatMap(({ time, payload }, i) => {
      latest = Math.max(latest, time);
      return isCommand(payload) ? [{ time: latest, sequence: i < count ? first + i : Infinity }] : [];
    });
    return {
      session: (placement?.session ?? null) as SessionId | null,
      commands,
      count: stored.length,
      needsOtherCode: needsOtherCode(stored, this.#context.machine),
    };
  }

  #overtake(through = Number.NEGATIVE_INFINITY): void {
    this.#overtakenThrough = Math.max(this.#overtakenThrough, through);
  }

  /**
   * Ends the effect of `sendAnyway` if the clock has been set back since, because it would also cover new commands.
   * While an outbox has a command of that time, new ones are later.
   */
  async #dropFutureOvertaking(): Promise<void> {
    const { platform, record } = this.#context;
    if (this.#overtakenThrough <= Math.max(platform.clock.wallTime(), this.#latest(null))) return;
    this.#overtakenThrough = Number.NEGATIVE_INFINITY;
    await this.#stores.database.updateGroup(record.group, { overtakenThrough: undefined });
  }

  #retry(): void {
    for (const proposals of this.#senders.keys()) if (proposals.isHeldUp) proposals.listener.changed();
  }

  /** The earliest command for which a queue of this tab waits. */
  get #awaited(): Earliest | undefined {
    const awaited = [...this.#senders].flatMap(([{ isHeldUp }, outbox]) =>
      isHeldUp ? (this.#earliest(outbox()) ?? []) : [],
    );
    return awaited.toSorted((one, other) => one.time - other.time)[0];
  }

  #heldUp(): void {
    const { platform, replicas } = this.#context;
    const { clock } = platform;
    if (this.#cancelRead !== null) return;
    const time = this.#awaited?.time ?? 0;
    if (this.#wait?.time !== time) this.#wait = { time, since: clock.now(), pauseMs: pauseMs.first };
    const wait = this.#wait;
    const readAgain = async (): Promise<void> => {
      // After a failed read, the command keeps waiting, and asks again.
      await this.read().catch(() => undefined);
      this.#cancelRead = null;
      if (replicas.isStopped()) return;
      wait.pauseMs = Math.min(2 * wait.pauseMs, pauseMs.last);
      this.#review();
      this.#retry();
    };
    this.#cancelRead = clock.after(wait.pauseMs, () => void readAgain());
  }

  #review(): void {
    const { platform, group } = this.#context;
    const awaited = this.#awaited;
    const wait = this.#wait;
    const isLong = wait !== null && awaited?.time === wait.time && platform.clock.now() - wait.since >= patienceMs;
    const reason = !isLong ? undefined : awaited.reading.needsOtherCode ? 'other-version' : 'other-tab';
    if (reason === this.#reason) return;
    this.#reason = reason;
    group.control.changed();
  }

  onGroupChanged(): void {
    if (this.#reason !== undefined) this.#review();
  }

  status(): { readonly earlierChange?: Extract<Cause, { kind: 'earlier-change' }> } {
    return this.#reason === undefined ? {} : { earlierChange: { kind: 'earlier-change', reason: this.#reason } };
  }

  /** See `Group.sendAnyway`. */
  async sendAnyway(): Promise<void> {
    const { record, replicas } = this.#context;
    replicas.checkOpen();
    const overtakenThrough = this.#awaited?.reading.commands.at(-1)?.time;
    if (overtakenThrough === undefined) return;
    this.#overtake(overtakenThrough);
    this.#review();
    this.#retry();
    await this.#stores.database.updateGroup(record.group, { overtakenThrough });
  }

  close(): void {
    this.#cancelRead?.();
  }
}
