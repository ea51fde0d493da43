/**
 * A seekable recording of a run: its records in chronological order, and the group's state at any moment. It can grow
 * while the run continues.
 */
import { draw, emptyPicture, type Picture } from './picture.ts';
import type { FlightRecord, MessageRecord, OperationRecord, TraceRecord } from './records.ts';

/** The number of records between two cached pictures. Other pictures are computed from the preceding cached one. */
const picturesApart = 256;

/** The trace records of a run, from which the cluster's state at any moment can be reconstructed. */
export class Recording {
  readonly #records: TraceRecord[] = [];
  /** The cached pictures, one per `picturesApart` records. */
  readonly #pictures: Picture[] = [emptyPicture];
  /** The most recently requested picture, with the number of records applied to it. */
  #latest = { place: 0, picture: emptyPicture };
  readonly #flights: FlightRecord[] = [];
  readonly #operations: OperationRecord[] = [];
  /** The index of each flight and operation in its array, keyed by record name and id. */
  readonly #places: Map<string, number> = new Map();
  #longestFlight = 0;
  #end = 0;

  get records(): readonly TraceRecord[] {
    return this.#records;
  }

  /** The latest record of each client operation, in invocation order. */
  get operations(): readonly OperationRecord[] {
    return this.#operations;
  }

  /** The time up to which the recording is complete, in milliseconds since the start of the run. */
  get end(): number {
    return this.#end;
  }

  /**
   * Appends records to the recording.
   * @param until the time up to which the records are complete
   */
  add(records: readonly TraceRecord[], until: number): void {
    for (const record of records) {
      this.#records.push(record);
      if (record.name === 'Flight') {
        this.#put(this.#flights, record);
        this.#longestFlight = Math.max(this.#longestFlight, record.due - record.sent);
      } else if (record.name === 'Operation') {
        this.#put(this.#operations, record);
      }
      if (this.#records.length % picturesApart === 0) this.#pictures.push(this.#pictureAfter(this.#records.length));
    }
    this.#end = Math.max(this.#end, until);
  }

  #put<Item extends FlightRecord | OperationRecord>(list: Item[], item: Item): void {
    const key = `${item.name} ${item.id}`;
    const place = this.#places.get(key) ?? list.length;
    this.#places.set(key, place);
    list[place] = item;
  }

  /** Returns the number of records at or before `time`. */
  countUntil(time: number): number {
    return countWhile(this.#records, ({ at }) => at <= time);
  }

  pictureAt(time: number): Picture {
    return this.#pictureAfter(this.countUntil(time));
  }

  #pictureAfter(count: number): Picture {
    const kept = Math.min(Math.floor(count / picturesApart), this.#pictures.length - 1);
    const first = kept * picturesApart;
    // During forward playback, the latest picture is a closer starting point than the cached one.
    const isNear = this.#latest.place >= first && this.#latest.place <= count;
    let { place, picture } = isNear ? this.#latest : { place: first, picture: this.#pictures[kept] ?? emptyPicture };
    for (; place < count; place++) {
      const record = this.#records[place];
      if (record !== undefined) picture = draw(picture, record);
    }
    this.#latest = { place, picture };
    return picture;
  }

  /** Returns the messages that are in flight at any time between `from` and `to`, in the order sent. */
  flights(from: number, to: number = from): readonly FlightRecord[] {
    const first = countWhile(this.#flights, ({ sent }) => sent < from - this.#longestFlight);
    const last = countWhile(this.#flights, ({ sent }) => sent <= to);
    return this.#flights.slice(first, last).filter(({ due, lost }) => (lost ?? due) > from);
  }
}

/**
 * Returns the length of the prefix of `list` for which `holds` is true, by binary search. It must be false for all
 * later items.
 */
export function countWhile<Item>(list: readonly Item[], holds: (item: Item) => boolean): number {
  let low = 0;
  let high = list.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    const item = list[middle];
    if (item !== undefined && holds(item)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Infers flight records for a trace that has none, by pairing the send and receive events of each message. */
export function flightsOf(records: readonly TraceRecord[]): FlightRecord[] {
  const sent = new Map<string, { readonly at: number; readonly msg: MessageRecord }[]>();
  const flights: FlightRecord[] = [];
  for (const record of records) {
    const msg = messageOf(record);
    if (msg === null || msg.from === msg.to) continue;
    const key = JSON.stringify(msg);
    const same = sent.get(key) ?? [];
    if (record.name.startsWith('Send')) {
      sent.set(key, same);
      same.push({ at: record.at, msg });
      continue;
    }
    const first = same.shift();
    if (first === undefined) continue;
    const { at } = first;
    flights.push({ at, name: 'Flight', id: flights.length + 1, msg, sent: at, due: record.at, lost: null });
  }
  return flights.sort((one, other) => one.sent - other.sent);
}

function messageOf(record: TraceRecord): MessageRecord | null {
  return record.name !== 'Flight' && 'msg' in record ? (record.msg ?? null) : null;
}
