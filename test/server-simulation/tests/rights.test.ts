/** Tests the server simulation's model of the highest role that a browser can have. */
import { expect, test } from 'vitest';
import { type ModelRole, Rights } from '../model/rights.ts';

test.each<[link: string, ceiling: ModelRole, text: string | null]>([
  ["a room's name", 'editor', null],
  ["an owners' invite", 'none', '#invite'],
])('after a demotion to editor, %s grants at most the role %s', (_, ceiling, text) => {
  const rights = new Rights();
  const link = rights.addLink({ text, role: 'owner', isSingleUse: false, until: Infinity, knownAt: 0 });
  const acknowledgement = { at: 2, storedAt: 2, isCopied: true, mayBeLost: false };
  rights.restrict({ browser: 'demoted', role: 'editor', proposedAt: 1, acknowledgement }, true);
  rights.present('newcomer', link, 3, 3);
  expect(rights.ceiling('newcomer', 4)).toBe(ceiling);
});
