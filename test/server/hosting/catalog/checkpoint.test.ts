/** The order and the encoding of the checkpoints that carry permissions across a restore. */
import { expect, test } from 'vitest';
import { FieldReader } from '../../../../src/encoding/field-reader.ts';
import {
  checkpointFields,
  latestOf,
  readCheckpoint,
  type RightsCheckpoint,
} from '../../../../src/server/hosting/catalog/checkpoint.ts';
import { groupId } from '../fixture.ts';

const first: RightsCheckpoint = { generation: [], index: 5, version: null, table: null };
const longer = { ...first, index: 6, version: 1, table: Uint8Array.of(1) };
const recovered = { ...first, generation: [{ id: groupId('R'), index: 2, term: 1 }], index: 3 };

test.each([
  ['a longer log', longer],
  ['a later generation with a shorter log', recovered],
])('%s is the latest in either order', (_, latest) => {
  expect(latestOf(null, first, latest, null)).toBe(latest);
  expect(latestOf(latest, first)).toBe(latest);
});

test('the first checkpoint wins a tie', () => {
  expect(latestOf(first, { ...first })).toBe(first);
});

test.each([first, longer, recovered])('decodes the checkpoint at $index as it was encoded', (checkpoint) => {
  expect(readCheckpoint(new FieldReader(checkpointFields(checkpoint)))).toEqual(checkpoint);
});
