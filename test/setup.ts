/** Property tests use a fixed seed, so every run has the same cases. Set `FC_SEED` to use another seed. */
import { IDBFactory } from 'fake-indexeddb';
import * as fc from 'fast-check';
import { afterAll, afterEach, vi } from 'vitest';
import { releaseCrypto } from './seeded-crypto.ts';

fc.configureGlobal({ seed: Number(process.env.FC_SEED ?? 1) });

// Test files share a process, so each gets a fresh IndexedDB that has no databases of other files.
if ('indexedDB' in globalThis) globalThis.indexedDB = new IDBFactory();

afterEach(releaseCrypto);
afterAll(releaseCrypto);

// A stub must not reach the next file: `fake-indexeddb/auto`, for example, would install itself on a stubbed `window`.
afterAll(() => {
  vi.unstubAllGlobals();
  vi.unstubAllEnvs();
  vi.useRealTimers();
  // `developmentMode` would take a machine of the next file for an edit of one with the same name.
  Reflect.deleteProperty(globalThis, Symbol.for('flotilla.development'));
});
