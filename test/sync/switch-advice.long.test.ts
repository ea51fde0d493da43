/** The console's advice when a browser opens another user's personal link. */
import { expect, test } from 'vitest';
import { personalLinks } from '../../src/group/personal-links.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { trackSync } from '../../src/sync/track-sync.ts';
import { openCluster } from '../../toolkit/testing/index.ts';
import { collectWarnings } from '../warnings.ts';

const machine = defineMachine({ name: 'none', initial: 0, may: 'editor', apply: (state) => ({ state, result: null }) });

test.each([
  ['has no options', [{}], false],
  ['gets the option in a later call', [{ people: false }, { people: true }], false],
  ['has turned the option off', [{ people: false }, {}], true],
  ['has lost the option', [{ people: true }, { people: false }], true],
  ['does not exist', [], true],
])('advises `people` only if it is off: the tracker %s', async (_, calls, isAdvised) => {
  const warnings = collectWarnings();
  const cluster = await openCluster({ machine, outbox: true });
  const [, ben = expect.fail(), cy = expect.fail()] = cluster.members;
  const created = personalLinks(ben.group).create();
  await cluster.advance(5000);
  await cy.join((await created).link);
  await cluster.until('the report', ({ unusedInvite }) => unusedInvite !== undefined, [cy]);
  for (const options of calls) trackSync(cy.group, options);
  await cluster.advance(10_000);
  expect(cy.group.status().unusedInvite?.message).not.toContain('people');
  const texts = ['personal link of another user', ...(isAdvised ? ['`people: false`'] : [])];
  expect(warnings).toEqual(texts.map((text): unknown => expect.stringContaining(text)));
});
