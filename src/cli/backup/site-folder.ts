/**
 * The backup folder of a hosting Worker. It has the layout of `backup-folder.ts` and `server-keys.ts`, and also:
 *
 *     site.json        the site's address, size limit and inventory, and the Worker's keys from before a restore
 *     inventory.json   the inventory again, because a partial copy may lack either file
 *     generations/     see `generations.ts`
 *     .gitignore       keeps the whole folder out of Git
 */
import { decodeText } from '../../../signaling-server/operations/text-encoding.ts';
import { invalid } from '../../arguments.ts';
import { decompressBackup } from '../../storage/compressed-backup.ts';
import { hostIdOf } from '../../identity/host-keys.ts';
import { type GroupId, type HostId, hostOf } from '../../ids.ts';
import { BackupFolder } from '../../server/hosting/backup/backup-folder.ts';
import type { OpenedBackup } from '../../server/hosting/backup/folder-content.ts';
import { type Site, siteFormat } from '../../server/hosting/backup/site-transfer.ts';
import { readBytes, writeDurably } from '../../server/hosting/catalog/server-files.ts';
import {
  backedUpHostKey,
  backedUpServerKey,
  bytesOfKey,
  checkKeys,
  includesKey,
  type KeyRing,
  type KeyText,
  withoutRepeats,
} from '../../server/hosting/catalog/server-keys.ts';
import { readFile } from '../../server/hosting/recovery/store-replay.ts';
import { diskFiles } from '../../server/node/disk-files.ts';
import { BackupFile } from '../../storage/read-backup.ts';
import { type Inventory, isInventory } from './inventory.ts';

const siteFile = 'site.json';
const inventoryFile = 'inventory.json';

interface SiteFile {
  readonly format: string;
  readonly origin: string;
  readonly maxGroupBytes: number;
  readonly formerKeys: KeyRing;
  /** Absent if release 0.8.0 has made the last backup. */
  readonly inventory?: unknown;
}

/** The site that a folder was written for. A folder of `flotilla serve --backup` has only the keys. */
export interface SavedSite extends Partial<Pick<SiteFile, 'origin' | 'maxGroupBytes'>> {
  readonly keys: KeyRing;
}

export const shareKey = (one: KeyRing, other: KeyRing): boolean =>
  one.server.some((key) => includesKey(other.server, key)) || one.host.some((key) => includesKey(other.host, key));

export const hostIdsOf = ({ host }: KeyRing): Promise<readonly HostId[]> =>
  Promise.all(host.map((key) => hostIdOf(bytesOfKey(key).publicKey)));

/**
 * Verifies an exported store.
 * @param hosts the hosts that may have exported it; empty if they are unknown
 * @throws Error if it is damaged, or belongs to another group or site
 */
export async function verifyStore(store: Blob, group: GroupId, hosts: readonly HostId[]): Promise<OpenedBackup> {
  const file = await BackupFile.open(store);
  const { record } = file;
  if (record.group !== group) throw new Error('it belongs to another group');
  if (hosts.length > 0 && !hosts.includes(hostOf(record.member))) throw new Error('it belongs to another site');
  return { ...(await readFile(file)), record };
}

const damaged = (path: string): Error =>
  invalid(`${path} is damaged, or from a newer version of Flotilla: use an intact copy, or move it away`);

export class SiteFolder extends BackupFolder {
  constructor(path: string) {
    super(diskFiles, path);
  }

