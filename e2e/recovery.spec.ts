/** Tests forced recovery of a group that has lost its quorum. The recovered group keeps its invite. */
import { expect, test } from '../toolkit/playwright/index.ts';
import { append, listOf } from './registers.ts';

test('M21 M22 a tab force-recovers a group without a quorum, and the returning member joins the recovered group @long', async ({
  cluster,
}) => {
  const group = await cluster({ members: 2 });
  const [first, second] = group.members;
  await first.propose(append(1));
  await expect(group).toAgree();
  await second.close();
  expect(await first.propose(append(2))).toEqual([1, 2]);
  await first.close();

  await second.reopen();
  await expect.poll(async () => (await second.status()).noLeader).toMatch(/^waiting for /);
  await second.evaluate((lost) => lost.recover({ acceptDataLoss: true }));
  await second.reload();
  expect(await second.propose(append(3))).toEqual([1, 3]);

  await first.reopen();
  await group.until('the first is told', ({ phase }) => phase === 'stopped', [first]);
  expect((await first.status()).stopped).toMatchObject({ code: 'RECOVERED' });
  await first.reload();
  expect(await first.propose(append(4))).toEqual([1, 3, 4]);
  await expect(group).toAgree();
  expect(await listOf(second)).toEqual([1, 3, 4]);
});
