/** Tests the network traffic of an idle group. */
import { expect, test } from './fixtures.ts';
import type { ListMember } from './library.ts';

/** Frames that a page has sent over all of its links. */
const framesSent = (member: ListMember): Promise<number> =>
  member.evaluate(async (group) =>
    (await group.diagnose()).peers.reduce((sum, { link }) => sum + (link?.framesSent ?? 0), 0),
  );

test('an idle group sends fewer frames while all its pages are hidden, and resumes when one becomes visible @long', async ({
  cluster,
  lists,
}) => {
  const group = await cluster({ members: 3, ...lists() });
  const [a, b, c] = group.members;
  const sent = async (): Promise<number> =>
    (await Promise.all(group.members.map(framesSent))).reduce((sum, count) => sum + count, 0);
  /** Measures the group's frames per second, over at least 20 frames. */
  const rate = async (): Promise<number> => {
    const before = await sent();
    const start = performance.now();
    let frames = 0;
    await expect.poll(async () => (frames = (await sent()) - before), { intervals: [50] }).toBeGreaterThanOrEqual(20);
    return (1000 * frames) / (performance.now() - start);
  };
  await expect.poll(rate).toBeGreaterThan(15);
  const hidden = await Promise.all([a, b, c].map((member) => member.hide()));
  await expect.poll(rate).toBeLessThan(8);
  expect(await b.propose('still here')).toBe(1);
  await hidden[1]?.undo();
  await expect.poll(rate).toBeGreaterThan(15);
  await expect(group).toHaveOneLeader();
});