  /** @throws RaftError INVALID_ARGUMENT if a file is damaged */
  async readSite(): Promise<SavedSite> {
    const { formerKeys, ...site } = (await this.#readSiteFile()) ?? { formerKeys: { server: [], host: [] } };
    const ringOf = (current: KeyText | null, former: readonly KeyText[]): readonly KeyText[] =>
      current === null ? [] : withoutRepeats([current, ...former]);
    const server = ringOf(await backedUpServerKey(this.files, this.path), formerKeys.server);
    const host = ringOf(await backedUpHostKey(this.files, this.path), formerKeys.host);
    return { ...site, keys: { server, host } };
  }

  async #readSiteFile(): Promise<SiteFile | null> {
    const path = this.pathOf(siteFile);
    const bytes = await readBytes(this.files, path);
    if (bytes === null) return null;
    try {
      const site = JSON.parse(decodeText(bytes)) as SiteFile;
      await checkKeys(site.formerKeys);
      if (site.format === siteFormat && URL.canParse(site.origin) && site.maxGroupBytes > 0) return site;
    } catch {
      // The advice is the same for any damage.
    }
    throw damaged(path);
  }

  /**
   * Returns the later copy of the inventory, or null if the folder has none.
   * @throws RaftError INVALID_ARGUMENT if it has only damaged ones
   */
  async readInventory(): Promise<Inventory | null> {
    const site = await this.#readSiteFile();
    const first = site?.inventory;
    const file = await readBytes(this.files, this.pathOf(inventoryFile));
    const second: unknown = file && (await new Response(decodeText(file)).json().catch(() => null));
    const [latest] = [first, second].filter(isInventory).sort((one, other) => other.sequence - one.sequence);
    if (latest === undefined) {
      if (first === undefined && file === null) return null;
      throw damaged(this.pathOf(file === null ? siteFile : inventoryFile));
    }
    // Release 0.8.0 drops the first copy, and saves stores without updating the second.
    return site !== null && first === undefined ? { ...latest, isFinal: false } : latest;
  }

  /** Returns whether `.gitignore` says that the folder was written with an inventory. */
  async mentionsInventory(): Promise<boolean> {
    const bytes = await readBytes(this.files, this.pathOf('.gitignore'));
    return bytes !== null && decodeText(bytes).includes(inventoryFile);
  }

  /** Returns the topics of each deleted group. The inventory stands in for a tombstone that a copy has left out. */
  async tombstones(inventory: Inventory | null): Promise<ReadonlyMap<GroupId, readonly string[]>> {
    const tombstones = new Map(inventory?.tombstones);
    for (const id of await this.deletedGroups()) if (!tombstones.has(id)) tombstones.set(id, await this.tombstone(id));
    return tombstones;
  }

  /** Creates the folder, readable by this user only, and stores the keys and the inventory of a site. */
  async writeSite(origin: string, { keys, maxGroupBytes }: Site, inventory: Inventory): Promise<void> {
    const write = (name: string, text: string): Promise<void> =>
      writeDurably(this.files, this.pathOf(name), [new TextEncoder().encode(`${text}\n`)]);
    await this.files.makeFolder(this.path);
    await write(
      '.gitignore',
      `# This backup contains private keys and the secret of every group in ${inventoryFile}.\n*`,
    );
    const [serverKey, ...server] = keys.server;
    const [hostKey, ...host] = keys.host;
    // A key that is about to be replaced is a former one by now, so this order never loses it.
    const site: SiteFile = { format: siteFormat, origin, maxGroupBytes, formerKeys: { server, host }, inventory };
    await write(siteFile, JSON.stringify(site));
    await write('server-key.json', JSON.stringify(serverKey));
    await write('host-key.json', JSON.stringify(hostKey));
    await write(inventoryFile, JSON.stringify(inventory));
  }

  /**
   * Reads a store into memory, where its many small records are read faster. Decompresses it if necessary.
   * @throws Error if it is missing, or has more than `maxBytes`
   */
  async loadStore(name: string, maxBytes: number = Number.POSITIVE_INFINITY): Promise<Blob> {
    const checked = (file: Blob | null): Blob => {
      if (file === null) throw new Error('it is missing');
      if (file.size <= maxBytes) return file;
      throw new Error(`its ${file.size} bytes are too many for the Worker's maxGroupBytes`);
    };
    const file = checked(await this.files.open(this.pathOf(name)));
    return checked(await decompressBackup(new Blob([await file.arrayBuffer()])));
  }
}
