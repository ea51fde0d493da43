/**
 * Stores the outbox as records; part of `StoredState`. Each command has its own record. A new command reuses the slot
 * of a command removed in the same change, which reduces the number of writes. The sequence numbers (`Placement`) are
 * stored in the journal.
 */
import type { FieldReader } from '../encoding/field-reader.ts';
import { RaftError } from '../errors.ts';
import type { PersonId } from '../ids.ts';
import { isBytes } from '../realms.ts';
import type { Maker } from './browser-user.ts';
import type { RecordChange } from './record-tables.ts';
import { addChecksums, checksumOf, decodeRecord, encodeRecord } from './record-format.ts';
import {
  emptyOutbox,
  type OutboxChange,
  type OutboxContent,
  type Placement,
  sequencesIn,
  type StoredProposal,
} from './storage.ts';
import type { PlannedChanges } from './stored-entries.ts';

export interface PlannedOutbox extends PlannedChanges {
  readonly placement: Placement | null;
}

interface RecordLocation {
  readonly slot: number;
  readonly checksum: number;
}

export class StoredOutbox {
  #loaded: OutboxContent = emptyOutbox;
  #placement: Placement | null = null;
  /** The slot and checksum of each command's record, keyed by the command's `number`. */
  readonly #locations: Map<number, RecordLocation> = new Map();
  #lastSlot = 0;
  #sum = 0;

  /** The outbox as it was when the store was loaded. */
  get loaded(): OutboxContent {
    return this.#loaded;
  }

  get sum(): number {
    return this.#sum;
  }

  get unchanged(): PlannedOutbox {
    return { changes: [], placement: this.#placement, sum: this.#sum, done: () => undefined };
  }

  /**
   * Initializes this object from the stored outbox records.
   * @throws RaftError STORAGE_CORRUPT
   */
  load(placement: Placement | null, records: readonly (readonly [slot: number, record: unknown])[]): void {
    const commands = records.map(([slot, record]) => {
      const { command, checksum } = decodeStoredProposal(slot, record);
      this.#locations.set(command.number, { slot, checksum });
      this.#sum = addChecksums(this.#sum, checksum);
      return command;
    });
    this.#lastSlot = records.at(-1)?.[0] ?? 0;
    this.#placement = placement;
    this.#loaded = { placement, commands: commands.sort((one, other) => one.number - other.number) };
    if (sequencesIn(this.#loaded).first < 1) {
      throw new RaftError(
        'STORAGE_CORRUPT',
        'the outbox has more sent commands than sequence numbers; rejoin the group as a new member',
      );
    }
  }

  plan({ add, remove, placement = this.#placement }: OutboxChange): PlannedOutbox {
    const changes: RecordChange[] = [];
    const added = new Map<number, RecordLocation>();
    const removed = new Set(remove);
    const free: number[] = [];
    let sum = this.#sum;
    let lastSlot = this.#lastSlot;
    for (const number of removed) {
      const location = this.#locations.get(number);
      if (location === undefined) continue;
      free.push(location.slot);
      sum = addChecksums(sum, -location.checksum);
    }
    for (const command of add) {
      if (removed.has(command.number)) continue;
      const bytes = encodeStoredProposal(command);
      const location = { slot: free.pop() ?? ++lastSlot, checksum: checksumOf(bytes) };
      added.set(command.number, location);
      sum = addChecksums(sum, location.checksum);
      changes.push({ table: 'commands', key: [location.slot], bytes });
    }
    changes.push(...rangesOf(free));
    return {
      changes,
      placement,
      sum,
      done: () => {
        for (const number of removed) this.#locations.delete(number);
        for (const [number, location] of added) this.#locations.set(number, location);
        this.#placement = placement;
        this.#lastSlot = lastSlot;
        this.#sum = sum;
      },
    };
  }
}

/**
 * Returns the changes that delete the given slots, merging adjacent slots into ranges. Commands are mostly removed in
 * insertion order, so there are few ranges.
 */
function rangesOf(slots: readonly number[]): RecordChange[] {
  const ranges: { from: number; to: number }[] = [];
  for (const slot of [...slots].sort((a, b) => a - b)) {
    const last = ranges.at(-1);
    if (last?.to === slot) last.to++;
    else ranges.push({ from: slot, to: slot + 1 });
  }
  return ranges.map((range) => ({ table: 'commands', ...range }));
}

/** Earlier releases ignore the fields after the payload. */
function encodeStoredProposal({ number, time, expires, payload, madeBy }: StoredProposal): Uint8Array {
  const maker = madeBy ? [madeBy.id, madeBy.name, madeBy.since.recoveries, madeBy.since.index] : [];
  return encodeRecord([number, time, expires, payload, ...maker]);
}

function readMaker(fields: FieldReader): Maker {
  return {
    id: fields.text((id): id is PersonId => id !== ''),
    name: fields.text((_name): _name is string => true),
    since: { recoveries: fields.integer(), index: fields.integer() },
  };
}

/**
 * Decodes an outbox record, and returns its command and checksum.
 * @throws RaftError STORAGE_CORRUPT
 */
function decodeStoredProposal(
  slot: number,
  record: unknown,
): { readonly command: StoredProposal; readonly checksum: number } {
  const command = decodeRecord(`command ${slot} of the outbox`, record, (fields) => ({
    number: fields.integer(),
    time: fields.integer(),
    expires: fields.integerOrNull(),
    payload: fields.bytes(),
    ...(fields.remaining > 0 && { madeBy: readMaker(fields) }),
  }));
  return { command, checksum: isBytes(record) ? checksumOf(record) : 0 };
}
