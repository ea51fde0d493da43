/**
 * Explains every boat of the landing page: where it came from, or why it has gone. The journal is stored, because a
 * reload ends the wait for a pending boat, which a log may still commit afterwards.
 */
import type { Boats, Move } from '../live-example/boat.ts';
import type { Progress } from '../live-example/view.ts';
import { browserStorage } from '../shared/page-storage.ts';

/** `late`: committed after it was `failed` or `unknown`. `foreign`: proposed by none of the three seas. */
type Fate = Progress | 'late' | 'foreign';

interface JournalEntry extends Move {
  /** The sea that proposed it. */
  readonly sea: string;
  readonly fate: Fate;
}

export interface Note {
  readonly boat: string;
  readonly text: string;
}

/** A visitor can pile up refused and withdrawn boats without closing a sea. */
const keptDiscarded = 20;

const sentences: Readonly<Record<Fate, (entry: JournalEntry) => string>> = {
  pending: ({ place, sea }) => `Boat ${place} is dashed while ${sea} waits for a majority to store it.`,
  acknowledged: ({ place, sea }) => `Boat ${place} was added in ${sea}, and acknowledged.`,
  refused: ({ place, sea }) => `${sea}’s boat ${place} was refused: another boat had that place first.`,
  withdrawn: ({ place, sea }) =>
    `Boat ${place} was not acknowledged: ${sea} could not hand it to a leader, and gave up. No log will commit it.`,
  unknown: ({ place, sea }) => `Boat ${place} was not acknowledged, and ${sea} cannot tell whether a log has it.`,
  failed: ({ place, sea }) => `Boat ${place} was not acknowledged before ${sea} stopped. A log may still commit it.`,
  late: ({ place, sea }) => `Boat ${place} was committed after all: a log had kept it, although ${sea} got no answer.`,
  foreign: ({ place }) => `Boat ${place} was added by another tab or phone, and is not in the score.`,
};

/** The ids of the boats in the machine's initial state. */
const initialBoats = ['blue', 'orange'];
export const firstNote: Note = { boat: '', text: 'Boats 2 and 9 are the initial state of every sea.' };

const keyOf = (group: string): string => `flotilla demo journal ${group}`;

function read(key: string): readonly JournalEntry[] {
  try {
    return (JSON.parse(browserStorage.getItem(key) ?? '[]') as JournalEntry[]).filter(({ fate }) => fate in sentences);
  } catch {
    return [];
  }
}

export class BoatJournal {
  readonly #key: string;
  /** The one that changed last comes first. */
  #entries: readonly JournalEntry[];

  constructor(group: string) {
    this.#key = keyOf(group);
    this.#entries = read(this.#key).map((entry) => (entry.fate === 'pending' ? { ...entry, fate: 'failed' } : entry));
  }

  static delete(group: string): void {
    browserStorage.removeItem(keyOf(group));
  }

  get notes(): readonly Note[] {
    return [...this.#entries.map((entry) => ({ boat: entry.boat, text: sentences[entry.fate](entry) })), firstNote];
  }

  record({ place, boat }: Move, sea: string, fate: Fate): void {
    const entries = [{ place, boat, sea, fate }, ...this.#entries.filter((entry) => entry.boat !== boat)];
    const dropped = entries.filter((entry) => ['refused', 'withdrawn'].includes(entry.fate)).slice(keptDiscarded);
    this.#entries = entries.filter((entry) => !dropped.includes(entry));
    browserStorage.setItem(this.#key, JSON.stringify(this.#entries));
  }

  /** A sea that has stopped never reports the outcome of its pending boats. */
  stopped(sea: string): void {
    for (const entry of this.#entries) {
      if (entry.sea === sea && entry.fate === 'pending') this.record(entry, sea, 'failed');
    }
  }

  /**
   * Explains the committed boats for which no sea is waiting.
   * @param acknowledged the score's boats, which include those from before the page kept a journal
   */
  notice(boats: Boats, acknowledged: readonly Move[]): void {
    for (const [place, boat] of Object.entries(boats)) {
      const entry = this.#entries.find((each) => each.boat === boat);
      if (entry?.fate === 'failed' || entry?.fate === 'unknown') this.record(entry, entry.sea, 'late');
      if (entry !== undefined || initialBoats.includes(boat)) continue;
      const move = { place: Number(place), boat };
      if (acknowledged.some((each) => each.boat === boat)) this.record(move, 'an earlier visit', 'acknowledged');
      else this.record(move, '', 'foreign');
    }
  }
}
