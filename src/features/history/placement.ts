/**
 * Fits the states of several tabs into one history (K22). Tabs see the same states at different times, so records are
 * matched and ordered by their log position. Records of release 0.9.0 have none, and are matched by their content. All
 * lists are oldest first.
 */
import type { HistoryRecord } from '../../storage/history-store.ts';
import type { SeenState } from './state-watch.ts';
import { append, isLargeLoss } from './thinning.ts';

type Content = Pick<HistoryRecord, 'checksum' | 'version'>;

/** The most states that a tab stores for one loss. */
const maxRepeatedStates = 4;

const haveSameContent = (one: Content, other: Content | undefined): boolean =>
  one.checksum === other?.checksum && one.version === other.version;

/** Returns the index of a record in the log of `state`; undefined if that is unknown. */
const indexOf = ({ position }: HistoryRecord, state: SeenState): number | undefined =>
  position?.generation === state.position.generation ? position.index : undefined;

/** Returns the record that a tab has stored for the same part of the log. */
export function findByPosition(records: readonly HistoryRecord[], state: SeenState): HistoryRecord | undefined {
  return records.findLast((record) => {
    const index = indexOf(record, state);
    return index !== undefined && index >= state.position.index && index <= state.lastIndex;
  });
}

/** Returns how many records precede a state. */
export function placeOf(records: readonly HistoryRecord[], state: SeenState, now: number): number {
  const place = records.findIndex((record) => {
    const index = indexOf(record, state);
    if (index !== undefined) return index > state.lastIndex;
    // A time in the future only shows that the clock has gone back.
    return state.isSecondary && record.at > state.at && record.at <= now;
  });
  return place < 0 ? records.length : place;
}

/** Returns whether `next` shows that a large loss or an upgrade has followed a state. */
export const isBeforeDamage = (state: SeenState, next: HistoryRecord): boolean =>
  state.version !== next.version || isLargeLoss(state.bytes - next.bytes, state.bytes);

/**
 * Returns the record that already has the content of a state which belongs at `place`.
 * @param since when this tab opened the group. A tab of 0.9.0 may have stored the state at any time after that.
 */
export function findByContent(
  records: readonly HistoryRecord[],
  place: number,
  content: Content,
  since: number,
): HistoryRecord | undefined {
  const before = records[place - 1];
  const after = records[place];
  // If the newest record has been replaced, the state has returned after one that was too large to keep.
  if (haveSameContent(content, before) && (after !== undefined || before?.replacedAt === undefined)) return before;
  if (haveSameContent(content, after)) return after;
  const lastLocated = records.slice(0, place).findLastIndex(({ position }) => position !== undefined);
  const unlocated = records.slice(lastLocated + 1).filter(({ at, position }) => position === undefined && at >= since);
  return unlocated.find((record) => haveSameContent(content, record));
}

/** Inserts a state at `place`, as near to its own time as its neighbours allow. Returns null if they leave no time. */
export function insert(
  records: readonly HistoryRecord[],
  place: number,
  state: Omit<HistoryRecord, 'trend'>,
): { readonly at: number; readonly records: HistoryRecord[] } | null {
  const earlier = records.slice(0, place);
  const later = records.slice(place);
  const nextAt = later[0]?.at ?? Infinity;
  // The clock may have gone back.
  const at = Math.max(Math.min(state.at, nextAt - 1), (earlier.at(-1)?.at ?? 0) + 1);
  if (at >= nextAt) return null;
  return { at, records: later.reduce(append, append(earlier, { ...state, at })) };
}

/** Returns whether the `length` records at the end of `records` only repeat those before them. */
function endsWithRepeat(records: readonly HistoryRecord[], length: number): boolean {
  const repeats = records.slice(-length);
  const originals = records.slice(-2 * length, -length);
  const [first] = repeats;
  const last = originals.at(-1);
  if (first === undefined || last === undefined || originals.length < length) return false;
  if (!repeats.every((record, i) => haveSameContent(record, originals[i]))) return false;
  // Equal neighbours are no repeat if a state between them has been thinned.
  if (length === 1) return (last.replacedAt ?? first.at) === first.at && !(last.position && first.position);
  // 0.9.0 puts a state that it has seen before the newest record one millisecond after that record.
  return first.at === last.at + 1 && repeats.every(({ position }) => position === undefined);
}

/** Drops the states that a tab of 0.9.0 and another tab have both stored. Unchanged records keep their identity. */
export function withoutRepeats(records: readonly HistoryRecord[]): HistoryRecord[] {
  const kept: HistoryRecord[] = [];
  for (const record of records) {
    kept.push(record);
    for (let length = 1; length <= maxRepeatedStates; length++) {
      if (!endsWithRepeat(kept, length)) continue;
      kept.splice(-length);
      // The repeat has the notes about what has followed.
      const { at, storedBytes, trend, replacedAt: _outdated, ...original } = kept.pop() ?? record;
      kept.push({ ...original, ...record, at, storedBytes, trend });
      break;
    }
  }
  return kept;
}
