/** Opens the application's database for a stored member. `loadMember` calls it while this tab holds the store lock. */
import { validateFunction, validator } from '../../arguments.ts';
import { RaftError } from '../../errors.ts';
import type { StoredReplica } from '../../host/stored-member.ts';
import { type GroupId, type HostId, hostOf } from '../../ids.ts';
import type { MachineDefinition } from '../../machine/machine.ts';
import { resultOf } from '../../storage/storage.ts';
import { CheckpointedStore, closeDatabase } from './checkpointed-store.ts';
import type { PersistentMachine } from './persistent-machine.ts';
import { type InstanceRules, storageFailure } from './streaming-instance.ts';

/** Identifies a database of a persistent machine. Both ids are safe in file names. */
export interface DatabaseOwner {
  readonly group: GroupId;
  /** The browser profile or Node data directory. The tabs of a browser share it, and it is stable across restarts. */
  readonly host: HostId;
}

export type OpenDatabase<State> = (
  owner: DatabaseOwner,
) => PersistentMachine<State> | Promise<PersistentMachine<State>>;

const validateObject = validator('an object', (given) => typeof given === 'object' && given !== null);

export class StoreOpener<State> {
  readonly #definition: MachineDefinition<State, never, unknown>;
  readonly #rules: InstanceRules<State, unknown>;
  readonly #open: OpenDatabase<State>;
  /** The pending `close` of each database, by group and host. The next `open` waits for it. */
  readonly #closing = new Map<string, Promise<void>>();

  constructor(
    definition: MachineDefinition<State, never, unknown>,
    rules: InstanceRules<State, unknown>,
    open: OpenDatabase<State>,
  ) {
    this.#definition = definition;
    this.#rules = rules;
    this.#open = open;
  }

  /**
   * Returns the replica with its database. On failure, closes both the database and the member's store.
   * @throws RaftError STORAGE_FAILED if the database cannot be opened; INVALID_ARGUMENT, STORAGE_CORRUPT if it does not
   *   match the member's store
   */
  async open(replica: StoredReplica): Promise<StoredReplica> {
    const { record, storage, persistent, openings } = replica;
    const { group, member } = record;
    const host = hostOf(member);
    const key = `${group} ${host}`;
    let close = (): void => undefined;
    try {
      await this.#closing.get(key);
      const database = validateObject(await this.#open({ group, host }), 'the result of `open`');
      close = () => this.#closed(key, closeDatabase(database));
      for (const method of ['apply', 'snapshot', 'restore', 'checkpoint', 'commit'] as const)
        validateFunction(Reflect.get(database, method), `\`${method}\` of the result of \`open\``);
      const store = new CheckpointedStore({
        definition: this.#definition,
        rules: this.#rules,
        database,
        owner: { group, member, incarnation: openings.at(-1)?.mark ?? 0 },
        closed: (done) => this.#closed(key, done),
      });
      close = () => store.close();
      // A store may report its durability only after a write.
      const unchanged = storage.durability === 'unknown' ? persistent.hardState : null;
      // Another tab may have taken over while the database was opening, and then its checkpoint is not ours to judge.
      if (!(await writeIfOwned(replica, unchanged))) {
        close();
        // The member learns of the takeover at its first write, and is replaced.
        return replica;
      }
      const hardState = store.prepare(persistent, record.isRelaxed === true || storage.durability === 'relaxed');
      if (hardState === null) return { store, ...replica };
      if (await writeIfOwned(replica, hardState))
        return { store, ...replica, persistent: { ...persistent, hardState } };
      close();
      return replica;
    } catch (error) {
      close();
      storage.close();
      throw error instanceof RaftError ? error : storageFailure(error);
    }
  }

  #closed(key: string, done: Promise<void>): void {
    this.#closing.set(key, done);
    void done.then(() => this.#closing.get(key) === done && this.#closing.delete(key));
  }
}

/** Persists a hard state, or nothing. Resolves to false if another tab has taken over the store. */
async function writeIfOwned(
  { storage }: StoredReplica,
  hardState: StoredReplica['persistent']['hardState'] | null,
): Promise<boolean> {
  try {
    await resultOf<null>((done) => storage.write({ hardState, truncateFrom: null, entries: [] }, done));
    return true;
  } catch (error) {
    if (error instanceof RaftError && error.code === 'STORAGE_LOST') return false;
    throw error;
  }
}
