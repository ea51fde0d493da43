/** Decides which earlier states are worth their space (K19). All lists are oldest first. */
import type { HistoryRecord } from '../../storage/history-store.ts';

const maxStates = 50;
export const maxStoredBytes: number = 8 * 1024 * 1024;
const maxAgeMs = 30 * 24 * 60 * 60 * 1000;
/** How many states are protected for each reason. Together they leave about half of the places to the others. */
const maxLandmarks = { largestLosses: 6, latestLosses: 4, upgrades: 8, replays: 6 };

export const isLargeLoss = (lostBytes: number, bytes: number): boolean => lostBytes > 0 && lostBytes >= bytes / 10;

/** The age counts from the replacement, so that a user who returns after months still has the last state. */
export const isExpired = ({ replacedAt }: HistoryRecord, now: number): boolean => now - (replacedAt ?? now) > maxAgeMs;

/**
 * Returns the states from which a loss is measured. The last peak covers a slow removal between other edits. The last
 * state that did not shrink has the edits that were made since that peak.
 */
const baselinesOf = (records: readonly HistoryRecord[]) => ({
  peak: records.findLast(({ trend }) => trend === 'peak'),
  beforeFall: records.findLast(({ trend }) => trend !== 'fall'),
});

function trendOf(records: readonly HistoryRecord[], bytes: number): HistoryRecord['trend'] {
  const { peak } = baselinesOf(records);
  if (peak === undefined || bytes >= peak.bytes) return 'peak';
  const lowest = peak.bytes - (peak.lostBytes ?? 0);
  // The state has clearly grown again, so that loss is over, and another one can start here.
  if (isLargeLoss(bytes - lowest, bytes)) return 'peak';
  return bytes < (records.at(-1)?.bytes ?? 0) ? 'fall' : 'level';
}

/**
 * Appends a state, and notes in the earlier records what it has replaced or lost. These notes outlast the states in
 * between. Unchanged records keep their identity.
 */
export function append(records: readonly HistoryRecord[], state: Omit<HistoryRecord, 'trend'>): HistoryRecord[] {
  const { peak, beforeFall } = baselinesOf(records);
  const updated = records.map((record) => {
    const replaced = record.replacedAt === undefined ? { ...record, replacedAt: state.at } : record;
    if (record !== peak && record !== beforeFall && record !== records.at(-1)) return replaced;
    const lostBytes = record.bytes - state.bytes;
    // The last steps of a slow removal are large only in proportion to the little that is left.
    const isLarge = isLargeLoss(lostBytes, Math.max(record.bytes, beforeFall?.bytes ?? 0));
    return isLarge && lostBytes > (record.lostBytes ?? 0) ? { ...replaced, lostBytes } : replaced;
  });
  return [...updated, { ...state, trend: trendOf(records, state.bytes) }];
}

/** Returns the states that go last, the most valuable first. */
function landmarksOf(records: readonly HistoryRecord[]): HistoryRecord[] {
  const losses = records.filter(({ lostBytes }) => lostBytes !== undefined);
  const bySize = [...losses].sort((one, other) => (one.lostBytes ?? 0) - (other.lostBytes ?? 0));
  const upgrades = records.filter(({ version }, i) => version !== (records[i + 1]?.version ?? version));
  const replays = records.filter(({ isBeforeReplay }) => isBeforeReplay);
  const lists = [
    bySize.slice(-maxLandmarks.largestLosses),
    replays.slice(-maxLandmarks.replays),
    upgrades.slice(-maxLandmarks.upgrades),
    losses.slice(-maxLandmarks.latestLosses),
  ];
  const takeBest = (): (HistoryRecord | undefined)[] => lists.map((list) => list.pop());
  const { peak, beforeFall } = baselinesOf(records);
  const ranked = [...takeBest(), records.at(-1), beforeFall, peak];
  while (lists.some((list) => list.length > 0)) ranked.push(...takeBest());
  return [...new Set(ranked)].filter((record) => record !== undefined);
}

const totalBytes = (records: readonly HistoryRecord[]): number =>
  records.reduce((sum, { storedBytes }) => sum + storedBytes, 0);

/**
 * Returns the states that fit the bounds. After the landmarks have their places, the first to go is the one that
 * stands for the shortest time for its age: its own, and that of the deleted states before it. The last state of a day
 * thus outlives the steps that led to it, and the gaps grow with age.
 */
export function thin(records: readonly HistoryRecord[]): HistoryRecord[] {
  const landmarks: HistoryRecord[] = [];
  for (const record of landmarksOf(records)) {
    if (totalBytes(landmarks) + record.storedBytes <= maxStoredBytes) landmarks.push(record);
  }
  const freeBytes = maxStoredBytes - totalBytes(landmarks);
  const kept = records.filter((record) => landmarks.includes(record) || record.storedBytes <= freeBytes);
  const end = (records.at(-1)?.at ?? 0) + 1;
  while (kept.length > maxStates || totalBytes(kept) > maxStoredBytes) {
    const worth = kept.map((record, i) => {
      // The oldest state stands for all earlier time. Otherwise regular edits would leave only the most recent ones.
      const spanMs = (record.replacedAt ?? end) - (kept[i - 1]?.replacedAt ?? 0);
      return landmarks.includes(record) ? Infinity : spanMs / (end - record.at);
    });
    kept.splice(worth.indexOf(Math.min(...worth)), 1);
  }
  return kept;
}
