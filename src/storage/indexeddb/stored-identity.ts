/** Reads, creates and replaces the host identity in an IndexedDB database, and the identities of single groups. */
import { RaftError } from '../../errors.ts';
import { type HostIdentity, hostIdOfKey, isKeyPair, makeIdentity } from '../../identity/host-keys.ts';
import type { GroupId, HostId } from '../../ids.ts';
import { type FormerServer, groupHash } from '../group-identities.ts';
import { type IndexedDbConnection, isDuplicateKey, readAtOnce, writeAtOnce } from './indexeddb-connection.ts';

interface StoredIdentity {
  readonly host: unknown;
  readonly keys: unknown;
}

/**
 * Creates the error for browsers that generate `CryptoKey`s but cannot store them: Firefox 129 to 135, and Safari in
 * private windows or Lockdown Mode.
 */
const cannotStoreKeysError = (cause?: unknown): RaftError =>
  new RaftError(
    'NOT_SUPPORTED',
    'this browser cannot store keys, so it forgets this data when the page closes: update the browser, or leave private mode',
    { cause },
  );

/**
 * Returns the host's identity. A new database gets a new one. So does a copy whose keys are no keys, such as
 * Playwright's `storageState` makes. Its groups stay stored, and can be exported or deleted, but not opened.
 */
export async function loadIdentity(connection: IndexedDbConnection, name: string): Promise<HostIdentity> {
  const what = `opening the database ${name}`;
  let stored = await readIdentity(connection, what);
  if (!isKeyPair(stored.keys)) {
    await storeIdentity(connection, what, stored);
    stored = await readIdentity(connection, what);
  }
  const { host, keys } = stored;
  if (isKeyPair(keys) && host === (await hostIdOfKey(keys.publicKey))) return { host: host as HostId, keys };
  const remedy = `to start as a new browser, delete all its groups with indexedDB.deleteDatabase('${name}')`;
  throw new RaftError('STORAGE_CORRUPT', `the stored host keys do not match the host id; ${remedy}`);
}

/** Keeps a host from storing anything in a database that was deleted, and created again with another key. */
export function requireIdentity(connection: IndexedDbConnection, name: string, host: HostId): void {
  connection.checkReconnections(async (database) => {
    if ((await readAtOnce(database, 'host', (store) => store.get('id'))) === host) return;
    throw new RaftError('STORAGE_LOST', `the database ${name} was deleted; rejoin the group as a new member`);
  });
}

async function readIdentity(connection: IndexedDbConnection, what: string): Promise<StoredIdentity> {
  const [host, keys] = await connection.use(what, (database) =>
    readAtOnce(database, 'host', (store) => Promise.all([store.get('id'), store.get('keys')])),
  );
  // Null means that the browser stored the keys but cannot deserialize them.
  if (keys === null) throw cannotStoreKeysError();
  return { host, keys };
}

/** Generates and stores a host identity in place of `before`, unless another tab has done so first. */
async function storeIdentity(connection: IndexedDbConnection, what: string, before: StoredIdentity): Promise<void> {
  const made = await makeIdentity();
  await connection.use(what, async (database) => {
    try {
      await writeAtOnce(database, ['host'], (transaction) => {
        const host = transaction.objectStore('host');
        // Either `add` fails in the second of two tabs.
        if (before.keys === undefined) host.add(made.keys, 'keys');
        else host.add(before.keys, `keys of ${String(before.host)}`);
        host.put(made.host, 'id');
        host.put(made.keys, 'keys');
      });
    } catch (error) {
      if (error instanceof DOMException && error.name === 'DataCloneError') throw cannotStoreKeysError(error);
      if (!isDuplicateKey(error)) throw error;
    }
  });
}

function readRow(connection: IndexedDbConnection, key: ['group' | 'keys', string]): Promise<unknown> {
  return connection.use("reading a group's key", (database) => readAtOnce(database, 'host', (store) => store.get(key)));
}

/** Returns null for an unknown host, and in a copy of the database whose keys are no keys. */
export async function findIdentity(connection: IndexedDbConnection, host: HostId): Promise<HostIdentity | null> {
  const keys = await readRow(connection, ['keys', host]);
  return isKeyPair(keys) ? { host, keys } : null;
}

/** Returns the identity that the last sign-out has given to a group, or null. */
export async function readGroupIdentity(connection: IndexedDbConnection, group: GroupId): Promise<HostIdentity | null> {
  const host = await readRow(connection, ['group', await groupHash(group)]);
  return typeof host === 'string' ? findIdentity(connection, host as HostId) : null;
}

/** Changes the table `host`, in the transaction that deletes a group or in one of its own. */
export type IdentityChange = (transaction: IDBTransaction) => void;

/** Generates an identity for the group with this `groupHash`. */
export async function prepareGroupIdentity(hash: string): Promise<IdentityChange> {
  const { host, keys } = await makeIdentity();
  return (transaction) => {
    const table = transaction.objectStore('host');
    table.put(keys, ['keys', host]);
    table.put(host, ['group', hash]);
    table.delete(['deleted', hash]);
  };
}

export function prepareTrace(hash: string, server: FormerServer): IdentityChange {
  return (transaction) => transaction.objectStore('host').put(server, ['deleted', hash]);
}

/** See `GroupIdentities.renewDeleted`. */
export async function renewDeleted(
  connection: IndexedDbConnection,
  stored: Iterable<GroupId>,
  isCovered: (server: FormerServer) => boolean,
): Promise<void> {
  const range = IDBKeyRange.bound(['deleted'], ['deleted', []]);
  const [keys, servers] = await connection.use('listing the deleted groups', (database) =>
    readAtOnce(database, 'host', (store) => Promise.all([store.getAllKeys(range), store.getAll(range)])),
  );
  const skipped = new Set(await Promise.all([...stored].map(groupHash)));
  const hashes = keys.flatMap(([, hash = ''], i) =>
    isCovered(servers[i] as FormerServer) && !skipped.has(hash) ? hash : [],
  );
  if (hashes.length === 0) return;
  const changes = await Promise.all(hashes.map(prepareGroupIdentity));
  await connection.use('renewing the keys of deleted groups', (database) =>
    writeAtOnce(database, ['host'], (transaction) => {
      for (const change of changes) change(transaction);
    }),
  );
}
