/** The machine versions whose upgrade entries encode `minDurableCopies` (D16). */
import { expect, test } from 'vitest';
import { decodeInvite } from '../../src/identity/invite.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { signalingUrl, Tabs } from '../host/tabs.ts';
import { collectWarnings } from '../warnings.ts';

const options = {
  name: 'counter',
  initial: 0,
  apply: (n: number, add: number) => ({ state: n + add, result: n + add }),
};
const first = defineMachine(options);
const versioned = (version: number) => defineMachine({ ...options, version, previous: first, migrate: (n) => n });

async function reopenedWith(version: number) {
  const tabs = new Tabs();
  const host = tabs.open(0);
  const created = await tabs.opened(host.create(first, signalingUrl));
  await tabs.outcome(created.propose(1));
  const invite = decodeInvite(created.invite);
  host.close();
  return { tabs, group: await tabs.outcome(tabs.open(0).join(versioned(version), invite)) };
}

test.each([65_520, 65_522, 65_529])(
  'D16 an upgrade to version %i is rejected, and changes nothing',
  async (version) => {
    const warnings = collectWarnings();
    const { tabs, group } = await reopenedWith(version);
    expect(warnings).toEqual([expect.stringContaining('reserved')]);
    const before = await tabs.outcome(group.barrier());
    await expect(tabs.outcome(group.upgrade())).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      outcome: 'not-done',
    });
    expect(await tabs.outcome(group.barrier())).toBe(before);
    expect(group.minDurableCopies).toBe(0);
  },
);

test.each([65_519, 65_530])('a group upgrades to version %i', async (version) => {
  const warnings = collectWarnings();
  const { tabs, group } = await reopenedWith(version);
  await tabs.outcome(group.upgrade());
  expect(await tabs.outcome(group.propose(1))).toBe(2);
  expect(warnings).toEqual([]);
});

test('a new group with a reserved version gets the minimum that it was created with', async () => {
  collectWarnings();
  const tabs = new Tabs();
  tabs.durability = 'strict';
  const group = await tabs.outcome(tabs.open(0).create(versioned(65_523), signalingUrl, { minDurableCopies: 1 }));
  expect(await tabs.outcome(group.propose(1))).toBe(1);
  expect(group.minDurableCopies).toBe(1);
});
