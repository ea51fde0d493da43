/**
 * The server key of a hosting Worker. The object generates it, and reads it without opening its namespace. A restore
 * adds the keys of its backup, and pages may then have any of them in their address.
 */
import { RaftError } from '../../../errors.ts';
import { makeServerKey, openFromPage, type ServerKey } from '../../../features/server-client/server-public-key.ts';
import { withoutRepeats } from '../../hosting/catalog/server-keys.ts';
import { unknownKeyOf } from '../../hosting/procedures/key-change.ts';
import type { Sql } from './hosting-runtime.ts';

export class StoredKey {
  readonly #sql: Sql;
  /** The rows of the table, in order. The first is the current key, and the only one that release 0.7.0 reads. */
  #keys: readonly ServerKey[] = [];

  constructor(sql: Sql) {
    this.#sql = sql;
  }

  /** Generates the key unless there is one. The runtime holds back every response until it is durable. */
  async ensure(): Promise<void> {
    if (this.#find() !== undefined) return;
    const { publicKey, privateKey } = await makeServerKey();
    // A concurrent request may have been faster.
    if (this.#find() === undefined) this.#sql.exec('INSERT INTO server_key VALUES (?, ?)', publicKey, privateKey);
  }

  /** @throws RaftError STORAGE_LOST unless this instance or an earlier one has called `ensure` */
  read(): ServerKey {
    const key = this.#find();
    if (key === undefined) throw new RaftError('STORAGE_LOST', "the Worker's storage has been deleted");
    return key;
  }

  /** Returns the current key, followed by the former ones. */
  all(): readonly ServerKey[] {
    this.read();
    return this.#keys;
  }

  /** Returns the key for which a page has encrypted a message, or the current one if there is no such key. */
  async keyFor(encrypted: Uint8Array): Promise<ServerKey> {
    for (const former of this.all().slice(1)) {
      if ((await openFromPage(former, encrypted).catch(() => null)) !== null) return former;
    }
    return this.read();
  }

  /** Adds the keys of a backup. Its current key becomes the Worker's, unless the Worker has had it before. */
  adopt(backedUp: readonly ServerKey[]): void {
    const known = this.all();
    const keys = withoutRepeats([unknownKeyOf(backedUp, known) ?? this.read(), ...known, ...backedUp]);
    if (keys.length === known.length) return;
    // One statement replaces all rows, so that no key is ever missing.
    const rows = keys.map(() => '(?, ?, ?)').join(', ');
    const values = keys.flatMap(({ publicKey, privateKey }, i) => [i + 1, publicKey, privateKey]);
    this.#sql.exec(`INSERT OR REPLACE INTO server_key (rowid, publicKey, privateKey) VALUES ${rows}`, ...values);
    this.#keys = keys;
  }

  #find(): ServerKey | undefined {
    if (this.#keys.length === 0) {
      this.#sql.exec('CREATE TABLE IF NOT EXISTS server_key (publicKey TEXT, privateKey TEXT)');
      this.#keys = this.#sql
        .exec('SELECT publicKey, privateKey FROM server_key ORDER BY rowid')
        .toArray() as ServerKey[];
    }
    return this.#keys[0];
  }
}
