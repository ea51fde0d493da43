/**
 * A reducer is edited under the same version, deployed, and rolled back. With fingerprints, no acknowledged command is
 * lost, whoever runs the edit. The full tier also runs each story without them, where receipts notice the edit.
 */
import { describe, expect, test } from 'vitest';
import { openCluster } from '../../../toolkit/testing/index.ts';
import { someOf } from '../../cases.ts';
import { type Application, lostIn, rows } from './edit-stories.ts';
import { type ListMachine, plain } from './lists.ts';

/** A list that rejects items above a length. The edits change that limit. */
const limitedTo = (limit: number, hasFingerprint: boolean): ListMachine =>
  plain('0', {
    initial: [],
    apply(items, item) {
      if (item.length > limit) throw new Error('too long');
      return { state: [...items, item], result: '' };
    },
    ...(hasFingerprint && { version: 1001, fingerprint: String(limit).repeat(5) }),
  });

const lists = (hasFingerprint: boolean): Application<string[], string> => ({
  openCluster,
  tight: limitedTo(10, hasFingerprint),
  original: limitedTo(20, hasFingerprint),
  loose: limitedTo(30, hasFingerprint),
  add: (text) => text,
  has: (items, text) => items.includes(text),
});

describe.each(someOf(rows))('an edit in $who', (row) => {
  test('C21 loses no command', async () => {
    expect(await lostIn(row, lists(true))).toEqual([]);
  });

  test.runIf(process.env.CASES === 'all')('C42 loses no command without fingerprints either', async () => {
    expect(await lostIn(row, lists(false))).toEqual([]);
  });
});
