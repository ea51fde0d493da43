/** Merges the events of several machines into one timeline that respects causality, regardless of their clocks. */
import { NumberColumn } from './columns.ts';
import type { EventTable } from './event-table.ts';

/** The spacing of events in a trace without timestamps, in milliseconds. */
const untimedApartMs = 100;
/** A message delay above this many milliseconds is attributed to the receiver's clock being ahead. */
const impossibleDelayMs = 60_000;
/**
 * A backward jump of more than this many milliseconds starts a new period: the system time was set, or the process
 * restarted.
 */
const mostJitterMs = 100;
/** The minimum spacing of events in milliseconds, so that simultaneous events are shown in sequence. */
const leastApartMs = 5;

export interface OrderedEvent {
  readonly row: number;
  /** The number of earlier events of the same process. */
  readonly position: number;
  /** Milliseconds since the first event. */
  readonly at: number;
}

/** A process, and its next event. */
interface Lane {
  readonly rows: readonly number[];
  position: number;
  row: number;
  /** The earliest time for the event, given the causes that have been ordered. */
  at: number;
  /** The causes that have not been ordered yet. */
  awaited: number[];
}

/** Prefers an event whose causes are done. If there is none, the trace has a causal cycle, and any can go first. */
function isBefore(one: Lane, other: Lane): boolean {
  const isReady = one.awaited.length === 0;
  if (isReady !== (other.awaited.length === 0)) return isReady;
  return one.at < other.at || (one.at === other.at && one.row < other.row);
}

/** Orders events causally and assigns each a display time. Events of one process keep their order. */
export function* inOrder(table: EventTable): Generator<OrderedEvent> {
  const apart = table.hasTimes ? leastApartMs : untimedApartMs;
  const ownTime = table.hasTimes ? commonTime(table) : timeByRow(table);
  /** The time of each event; NaN until it is ordered. */
  const done = new Float64Array(table.length).fill(Number.NaN);
  const enter = (lane: Lane, position: number): boolean => {
    const row = lane.rows[position];
    if (row === undefined) return false;
    lane.position = position;
    lane.row = row;
    lane.at = Math.max(ownTime(row), lane.at + apart);
    lane.awaited = [...(table.causes.get(row) ?? [])];
    return true;
  };
  const settle = (lane: Lane): void => {
    while (lane.awaited.length > 0) {
      const at = done[lane.awaited[lane.awaited.length - 1] ?? 0] ?? Number.NaN;
      if (Number.isNaN(at)) return;
      lane.at = Math.max(lane.at, at + apart);
      lane.awaited.pop();
    }
  };
  const lanes = [...table.lanes.values()]
    .map((rows): Lane => ({ rows, position: 0, row: 0, at: Number.NEGATIVE_INFINITY, awaited: [] }))
    .filter((lane) => enter(lane, 0));
  let start: number | undefined;
  let at = -apart;
  while (lanes.length > 0) {
    for (const lane of lanes) settle(lane);
    const first = lanes.reduce((best, lane) => (isBefore(lane, best) ? lane : best));
    const { row, position } = first;
    done[row] = first.at;
    start ??= first.at;
    at = Math.max(first.at - start, at + apart);
    yield { row, position, at };
    if (!enter(first, position + 1)) lanes.splice(lanes.indexOf(first), 1);
  }
}

/** Spaces untimed events evenly if they are written in causal order. Those of concatenated files are concurrent. */
function timeByRow({ length, causes }: EventTable): (row: number) => number {
  for (let row = 0; row < length; row++) {
    for (const cause of causes.get(row) ?? []) if (cause >= row) return () => 0;
  }
  return (row) => row * untimedApartMs;
}

/**
 * Returns a function that gives skew-corrected event times: no message arrives before it was sent, or impossibly late.
 * Each period in which a machine's clock does not jump backward has one correction.
 */
function commonTime({ length, lanes, times, causes }: EventTable): (row: number) => number {
  const periods = new NumberColumn();
  const corrections = new NumberColumn();
  let period = 0;
  for (const rows of lanes.values()) {
    let newest = Number.POSITIVE_INFINITY;
    let leastDelay = Number.POSITIVE_INFINITY;
    for (const row of rows) {
      const time = times.get(row);
      if (time <= newest - mostJitterMs) {
        period++;
        leastDelay = Number.POSITIVE_INFINITY;
      }
      newest = time;
      periods.set(row, period);
      for (const cause of causes.get(row) ?? []) leastDelay = Math.min(leastDelay, time - times.get(cause));
      corrections.set(period, leastDelay > impossibleDelayMs && Number.isFinite(leastDelay) ? -leastDelay : 0);
    }
  }
  const timeOf = (row: number): number => times.get(row) + corrections.get(periods.get(row));
  // Each round propagates corrections one hop. The number of rounds is bounded, because drifting clocks may never
  // settle.
  for (let round = 0, hasChanged = true; hasChanged && round < lanes.size; round++) {
    hasChanged = false;
    for (let row = 0; row < length; row++) {
      let late = 0;
      for (const cause of causes.get(row) ?? []) late = Math.max(late, timeOf(cause) - timeOf(row));
      corrections.set(periods.get(row), corrections.get(periods.get(row)) + late);
      hasChanged ||= late > 0;
    }
  }
  return timeOf;
}
