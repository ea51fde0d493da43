/**
 * The two private keys of a server, and their copies in the backup folder. The server key is part of the address that
 * applications are configured with. The host key is the device by which access-controlled groups know the server. A
 * server with a new disk needs both, so a copy is never overwritten with a different key.
 */
import { join } from 'node:path';
import { decodeText } from '../../../../signaling-server/operations/text-encoding.ts';
import { fromBase64Url, toBase64Url } from '../../../encoding/base64url.ts';
import { RaftError } from '../../../errors.ts';
import { identityOf, type KeyBytes } from '../../../identity/host-keys.ts';
import {
  makeServerKey,
  openFromPage,
  encryptForServer,
  type ServerKey,
} from '../../../features/server-client/server-public-key.ts';
import type { LevelDatabase } from '../../../storage/key-value/leveldb.ts';
import { readBytes, type ServerFiles, writeDurably } from './server-files.ts';

export const serverKeyNote = 'key of the server';

/** Both halves of a key pair, as text. */
export type KeyText = ServerKey;

interface KeyKind {
  readonly name: string;
  /** Rejects unless the two halves form a valid pair. */
  check(key: KeyText): Promise<unknown>;
}

export const bytesOfKey = ({ publicKey, privateKey }: KeyText): KeyBytes => ({
  publicKey: fromBase64Url(publicKey).slice(),
  privateKey: fromBase64Url(privateKey).slice(),
});

export const textOfKey = ({ publicKey, privateKey }: KeyBytes): KeyText => ({
  publicKey: toBase64Url(publicKey),
  privateKey: toBase64Url(privateKey),
});

/** Removes the later occurrences of each key. */
export const withoutRepeats = (keys: readonly KeyText[]): readonly KeyText[] =>
  keys.filter((key, i) => !includesKey(keys.slice(0, i), key));

const serverKind: KeyKind = {
  name: 'server-key',
  check: async (key) => openFromPage(key, await encryptForServer(key.publicKey, new Uint8Array(1))),
};
const hostKind: KeyKind = { name: 'host-key', check: (key) => identityOf(bytesOfKey(key)) };

type KeyFile =
  | { readonly state: 'missing' }
  | { readonly state: 'damaged'; readonly bytes: Uint8Array }
  | { readonly state: 'valid'; readonly key: KeyText };

async function readKeyFile(files: ServerFiles, path: string, kind: KeyKind): Promise<KeyFile> {
  const bytes = await readBytes(files, path);
  if (bytes === null) return { state: 'missing' };
  try {
    const { publicKey, privateKey } = JSON.parse(decodeText(bytes)) as KeyText;
    await kind.check({ publicKey, privateKey });
    return { state: 'valid', key: { publicKey, privateKey } };
  } catch {
    return { state: 'damaged', bytes };
  }
}

/**
 * Reads a key file from a backup folder. Returns null if it is missing.
 * @throws RaftError INVALID_ARGUMENT for a damaged file
 */
async function readKey(files: ServerFiles, folder: string, kind: KeyKind): Promise<KeyText | null> {
  const path = join(folder, `${kind.name}.json`);
  const file = await readKeyFile(files, path, kind);
  if (file.state !== 'damaged') return file.state === 'valid' ? file.key : null;
  const remedy = 'replace it with an intact copy, or move it away to start with a new key';
  throw new RaftError('INVALID_ARGUMENT', `the key file ${path} is empty or damaged: ${remedy}`);
}

/**
 * Returns the server key in a backup folder, or null if the folder has none.
 * @throws RaftError INVALID_ARGUMENT for a damaged file
 */
export const backedUpServerKey = (files: ServerFiles, folder: string): Promise<ServerKey | null> =>
  readKey(files, folder, serverKind);

/** Like `backedUpServerKey`, for the host key. */
export const backedUpHostKey = (files: ServerFiles, folder: string): Promise<KeyText | null> =>
  readKey(files, folder, hostKind);

/** All keys of a server. Each list starts with the current key, and continues with those from before a restore. */
export interface KeyRing {
  readonly server: readonly KeyText[];
  readonly host: readonly KeyText[];
}

/** Rejects unless the two halves of each key form a valid pair. */
export async function checkKeys({ server, host }: KeyRing): Promise<void> {
  await Promise.all([...server.map((key) => serverKind.check(key)), ...host.map((key) => hostKind.check(key))]);
}

export const includesKey = (keys: readonly KeyText[], key: KeyText): boolean =>
  keys.some(({ publicKey }) => publicKey === key.publicKey);

/**
 * Gives a new database the host key from a backup folder, if the folder has one. Call it before a host is opened.
 * @throws RaftError INVALID_ARGUMENT for a damaged file
 */
export async function adoptHostKey(database: LevelDatabase, files: ServerFiles, folder: string): Promise<void> {
  const key = await readKey(files, folder, hostKind);
  // Keep the current key if the database has groups, for example from `flotilla member`: their members belong to it.
  if (key !== null && (await database.groupIds()).length === 0) await database.replaceHostKey(bytesOfKey(key));
}

/** Returns the server key in the database, or null if no server has used the database yet. */
export async function storedServerKey(database: LevelDatabase): Promise<ServerKey | null> {
  return JSON.parse((await database.note(serverKeyNote)) ?? 'null') as ServerKey | null;
}

/**
 * Stores the server key in the database, and returns it.
 * @param key the key to store, or null to generate one
 * @param isPostponed whether the key is stored only with the database's next write
 */
export async function storeServerKey(
  database: LevelDatabase,
  key: ServerKey | null,
  isPostponed = false,
): Promise<ServerKey> {
  const stored = key ?? (await makeServerKey());
  await database.writeNotes([[serverKeyNote, JSON.stringify(stored)]], isPostponed);
  return stored;
}

export interface KeyBackupResult {
  /** Whether the folder has another server's keys. Ours are then stored next to them under different names. */
  readonly isForeign: boolean;
  /** Damaged files that were replaced. Their content is kept under the same path with the suffix `.damaged`. */
  readonly replaced: readonly string[];
}

/** Copies both keys into the backup folder. */
export async function backUpKeys(
  files: ServerFiles,
  folder: string,
  serverKey: ServerKey,
  hostBytes: KeyBytes,
): Promise<KeyBackupResult> {
  const replaced: string[] = [];
  /** Writes a key file unless a valid one exists. Returns false if the existing file holds a different key. */
  const store = async (kind: KeyKind, key: KeyText, suffix: string): Promise<boolean> => {
    const path = join(folder, `${kind.name}${suffix}.json`);
    const file = await readKeyFile(files, path, kind);
    if (file.state === 'valid') return file.key.publicKey === key.publicKey;
    if (file.state === 'damaged') {
      if (file.bytes.byteLength > 0) await writeDurably(files, `${path}.damaged`, [file.bytes]);
      replaced.push(path);
    }
    await writeDurably(files, path, [new TextEncoder().encode(JSON.stringify(key))]);
    return true;
  };
  const hostKey = textOfKey(hostBytes);
  const isOurs = (await store(serverKind, serverKey, '')) && (await store(hostKind, hostKey, ''));
  if (!isOurs) {
    const suffix = `.${hostKey.publicKey.slice(0, 8)}`;
    await store(serverKind, serverKey, suffix);
    await store(hostKind, hostKey, suffix);
  }
  return { isForeign: !isOurs, replaced };
}
