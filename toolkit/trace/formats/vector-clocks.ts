/**
 * Derives the causal order of events, and the senders of messages, from vector clocks. The files of several processes
 * may be concatenated in any order.
 */
import { countWhile } from '../recording.ts';
import {
  type ReceivedMessage,
  isolated,
  type SourceLocation,
  type ReportedState,
  type TracedEvent,
} from './traced-event.ts';

/** An event with its vector clock: for each process, how many of its events happened before or at this one. */
export interface StampedEvent {
  readonly place: SourceLocation;
  readonly process: string;
  readonly text: string;
  readonly time: number | null;
  readonly said: ReportedState;
  readonly clock: ReadonlyMap<string, number>;
}

interface Stamp {
  readonly event: TracedEvent & { readonly heard: ReceivedMessage[]; readonly causes: TracedEvent[] };
  readonly clock: ReadonlyMap<string, number>;
  /** The process's own component of the clock: its number of events, including this one. */
  readonly count: number;
  /** The previous event of the same process; null after a start or restart. */
  readonly before: Stamp | null;
}

/** Links each event to its causes and received messages. In the result, each process's events are in order. */
export function linkByClocks(given: readonly StampedEvent[]): TracedEvent[] {
  const lanes = new Map<string, Stamp[]>();
  const stamps = inOwnOrder(withOwnNames(given)).map(({ clock, ...event }): Stamp => {
    const lane = lanes.get(event.process) ?? [];
    lanes.set(event.process, lane);
    const count = clock.get(event.process) ?? 0;
    const last = lane.at(-1);
    // A process whose own counter decreases has restarted.
    const isRestart = last !== undefined && count < last.count;
    const stamp: Stamp = {
      event: { ...event, isRestart, isLogGuessed: false, isVolatile: false, heard: [], causes: [] },
      clock,
      count,
      before: isRestart ? null : (last ?? null),
    };
    lane.push(stamp);
    return stamp;
  });
  // After a restart, peers' clocks refer to a process's earlier events until its counter exceeds the previous maximum.
  const firsts = new Map([...lanes].map(([process, lane]) => [process, lane.filter(isNewest())]));
  for (const stamp of stamps) link(stamp, firsts);
  return stamps.map(({ event }) => event);
}

function isNewest(): (stamp: Stamp) => boolean {
  let most = 0;
  return ({ count }) => {
    const isNew = count > most;
    most = Math.max(most, count);
    return isNew;
  };
}

/** An increase of another process's component in an event's vector clock. */
interface ClockIncrease {
  readonly process: string;
  readonly count: number;
  /** The latest event of that process that the clock covers; undefined if the trace has none. */
  readonly from: Stamp | undefined;
  /** An upper bound on the sender's vector clock; null if the trace gives none. */
  readonly known: ReadonlyMap<string, number> | null;
}

function link({ event, clock, before }: Stamp, lanes: ReadonlyMap<string, readonly Stamp[]>): void {
  const news: ClockIncrease[] = [];
  for (const [process, count] of clock) {
    if (process === event.process || count <= (before?.clock.get(process) ?? 0)) continue;
    const lane = lanes.get(process) ?? [];
    const place = countWhile(lane, (other) => other.count <= count);
    const from = lane[place - 1];
    // If the trace lacks the sending event, the sender's next event has a clock that is at least as large.
    const known = (from?.count === count ? from : lane[place])?.clock ?? null;
    news.push({ process, count, from, known });
    if (from !== undefined) event.causes.push(from.event);
  }
  for (const { from } of sendersOf(news)) {
    if (from === undefined) continue;
    const { process, text } = from.event;
    // Prefix the text, because a bare `AppendEntries` would be rendered as a Flotilla message with all its fields.
    event.heard.push({ from: from.event, message: { kind: `${isolated(process)} says: ${isolated(text)}` } });
  }
}

/**
 * Identifies the sender among the clock increases: the process whose clock covers all the other increases. If there is
 * none, several messages arrived together, and each independent sender is returned.
 */
function sendersOf(news: readonly ClockIncrease[]): readonly ClockIncrease[] {
  const knew = ({ known }: ClockIncrease, { process, count }: ClockIncrease): boolean =>
    known === null || (known.get(process) ?? 0) >= count;
  const informed = news.filter((one) => news.every((other) => other === one || knew(one, other)));
  const sender = informed.find(({ from, count }) => from?.count === count) ?? informed[0];
  return sender === undefined
    ? news.filter((one) => !news.some((other) => other !== one && knew(other, one)))
    : [sender];
}

/**
 * Sorts each process's events by its own counter. A process with a repeated counter has restarted, and is left
 * unsorted.
 */
function inOwnOrder(events: readonly StampedEvent[]): readonly StampedEvent[] {
  const ordered = [...events];
  const places = new Map<string, number[]>();
  for (const [i, { process }] of events.entries()) {
    const own = places.get(process) ?? [];
    places.set(process, own);
    own.push(i);
  }
  for (const [process, own] of places) {
    const countAt = (place: number): number => events[place]?.clock.get(process) ?? 0;
    if (new Set(own.map(countAt)).size < own.length) continue;
    for (const [i, place] of own.toSorted((one, other) => countAt(one) - countAt(other)).entries()) {
      const to = own[i];
      const event = events[place];
      if (to !== undefined && event !== undefined) ordered[to] = event;
    }
  }
  return ordered;
}

/**
 * Rewrites clocks and votes to use process names, for programs that identify processes differently in their clocks. A
 * clock key belongs to the process whose event has the smallest clock that contains the key.
 */
function withOwnNames(events: readonly StampedEvent[]): readonly StampedEvent[] {
  const processes = new Set(events.map(({ process }) => process));
  const named = new Set(events.flatMap(({ clock }) => [...clock.keys()]));
  const owners = [...processes].every((process) => named.has(process)) ? new Map<string, string>() : ownersIn(events);
  const owned = new Set(owners.values());
  const voteOf = (vote: string | null | undefined): string | null | undefined => {
    // Where processes are numbered from 1, Go's zero value means no vote.
    if (vote === '0' && !processes.has(vote) && (owners.size > 0 || !named.has(vote))) return null;
    return typeof vote === 'string' && !processes.has(vote) ? (owners.get(vote) ?? vote) : vote;
  };
  return events.map(({ clock, said, ...event }) => ({
    ...event,
    said: { ...said, vote: voteOf(said.vote) },
    clock:
      owners.size === 0
        ? clock
        : new Map(
            [...clock].flatMap(([name, count]) => {
              const owner = owners.get(name) ?? name;
              return owner === name && owned.has(name) && !owners.has(name) ? [] : [[owner, count]];
            }),
          ),
  }));
}

/** Maps each key used in the vector clocks to the process that it belongs to. */
function ownersIn(events: readonly StampedEvent[]): ReadonlyMap<string, string> {
  const first = new Map<string, { readonly process: string; readonly size: number }>();
  for (const { process, clock } of events) {
    const size = [...clock.values()].reduce((sum, count) => sum + count, 0);
    for (const [name, count] of clock) {
      if (count > 0 && size < (first.get(name)?.size ?? Number.POSITIVE_INFINITY)) first.set(name, { process, size });
    }
  }
  const owners = new Map<string, string>();
  const owned = new Set<string>();
  for (const [name, { process }] of [...first].sort(([, one], [, other]) => one.size - other.size)) {
    if (owned.has(process)) continue;
    owned.add(process);
    owners.set(name, process);
  }
  return owners;
}
