/** Updates the `keys` field of a stored group: its invite keys, group secrets and lost restrictions. */
import { type GroupKeys, noKeys } from '../../identity/stored-keys.ts';
import type { GroupId } from '../../ids.ts';
import { SerialQueue } from '../../queue.ts';
import type { Database } from '../../storage/database.ts';

export class KeyStore {
  readonly #database: Pick<Database, 'group' | 'updateGroup'>;
  readonly #group: GroupId;
  readonly #updates = new SerialQueue();

  constructor(database: Pick<Database, 'group' | 'updateGroup'>, group: GroupId) {
    this.#database = database;
    this.#group = group;
  }

  async read(): Promise<GroupKeys> {
    return (await this.#database.group(this.#group))?.keys ?? noKeys;
  }

  /**
   * Applies `change` to the stored keys. Re-reads the record first, because another tab may have changed it. Does
   * nothing if the group is no longer stored.
   */
  update(change: (keys: GroupKeys) => GroupKeys): Promise<void> {
    return this.#updates.run(async () => {
      const stored = await this.#database.group(this.#group);
      if (stored !== null) await this.#database.updateGroup(this.#group, { keys: change(stored.keys ?? noKeys) });
    });
  }
}
