/** Runs the acceptance suite for the key-value stores of `flotilla/storage`, and for the encrypted example. */
import 'fake-indexeddb/auto';
import { createMemoryStore, type KeyValueStore, openIndexedDbStore } from 'flotilla/storage';
import { keyValueHarness, storageAcceptance } from 'flotilla/testing';
import { describe, expect, test } from 'vitest';
import { encryptedStore } from '../../../examples/encrypted-storage/encrypted-store.ts';

let databases = 0;

describe.each<[string, () => KeyValueStore | Promise<KeyValueStore>]>([
  ['the IndexedDB key-value store', () => openIndexedDbStore(`key-value acceptance ${++databases}`)],
  ['the encrypted store of the example', () => encryptedStore(createMemoryStore(), 'a passphrase')],
])('%s', (_, open) => {
  for (const accepted of storageAcceptance(async () => keyValueHarness(await open())))
    test(accepted.name, () => accepted.run());
});

test('the suite fails for a store that ignores deletions', async () => {
  const cases = storageAcceptance(() => {
    const inner = createMemoryStore();
    return keyValueHarness({ ...inner, write: (changes) => inner.write(changes.filter(({ value }) => value)) });
  });
  const runAll = async (): Promise<void> => {
    for (const accepted of cases) await accepted.run();
  };
  await expect(runAll()).rejects.toThrow();
});
