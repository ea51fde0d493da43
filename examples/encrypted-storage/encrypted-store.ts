import type { KeyValueChange, KeyValueStore } from 'flotilla/storage';

export class WrongPassphraseError extends Error {
  override readonly name = 'WrongPassphraseError';
}

/** The record with the salt and a value that verifies the passphrase. All other records start with `prefix`. */
const header = 'header';
const prefix = 'data/';
const saltBytes = 16;
const ivBytes = 12;
const iterations = 600_000;

const utf8 = (text: string) => new TextEncoder().encode(text);
const random = (length: number) => crypto.getRandomValues(new Uint8Array(length));

function concat(one: Uint8Array, other: Uint8Array): Uint8Array {
  const both = new Uint8Array(one.length + other.length);
  both.set(one);
  both.set(other, one.length);
  return both;
}

async function deriveKey(passphrase: string, salt: Uint8Array): Promise<CryptoKey> {
  const base = await crypto.subtle.importKey('raw', utf8(passphrase.normalize()), 'PBKDF2', false, ['deriveKey']);
  const pbkdf2 = { name: 'PBKDF2', hash: 'SHA-256', salt: new Uint8Array(salt), iterations };
  return crypto.subtle.deriveKey(pbkdf2, base, { name: 'AES-GCM', length: 256 }, false, ['encrypt', 'decrypt']);
}

// The record's name is authenticated with its value, so a value that is moved to another name fails to decrypt.
async function encrypt(key: CryptoKey, name: string, value: Uint8Array): Promise<Uint8Array> {
  const gcm = { name: 'AES-GCM', iv: random(ivBytes), additionalData: utf8(name) };
  return concat(gcm.iv, new Uint8Array(await crypto.subtle.encrypt(gcm, key, new Uint8Array(value))));
}

async function decrypt(key: CryptoKey, name: string, record: Uint8Array): Promise<Uint8Array> {
  const bytes = new Uint8Array(record);
  const gcm = { name: 'AES-GCM', iv: bytes.subarray(0, ivBytes), additionalData: utf8(name) };
  return new Uint8Array(await crypto.subtle.decrypt(gcm, key, bytes.subarray(ivBytes)));
}

/** Derives the key and verifies it. In an empty store, this sets the passphrase. */
async function unlock(inner: KeyValueStore, passphrase: string): Promise<CryptoKey> {
  const stored = await inner.get(header);
  if (stored === undefined) {
    if ((await inner.keys('', '~')).length > 0) throw new Error('the store has data, but no encryption header');
    const salt = random(saltBytes);
    const key = await deriveKey(passphrase, salt);
    await inner.write([{ key: header, value: concat(salt, await encrypt(key, header, new Uint8Array())) }]);
    return key;
  }
  const key = await deriveKey(passphrase, stored.subarray(0, saltBytes));
  await decrypt(key, header, stored.subarray(saltBytes)).catch(() => {
    throw new WrongPassphraseError('wrong passphrase');
  });
  return key;
}

/** Wraps a store so that all values are encrypted with AES-GCM, under a key that is derived from a passphrase. */
export function encryptedStore(inner: KeyValueStore, passphrase: string): KeyValueStore {
  // Unlock on first use. `openDatabase` holds its lock by then, so two tabs cannot both write a header.
  let unlocked: Promise<CryptoKey> | undefined;
  const secret = () => (unlocked ??= unlock(inner, passphrase));
  const encryptChange = async ({ key, value }: KeyValueChange): Promise<KeyValueChange> => ({
    key: prefix + key,
    value: value && (await encrypt(await secret(), prefix + key, value)),
  });
  return {
    isInMemory: inner.isInMemory,
    async get(name) {
      const key = await secret();
      const record = await inner.get(prefix + name);
      if (record === undefined) return undefined;
      return decrypt(key, prefix + name, record).catch(() => {
        throw new Error(`the record ${name} was modified or damaged`);
      });
    },
    keys: async (from, to) => (await inner.keys(prefix + from, prefix + to)).map((key) => key.slice(prefix.length)),
    write: async (changes) => inner.write(await Promise.all(changes.map(encryptChange))),
    close: () => inner.close?.(),
  };
}
