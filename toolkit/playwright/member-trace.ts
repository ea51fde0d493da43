/** Keeps what the pages of one member have recorded (`pages/recorder.ts`), and knows what is missing from it. */
import type { CommandRange, TracePart } from './pages/protocol.ts';

const maxEvents = 40_000;
const maxCommandRanges = 1000;

export class MemberTrace {
  /** The trace events as JSON lines, oldest first. */
  readonly lines: string[] = [];
  readonly commandRanges: CommandRange[] = [];
  /** The number of events received from each document, including skipped ones. */
  readonly received: Record<string, number> = {};
  /** Whether the page did not respond when it was last asked for its remaining events. */
  isBehind = false;
  #skipped = 0;
  #dropped = 0;
  #abruptEnds = 0;

  /** Adds a part. Parts that a page sends by itself may overlap those that it was asked for. */
  add({ document, first, next, lines, commands }: TracePart): void {
    this.commandRanges.push(...(JSON.parse(commands) as CommandRange[]));
    if (this.commandRanges.length > maxCommandRanges) this.commandRanges.splice(0, maxCommandRanges / 10);
    const received = this.received[document] ?? 0;
    if (next <= received) return;
    this.received[document] = next;
    this.#skipped += Math.max(0, first - received);
    this.lines.push(...lines.split('\n').slice(Math.max(0, received - first)));
    if (this.lines.length > maxEvents) this.#dropped += this.lines.splice(0, maxEvents / 10).length;
  }

  /** Notes that a page has ended before it could be asked for its remaining events. */
  endedAbruptly(): void {
    this.#abruptEnds++;
  }

  /** Returns a sentence for each way in which the trace of the member `name` is incomplete. */
  omissions(name: string): string[] {
    const found: string[] = [];
    if (this.lines.length === 0) found.push(`${name} has no trace events.`);
    if (this.#dropped > 0) found.push(`The oldest ${this.#dropped} trace events of ${name} were dropped.`);
    if (this.#skipped > 0) found.push(`${this.#skipped} trace events of ${name} came too fast to be kept.`);
    if (this.isBehind) found.push(`The page of ${name} did not respond in time, so its last events are missing.`);
    if (this.#abruptEnds > 0) {
      const times = this.#abruptEnds === 1 ? 'once' : `${this.#abruptEnds} times`;
      found.push(`The page of ${name} was killed or hung ${times}. About a second of events before that is missing.`);
    }
    return found;
  }
}
