import { expect, test } from 'vitest';
import { FieldReader } from '../../src/encoding/field-reader.ts';
import {
  maxNotices,
  noticeFields,
  readNotices,
  type SignOutNotice,
  supersedes,
} from '../../src/identity/sign-out-notice.ts';
import { group, record } from '../storage/fixtures.ts';

const { member } = record(group);
const started: SignOutNotice = { member, incarnation: 1, sequence: 1, phase: 'started' };

test('V11 notices are ordered by incarnation, then by completion, then by sequence', () => {
  const ordered: SignOutNotice[] = [
    started,
    { ...started, sequence: 2, phase: 'cancelled' },
    { ...started, sequence: 3 },
    { ...started, sequence: 2, phase: 'completed' },
    { member, incarnation: 2, sequence: 0, phase: 'cancelled' },
  ];
  for (const [i, one] of ordered.entries()) {
    expect(ordered.map((other) => supersedes(one, other))).toEqual(ordered.map((_, j) => i > j));
  }
});

test('rejects an unknown phase, and too many notices', () => {
  const read = (count: number) =>
    readNotices(new FieldReader(noticeFields(Array.from({ length: count }, () => started))));
  expect(read(maxNotices)).toHaveLength(maxNotices);
  expect(() => read(maxNotices + 1)).toThrow(RangeError);
  expect(() => readNotices(new FieldReader([member, 1, 1, 3]))).toThrow(RangeError);
});
