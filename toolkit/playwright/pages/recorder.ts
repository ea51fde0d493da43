/**
 * Records a document's trace events and applied commands for the test hook. It sends them to the fixture about once a
 * second, because a page that is killed, hangs or navigates cannot be asked for them afterwards. A won election is sent
 * at once: tests often wait for a leader, and then break it.
 */
import type { TraceEvent } from '../../../src/core/trace.ts';
import type { Index } from '../../../src/core/types.ts';
import type { Group } from '../../../src/group/group.ts';
import { eventRecord, formatRecord } from '../../trace/records.ts';
import { preview } from './preview.ts';
import type { CommandRange, TracedCommand, TracePart } from './protocol.ts';

type AnyGroup = Group<unknown, unknown, unknown>;

/** The maximum number of retained trace events. An idle member emits about 40 per second. */
const maxTraceEvents = 20_000;
/** These limit a part to a few milliseconds of work, because blocking a leader's page would stall the whole group. */
const eventsAtOnce = 1000;
const commandsAtOnce = 200;
const commandsMs = 10;
const sendingIntervalMs = 1000;
/** If commands are applied faster than they are sent, the older ones are skipped. */
const maxCommandBacklog = 2000;

export class Recorder {
  readonly #now: () => number;
  readonly #send: (part: TracePart) => void;
  readonly #document = crypto.getRandomValues(new Uint32Array(2)).join('-');
  readonly #events: { readonly at: number; readonly event: TraceEvent }[] = [];
  /** The number of oldest events that have been evicted. */
  #forgotten = 0;
  #sentEvents = 0;
  #sentAt = 0;
  /** The first log index of each group that is not yet recorded. */
  readonly #nextIndexes = new Map<AnyGroup, Index>();

  /** @param now returns the real time in milliseconds since the Unix epoch */
  constructor(now: () => number, send: (part: TracePart) => void) {
    this.#now = now;
    this.#send = send;
  }

  watch(group: AnyGroup): void {
    this.#nextIndexes.set(group, 1);
    group.on('stopped', () => this.#nextIndexes.delete(group));
  }

  add(event: TraceEvent): void {
    const at = this.#now();
    this.#events.push({ at, event });
    if (this.#events.length > maxTraceEvents) this.#forgotten += this.#events.splice(0, maxTraceEvents / 2).length;
    if (at - this.#sentAt < sendingIntervalMs && event.name !== 'BecomeLeader') return;
    this.#sentAt = at;
    // The member is in the middle of a step.
    queueMicrotask(() => this.send());
  }

  send(): void {
    const part = this.partFrom({ [this.#document]: this.#sentEvents });
    if (part.next === this.#sentEvents) return;
    this.#sentEvents = part.next;
    this.#send(part);
  }

  /** @param received the number of events that the fixture has of each document */
  partFrom(received: Readonly<Record<string, number>>): TracePart {
    const first = Math.max(received[this.#document] ?? 0, this.#forgotten);
    const events = this.#events.slice(first - this.#forgotten, first - this.#forgotten + eventsAtOnce);
    const lines = events.map(({ at, event }, i) => formatRecord(eventRecord(event, at), first + i + 1));
    const ranges = [...this.#nextIndexes].flatMap(([group, next]) => this.#takeCommands(group, next) ?? []);
    return {
      document: this.#document,
      first,
      next: first + events.length,
      total: this.#forgotten + this.#events.length,
      lines: lines.join('\n'),
      commands: JSON.stringify(ranges),
    };
  }

  #takeCommands(group: AnyGroup, next: Index): CommandRange | null {
    let applied = next - 1;
    try {
      const { member } = group.control.replica();
      applied = member.components.applier.stateIndex;
      if (applied < next) return null;
      const from = Math.max(next, applied - maxCommandBacklog);
      const at = this.#now();
      const commands: TracedCommand[] = [];
      let through = applied;
      for (let found = member.committed(from); found !== null; found = member.committed(found.index + 1)) {
        const { index, proposer, command } = found;
        const outcome = found.kind === 'applied' ? `applied: ${preview(found.result)}` : `rejected: ${found.reason}`;
        commands.push({ at, index, proposer, command: preview(command), outcome });
        if (commands.length < commandsAtOnce && this.#now() - at < commandsMs) continue;
        through = index;
        break;
      }
      this.#nextIndexes.set(group, through + 1);
      return { group: group.id, from, through, commands };
    } catch {
      // The commands are compacted, or the page's release does not reveal them. The report names the missing range.
      this.#nextIndexes.set(group, applied + 1);
      return null;
    }
  }
}
