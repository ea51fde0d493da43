/** Databases that pages of a release had in IndexedDB, as JSON. */

export interface RecordedDatabase {
  readonly name: string;
  readonly version: number;
  readonly tables: Readonly<Record<string, readonly (readonly [key: IDBValidKey, value: RecordedValue])[]>>;
}

/** Bytes, blobs and keys are base64. `items` and `fields` are an array and an object that contain those. */
type RecordedValue =
  | { readonly bytes: string }
  | { readonly blob: string }
  | { readonly items: readonly RecordedValue[] }
  | { readonly fields: Readonly<Record<string, RecordedValue>> }
  | { readonly publicKey: string; readonly privateKey: string }
  | { readonly value: unknown };

/**
 * Recreates the recorded databases under their original names. Tests also evaluate this function in pages, so it must
 * be self-contained.
 * @param recorded a list of `RecordedDatabase` as JSON
 */
export async function restoreDatabases(recorded: string, factory: IDBFactory = indexedDB): Promise<void> {
  const bytesOf = (text: string): Uint8Array<ArrayBuffer> => Uint8Array.from(atob(text), (one) => one.charCodeAt(0));
  const valueOf = async (stored: RecordedValue): Promise<unknown> => {
    if ('bytes' in stored) return bytesOf(stored.bytes);
    if ('blob' in stored) return new Blob([bytesOf(stored.blob)]);
    if ('value' in stored) return stored.value;
    if ('items' in stored) return Promise.all(stored.items.map(valueOf));
    if ('fields' in stored) {
      const fields = Object.entries(stored.fields).map(async ([name, field]) => [name, await valueOf(field)] as const);
      return Object.fromEntries(await Promise.all(fields));
    }
    const [publicKey, privateKey] = await Promise.all([
      crypto.subtle.importKey('raw', bytesOf(stored.publicKey), 'Ed25519', true, ['verify']),
      crypto.subtle.importKey('pkcs8', bytesOf(stored.privateKey), 'Ed25519', false, ['sign']),
    ]);
    return { publicKey, privateKey };
  };
  for (const { name, version, tables } of JSON.parse(recorded) as RecordedDatabase[]) {
    const database = await new Promise<IDBDatabase>((resolve, reject) => {
      const request = factory.open(name, version);
      request.onupgradeneeded = () => {
        for (const table of Object.keys(tables)) request.result.createObjectStore(table);
      };
      request.onsuccess = () => resolve(request.result);
      request.onerror = () => reject(request.error ?? new Error(`${name} was not made`));
    });
    for (const [table, records] of Object.entries(tables)) {
      const values = await Promise.all(records.map(([, value]) => valueOf(value)));
      await new Promise((resolve, reject) => {
        const transaction = database.transaction(table, 'readwrite');
        records.forEach(([key], at) => transaction.objectStore(table).put(values[at], key));
        transaction.oncomplete = resolve;
        transaction.onerror = reject;
      });
    }
    database.close();
  }
}
