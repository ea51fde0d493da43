/** A group with a malicious read-only member. `npm run soak -- fuzz` runs the same test for longer. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { seededRandom } from '../../src/core/random.ts';
import { besiege } from './hostile-reader.ts';
import { cases } from '../cases.ts';

test(
  'M18 R23 a malicious reader cannot amplify traffic, block log compaction or depose the leader',
  { timeout: 30_000 },
  async () => {
    let payloads = 0;
    const attack = (seed: number): void => {
      payloads += besiege(seededRandom(seed)).sent.messages;
    };
    await fc.assert(fc.property(fc.nat(), attack), { numRuns: cases(10) });
    expect(payloads).toBeGreaterThan(1000);
  },
);
