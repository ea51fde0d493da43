/** The keys of single groups in a database of `openDatabase`. They are notes, which earlier releases ignore. */
import { fromBase64Url, toBase64Url } from '../../encoding/base64url.ts';
import { type HostIdentity, identityOf, makeKeyBytes } from '../../identity/host-keys.ts';
import type { GroupId, HostId } from '../../ids.ts';
import { type FormerServer, groupHash, type GroupIdentities } from '../group-identities.ts';
import type { BaseLevelDatabase, Notes } from './leveldb-base.ts';

const keysPrefix = 'identity.keys.';
const groupPrefix = 'identity.group.';
const tracePrefix = 'identity.deleted.';

/** Returns the notes that give the group with this `groupHash` a new identity. */
async function renewal(hash: string): Promise<Notes> {
  const bytes = await makeKeyBytes();
  const { host } = await identityOf(bytes);
  return [
    [keysPrefix + host, `${toBase64Url(bytes.privateKey)} ${toBase64Url(bytes.publicKey)}`],
    [groupPrefix + hash, host],
    [tracePrefix + hash, null],
  ];
}

export class StoredIdentities implements GroupIdentities {
  readonly isCustom = true;
  readonly #database: BaseLevelDatabase;

  constructor(database: BaseLevelDatabase) {
    this.#database = database;
  }

  async current(group: GroupId): Promise<HostIdentity> {
    const host = await this.#database.note(groupPrefix + (await groupHash(group)));
    return (host === null ? null : await this.find(host as HostId)) ?? this.#database;
  }

  async find(host: HostId): Promise<HostIdentity | null> {
    const [privateKey, publicKey] = (await this.#database.note(keysPrefix + host))?.split(' ').map(fromBase64Url) ?? [];
    return privateKey && publicKey
      ? identityOf({ privateKey: privateKey.slice(), publicKey: publicKey.slice() })
      : null;
  }

  async removeAndRenew(group: GroupId): Promise<void> {
    await this.#database.removeWithNotes(group, await renewal(await groupHash(group)));
  }

  async removeAndTrace(group: GroupId, server: FormerServer): Promise<void> {
    await this.#database.removeWithNotes(group, [[tracePrefix + (await groupHash(group)), JSON.stringify(server)]]);
  }

  async renewDeleted(isCovered: (server: FormerServer) => boolean): Promise<void> {
    const stored = new Set(await Promise.all((await this.#database.groupIds()).map(groupHash)));
    for (const [key, text] of await this.#database.notes(tracePrefix)) {
      const hash = key.slice(tracePrefix.length);
      if (stored.has(hash) || !isCovered(JSON.parse(text) as FormerServer)) continue;
      await this.#database.writeNotes(await renewal(hash));
    }
  }
}
