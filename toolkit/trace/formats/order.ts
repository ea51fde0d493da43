/** Merges the events of several machines into one timeline that respects causality, regardless of their clocks. */
import type { TracedEvent } from './traced-event.ts';

/** The spacing of events in a trace without timestamps, in milliseconds. */
const untimedApartMs = 100;
/** A message delay above this many milliseconds is attributed to the receiver's clock being ahead. */
const impossibleDelayMs = 60_000;
/**
 * A backward jump of more than this many milliseconds starts a new `Clock`: the system time was set, or the process
 * restarted.
 */
const mostJitterMs = 100;
/** The minimum spacing of events in milliseconds, so that simultaneous events are shown in sequence. */
const leastApartMs = 5;

export interface OrderedEvent<Event> {
  readonly event: Event;
  /** Milliseconds since the first event. */
  readonly at: number;
}

/** Orders events causally and assigns each a display time. Events of one process keep their given order. */
export function inOrder<Event extends TracedEvent>(events: readonly Event[]): OrderedEvent<Event>[] {
  const hasTimes = events.every(({ time }) => time !== null);
  const apart = hasTimes ? leastApartMs : untimedApartMs;
  const places = new Map<TracedEvent, number>(events.map((event, i) => [event, i]));
  const isOrdered = events.every(({ causes }, i) => causes.every((cause) => (places.get(cause) ?? 0) < i));
  const timeOf = hasTimes ? commonTime(events) : null;
  /** Returns an event's time before causal constraints apply. Untimed events from concatenated files are concurrent. */
  const ownTime = (event: Event, place: number): number => timeOf?.(event) ?? (isOrdered ? place * apart : 0);

  const lanes = new Map<string, { next: number; last: number; readonly events: Event[] }>();
  for (const event of events) {
    const lane = lanes.get(event.process) ?? { next: 0, last: Number.NEGATIVE_INFINITY, events: [] };
    lanes.set(event.process, lane);
    lane.events.push(event);
  }
  const done = new Map<TracedEvent, number>();
  const ordered: OrderedEvent<Event>[] = [];
  let start = 0;
  while (ordered.length < events.length) {
    let first: {
      readonly event: Event;
      readonly at: number;
      readonly place: number;
      readonly isReady: boolean;
    } | null = null;
    for (const { next, last, events: own } of lanes.values()) {
      const event = own[next];
      if (event === undefined) continue;
      const place = places.get(event) ?? 0;
      const earliest = event.causes.map((cause) => (done.get(cause) ?? 0) + apart);
      const at = Math.max(ownTime(event, place), last + apart, ...earliest);
      // Prefer an event whose causes are done. If there is none, the trace has a causal cycle, and one event goes first
      // anyway.
      const isReady = event.causes.every((cause) => done.has(cause));
      const isFirst =
        first === null ||
        (isReady === first.isReady ? at < first.at || (at === first.at && place < first.place) : isReady);
      if (isFirst) first = { event, at, place, isReady };
    }
    const lane = first === null ? undefined : lanes.get(first.event.process);
    if (first === null || lane === undefined) break;
    const { event, at } = first;
    lane.next++;
    lane.last = at;
    done.set(event, at);
    if (ordered.length === 0) start = at;
    const before = ordered.at(-1)?.at ?? -apart;
    ordered.push({ event, at: Math.max(at - start, before + apart) });
  }
  return ordered;
}

/** A machine's clock, for a period in which it does not jump backward. */
interface Clock {
  /** The correction to add to this clock's timestamps, in milliseconds. */
  behind: number;
  /** The smallest apparent delay of any received message, in milliseconds. */
  delay: number;
  newest: number;
}

/**
 * Returns a function that gives skew-corrected event times: no message arrives before it was sent, or impossibly late.
 */
function commonTime(events: readonly TracedEvent[]): (event: TracedEvent) => number {
  const present = new Map<string, Clock>();
  const clocks = new Map<TracedEvent, Clock>();
  for (const event of events) {
    const time = event.time ?? 0;
    const known = present.get(event.process);
    const goesOn = known !== undefined && time > known.newest - mostJitterMs;
    const clock = goesOn ? known : { behind: 0, delay: Number.POSITIVE_INFINITY, newest: time };
    clock.newest = time;
    for (const cause of event.causes) clock.delay = Math.min(clock.delay, time - (cause.time ?? 0));
    present.set(event.process, clock);
    clocks.set(event, clock);
  }
  for (const clock of new Set(clocks.values())) {
    if (clock.delay > impossibleDelayMs && Number.isFinite(clock.delay)) clock.behind = -clock.delay;
  }
  const timeOf = (event: TracedEvent): number => (event.time ?? 0) + (clocks.get(event)?.behind ?? 0);
  // Each round propagates corrections one hop. The number of rounds is bounded, because drifting clocks may never
  // settle.
  for (let round = 0, hasChanged = true; hasChanged && round < present.size; round++) {
    hasChanged = false;
    for (const [event, clock] of clocks) {
      const late = Math.max(0, ...event.causes.map((cause) => timeOf(cause) - timeOf(event)));
      clock.behind += late;
      hasChanged ||= late > 0;
    }
  }
  return timeOf;
}
