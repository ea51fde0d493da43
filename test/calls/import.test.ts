import { expect, test, vi } from 'vitest';

test('the library can be imported without browser globals, as on a server or in a unit test', async () => {
  // Node has a navigator of its own.
  vi.stubGlobal('navigator', undefined);
  expect(await import('../../src/index.ts')).toHaveProperty('defineMachine');
});
