/**
 * Stores the changes of members that have no outcome or have failed, for all tabs. Each is an item of its own, so that
 * no tab overwrites another's. An item has ids, and no names.
 */
import { memberChangePrefix, readObject } from '../../browser/kept-text.ts';
import type { MemberOperation } from '../../group/personal-links.ts';
import type { SyncContext } from '../context.ts';
import type { GroupMemory } from '../environment.ts';

export interface MemberRecord {
  /** Identifies the call, and names the lock that its tab holds until the outcome. */
  readonly id: string;
  /** The user who has made the call. */
  readonly by: string;
  readonly operation: MemberOperation;
  /** The sentence that explains a failure. */
  readonly reason?: string;
}

/** By key, the records that Web Storage lacks. They outlast a `Group`, as its memory does. */
const unstored = /* @__PURE__ */ new WeakMap<GroupMemory, Map<string, MemberRecord>>();

/** Other code may have overwritten the item. */
function isRecord(item: Record<string, unknown>): item is Record<string, unknown> & MemberRecord {
  const { kind, user, role, device } = Object(item.operation) as Record<string, unknown>;
  const fields = new Map<unknown, unknown[]>([
    ['remove', [user]],
    ['role', [user, role]],
    ['remove-device', [device]],
  ]).get(kind);
  return fields !== undefined && [item.id, item.reason ?? '', ...fields].every((field) => typeof field === 'string');
}

export class MemberRecords {
  readonly #context: SyncContext;
  readonly #prefix: string;
  readonly #unstored: Map<string, MemberRecord>;
  /** The keys in Web Storage. Listing all of them at each change of the status would be slow. */
  readonly #keys: Set<string>;

  constructor(context: SyncContext) {
    const { group, host, environment } = context;
    this.#context = context;
    this.#prefix = memberChangePrefix(group.id);
    this.#unstored = unstored.get(host.memory) ?? new Map<string, MemberRecord>();
    unstored.set(host.memory, this.#unstored);
    this.#keys = new Set(environment.localStorage.keys().filter((key) => key.startsWith(this.#prefix)));
    environment.listen((event) => {
      if (event.kind !== 'storage' || !event.key.startsWith(this.#prefix)) return;
      this.#keys.add(event.key);
      context.changed();
    }, context.signal);
  }

  /** The records of the current user. */
  list(): MemberRecord[] {
    const records = [...new Set([...this.#keys, ...this.#unstored.keys()])].flatMap((key) => this.#read(key) ?? []);
    return records.filter(({ by }) => by === this.#context.group.me?.id);
  }

  /** Replaces any earlier record of the same kind for the same user or device. */
  put(record: MemberRecord): void {
    const { host, environment } = this.#context;
    const key = this.#keyOf(record);
    this.#keys.add(key);
    const isStored = host.table !== undefined && environment.localStorage.set(key, JSON.stringify(record));
    if (isStored) this.#unstored.delete(key);
    else this.#unstored.set(key, record);
  }

  /** Does nothing once the record was replaced or deleted, for example by a sign-out. */
  fail(record: MemberRecord, reason: string): void {
    if (this.#has(record)) this.put({ ...record, reason });
  }

  delete(record: MemberRecord): void {
    if (!this.#has(record)) return;
    this.#unstored.delete(this.#keyOf(record));
    this.#context.environment.localStorage.delete(this.#keyOf(record));
  }

  #has(record: MemberRecord): boolean {
    return this.#read(this.#keyOf(record))?.id === record.id;
  }

  #read(key: string): MemberRecord | undefined {
    const item = readObject(this.#context.environment.localStorage, key);
    return this.#unstored.get(key) ?? (isRecord(item) ? item : undefined);
  }

  #keyOf({ operation }: MemberRecord): string {
    return `${this.#prefix}${operation.kind}.${operation.kind === 'remove-device' ? operation.device : operation.user}`;
  }
}
