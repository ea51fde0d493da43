/** Jest's jsdom environment has no `TextEncoder` and no `TextDecoder`. `e2e/packages.spec.ts` runs Jest itself. */
import { expect, test, vi } from 'vitest';

const entries = {
  flotilla: () => import('../../src/index.ts'),
  'flotilla/core': () => import('../../src/core/index.ts'),
  'flotilla/devtools': () => import('../../toolkit/devtools/index.ts'),
  'flotilla/linearizability': () => import('../../toolkit/linearizability/index.ts'),
  'flotilla/machines': () => import('../../src/machines/index.ts'),
  'flotilla/storage': () => import('../../src/storage/key-value/index.ts'),
  'flotilla/transport': () => import('../../src/transport/custom/index.ts'),
};

test.for(Object.entries(entries))('%s can be imported without text codecs', async ([, load]) => {
  // This package constructs both when it is imported. Our build replaces them, but the source does not.
  await import('@msgpack/msgpack');
  vi.stubGlobal('TextEncoder', undefined);
  vi.stubGlobal('TextDecoder', undefined);
  await expect(load()).resolves.toBeTypeOf('object');
});
