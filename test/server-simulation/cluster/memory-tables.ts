/** The tables of a shared store in memory. Each method does what its statement in `src/server/stores/postgres` does. */
import type { ServerKey } from '../../../src/features/server-client/server-public-key.ts';
import type { GroupId } from '../../../src/ids.ts';
import { entryPrefix, type IndexEntry } from '../../../src/server/hosting/catalog/group-index.ts';
import {
  type Beat,
  type FencedChange,
  type Claimed,
  type Fence,
  gapMs,
  type IdleEntry,
  leaseMs,
  type FencedReading,
  type RecordQuery,
  unreachableLeaseMs,
} from '../../../src/server/stores/leases/fenced-tables.ts';
import { wakeAtIn, wakeNote } from '../../../src/server/namespaces/due/wake-time.ts';
import type { CatalogEntry, RemoteOwner } from '../../../src/server/namespaces/namespace-store.ts';
import { noteKey } from '../../../src/storage/key-value/leveldb-records.ts';
import { keysIn } from '../../../toolkit/world/level-disk.ts';

interface ProcessRow {
  readonly address: string | null;
  readonly beatAt: number;
  readonly resumedAt: number;
}

interface NamespaceRow {
  process: string | null;
  token: string | null;
  writes: number;
  isActive: boolean;
  readonly records: Map<string, Uint8Array>;
}

const entryKey = noteKey(entryPrefix);

export class MemoryTables {
  readonly #now: () => number;
  readonly #processes = new Map<string, ProcessRow>();
  readonly #namespaces = new Map<string, NamespaceRow>();
  #idle: readonly IdleEntry[] = [];
  #key: ServerKey | null = null;
  /** When the database has last started. */
  startedAt = 0;

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Dumps the namespaces and their records. Returns the function that restores the dump. */
  dump(): () => void {
    const copyOf = (namespaces: Iterable<[string, NamespaceRow]>): [string, NamespaceRow][] =>
      [...namespaces].map(([name, row]) => [name, { ...row, records: new Map(row.records) }]);
    const dumped = copyOf(this.#namespaces);
    const idle = this.#idle;
    return () => {
      this.#idle = idle;
      this.#namespaces.clear();
      for (const [name, row] of copyOf(dumped)) this.#namespaces.set(name, row);
    };
  }

  /** The process that has last claimed a namespace, whether or not it is alive. */
  claimantOf(name: string): string | null {
    return this.#namespaces.get(name)?.process ?? null;
  }

  /** Returns the row of a process, unless it is in a gap. */
  #current(process: string): ProcessRow | undefined {
    const row = this.#processes.get(process);
    return row !== undefined && row.beatAt > this.#now() - gapMs ? row : undefined;
  }

