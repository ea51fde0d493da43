import { expect, test } from 'vitest';
import { emptyState } from '../../src/core/initial-state.ts';
import { encodeStart } from '../../src/storage/record-format.ts';
import { importReleased } from './released-code.ts';

test('release 0.2.0 reads a start record that has a digest', async () => {
  const old = (await importReleased('storage/record-format.js')) as { decodeStart(record: Uint8Array): unknown };
  const { start } = emptyState([]);
  const digest = { index: 3, time: 1_700_000_000_000, form: 1, substitute: 0, digest: 5 };
  expect(old.decodeStart(encodeStart({ start, digest }))).toEqual(start);
});
