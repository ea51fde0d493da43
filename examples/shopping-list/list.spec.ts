import { build, preview, type PreviewServer } from 'vite';
import { expect, test } from 'flotilla/playwright';
import { list } from './list.ts';

let site: PreviewServer;

test.beforeAll(async () => {
  await build();
  site = await preview({ preview: { port: 0 } });
});

test.afterAll(() => site.close());

test('items added during a network partition appear on every list after it heals', async ({ cluster }) => {
  const group = await cluster({
    machine: list,
    url: ({ signaling, invite }) => `${site.resolvedUrls?.local[0]}?signaling=${signaling}${invite ?? ''}`,
  });
  const [ann, ben, eve] = group.members;

  const partition = await group.partition([ann], [ben, eve]);
  for (const [{ page }, item] of [
    [ann, 'milk'],
    [ben, 'bread'],
  ] as const) {
    await page.getByLabel('Item').fill(item);
    await page.getByRole('button', { name: 'Add' }).click();
  }
  await expect(eve.page.getByRole('listitem')).toHaveText(['bread']);
  await partition.undo();

  await expect(group).toAgree();
  for (const { page } of [ann, ben, eve]) await expect(page.getByRole('listitem')).toHaveText(['bread', 'milk']);
});