  #silence({ beatAt }: ProcessRow, observer: string): number {
    const resumedAt = this.#current(observer)?.resumedAt;
    return resumedAt === undefined ? 0 : this.#now() - Math.max(beatAt, resumedAt, this.startedAt);
  }

  #alive(observer: string): readonly RemoteOwner[] {
    const rows = [...this.#processes].filter(([, row]) => this.#silence(row, observer) < leaseMs);
    return rows.map(([process, { address }]) => ({ process, address }));
  }

  serverKey(first: ServerKey | null): ServerKey | null {
    return (this.#key ??= first);
  }

  beat(process: string, address: string | null): Beat {
    const beatAt = this.#now();
    const resumedAt = this.#processes.has(process) ? (this.#current(process)?.resumedAt ?? beatAt) : 0;
    this.#processes.set(process, { address, beatAt, resumedAt });
    for (const [id, row] of this.#processes) if (this.#silence(row, process) > 20 * leaseMs) this.#processes.delete(id);
    const claims = this.claimsOf(process);
    const writes = claims.reduce((sum, claim) => sum + claim.writes, 0);
    return { alive: this.#alive(process), namespaces: claims.length, writes };
  }

  idleList(): readonly IdleEntry[] {
    return this.#idle;
  }

  addIdle(entry: IdleEntry): void {
    this.#idle = [...this.#idle, entry];
  }

  removeIdle(ids: readonly string[]): void {
    this.#idle = this.#idle.filter(({ id }) => !ids.includes(id));
  }

  leave(process: string): void {
    this.#processes.delete(process);
  }

  /** Returns null while the caller is in a gap. */
  claim({ name, token }: Fence, process: string, silentMs: number): Claimed | RemoteOwner | null {
    const caller = this.#current(process);
    if (caller === undefined) return null;
    const row = this.#namespaces.get(name) ?? { process, token, writes: 0, isActive: false, records: new Map() };
    const owner = this.#processes.get(row.process ?? '');
    if (row.process !== null && row.process !== process && owner !== undefined) {
      const { address } = owner;
      const limitMs = address !== null && address === caller.address ? unreachableLeaseMs : silentMs;
      if (this.#silence(owner, process) < limitMs) return { process: row.process, address };
    }
    this.#namespaces.set(name, Object.assign(row, { process, token }));
    return { writes: row.writes, isActive: row.isActive };
  }

  ownerOf(name: string, caller: string): RemoteOwner | null {
    const claimant = this.claimantOf(name);
    return this.#alive(caller).find(({ process }) => process === claimant && process !== caller) ?? null;
  }

  claimsOf(process: string): readonly (Fence & { readonly writes: number })[] {
    const rows = [...this.#namespaces].filter(([, row]) => row.process === process);
    return rows.map(([name, { token, writes }]) => ({ name, token: token ?? '', writes }));
  }

  write({ name, token }: Fence, number: number, { operations, isActive }: FencedChange): boolean {
    const row = this.#namespaces.get(name);
    if (row?.token !== token || (row.writes !== number && row.writes !== number - 1)) return false;
    row.writes = number;
    row.isActive = isActive ?? row.isActive;
    for (const operation of operations) {
      if (operation.type === 'put') row.records.set(operation.key, new Uint8Array(operation.value));
      else row.records.delete(operation.key);
    }
    return true;
  }

  read(name: string, query: RecordQuery | null): FencedReading {
    const row = this.#namespaces.get(name);
    if (row === undefined) return { token: null, writes: -1, records: [] };
    const { select, maxValueBytes } = query ?? { select: { keys: [] }, maxValueBytes: 0 };
    const records = ('keys' in select ? select.keys : keysIn(row.records, select)).flatMap((key) => {
      const value = row.records.get(key);
      if (value === undefined) return [];
      return { key, bytes: value.byteLength, value: value.byteLength <= maxValueBytes ? value.slice() : null };
    });
    return { token: row.token, writes: row.writes, records };
  }

  release({ name, token }: Fence, how: 'keep' | 'discard'): void {
    const row = this.#namespaces.get(name);
    if (row?.token !== token) return;
    if (how === 'discard') this.#namespaces.delete(name);
    else row.process = row.token = null;
  }

  activeNames(caller: string): readonly string[] {
    const alive = new Set<string | null>(this.#alive(caller).map(({ process }) => process));
    return [...this.#namespaces].filter(([, row]) => row.isActive && !alive.has(row.process)).map(([name]) => name);
  }

  #wakeTimes(): readonly { readonly name: string; readonly at: number }[] {
    const times = [...this.#namespaces].flatMap(([name, { records }]) => {
      const note = records.get(noteKey(wakeNote));
      return note === undefined ? [] : { name, at: wakeAtIn(new TextDecoder().decode(note)) };
    });
    return times.sort((one, other) => one.at - other.at);
  }

  namesToWake(until: number, caller: string): readonly string[] {
    const due = this.#wakeTimes().filter(({ name, at }) => at <= until && this.ownerOf(name, caller) === null);
    return due.map(({ name }) => name);
  }

  nextWakeAt(): number | null {
    return this.#wakeTimes()[0]?.at ?? null;
  }

  listGroups(): readonly CatalogEntry[] {
    return [...this.#namespaces].flatMap(([name, { records }]) =>
      [...records]
        .filter(([key]) => key.startsWith(entryKey))
        .map(([key, value]) => ({
          ...(JSON.parse(new TextDecoder().decode(value)) as IndexEntry),
          name,
          group: key.slice(entryKey.length) as GroupId,
        })),
    );
  }
}
