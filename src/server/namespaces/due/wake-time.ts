/** The stored time at which a closed namespace must be opened for a scheduled command. */
import type { LevelDatabase } from '../../../storage/key-value/leveldb.ts';

export interface WakeTime {
  /** In Unix milliseconds. `unknown` while commands can commit: after a crash, the namespace is then opened at once. */
  readonly at: number | 'unknown';
  /** Since when the attempts have failed, in Unix milliseconds. */
  readonly stalledAt?: number | undefined;
}

export interface WakeRecord {
  read(): Promise<WakeTime | null>;
  /** The record is durable before any later write to the namespace's database. */
  write(time: WakeTime | null): Promise<void>;
}

/** The stores index this note of each namespace. */
export const wakeNote = 'wake';
/** The year 2096, because a Durable Object refuses distant alarms. A later command is examined again then. */
export const latestWakeAt = 4e12;

/** Returns a text that sorts by time. */
export function encodeWakeTime({ at, stalledAt }: WakeTime): string {
  const digits = String(at === 'unknown' ? 0 : Math.floor(at)).padStart(String(latestWakeAt).length, '0');
  return stalledAt === undefined ? digits : `${digits} ${stalledAt}`;
}

/** Returns the time of a note in Unix milliseconds. An unknown time is in the past. */
export const wakeAtIn = (note: string): number => Number.parseInt(note, 10);

export const wakeRecordIn = (database: LevelDatabase): WakeRecord => ({
  async read() {
    const note = await database.note(wakeNote);
    if (note === null) return null;
    const [at = 0, stalledAt] = note.split(' ').map(Number);
    return { at: at === 0 ? 'unknown' : at, stalledAt };
  },
  write: (time) => database.writeNotes([[wakeNote, time && encodeWakeTime(time)]]),
});
