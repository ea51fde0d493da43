/** The status message for end users while too few browsers are online. */
import { expect, test } from 'vitest';
import type { AbsentMember } from '../../src/group/replica.ts';
import { describeMissingVoters } from '../../src/group/cause-sentences.ts';
import type { NodeId } from '../../src/ids.ts';

const now = new Date(2026, 4, 3, 9, 30).getTime();
const away = (name: string | null, since: Date | null): AbsentMember => ({
  id: 'x' as NodeId,
  name,
  since: since?.getTime() ?? null,
});

test('names the offline browser, the time it went offline, and how to continue', () => {
  const ann = away('Ann', new Date(2026, 4, 3, 8, 4));
  expect(describeMissingVoters([ann], 1, now)).toBe(
    "waiting for Ann's browser, offline since 08:04: reopen this page there to continue",
  );
});

test('includes the date if the browser went offline on an earlier day', () => {
  const ann = away('Ann', new Date(2026, 4, 2, 18, 4));
  expect(describeMissingVoters([ann], 1, now)).toContain("Ann's browser, offline since 2 May, 18:04:");
});

test('states how many of the offline browsers are needed, with or without their names', () => {
  const all = [away('Ann', new Date(2026, 4, 3, 8, 4)), away(null, null)];
  expect(describeMissingVoters(all, 1, now)).toBe(
    'waiting for Ann (offline since 08:04) or someone else to open this page in the browser they used before, so that changes can be saved',
  );
  expect(describeMissingVoters([away(null, null)], 1, now)).toMatch(/^waiting for another browser: /);
});
