/** An evening with `examples/quiz`, for `recipes.spec.ts`. */
import { AxeBuilder } from '@axe-core/playwright';
import type { Page } from 'playwright/test';
import type { OpenCluster, TabCluster, TabMember } from '../toolkit/playwright/index.ts';
import { expect, test } from './fixtures.ts';

type Party = TabCluster<unknown, unknown, unknown>;
type Person = TabMember<unknown, unknown, unknown>;

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const buzzes = ({ page }: Person) => page.getByRole('list', { name: 'Buzzes' }).getByRole('listitem');
const codeOf = ({ page }: Person) => page.locator('#current-code');

async function checkAppearance(page: Page, name: string): Promise<void> {
  await page.screenshot({ path: test.info().outputPath(`${name}.png`) });
  expect(await page.evaluate(() => document.documentElement.scrollWidth - innerWidth)).toBeLessThanOrEqual(0);
  // The default mode opens another tab, which would hide this one.
  expect((await new AxeBuilder({ page }).setLegacyMode().analyze()).violations).toEqual([]);
}

async function submitCode(page: Page, code: string): Promise<void> {
  await page.getByLabel('Code').fill(code);
  await button(page, 'Join').click();
}

/** Adds a player, who first tries `wrongCode` if there is one. */
function join(party: Party, name: string, code: string, wrongCode?: string): Promise<Person> {
  return party.join({
    async enter(page) {
      await page.setViewportSize({ width: 390, height: 844 });
      await page.getByLabel('Your name').fill(name);
      if (wrongCode !== undefined) {
        await submitCode(page, wrongCode);
        await expect(page.getByRole('status')).toContainText(`No quiz has the code ${wrongCode} yet`);
        await checkAppearance(page, 'wrong-code');
      }
      await submitCode(page, code);
    },
  });
}

async function ask({ page }: Person, question: string, seconds = 600): Promise<void> {
  await page.getByLabel('Next question').fill(question);
  await page.getByLabel('Seconds').fill(String(seconds));
  await button(page, 'Ask').click();
  await expect(page.getByLabel('Next question')).toHaveValue('');
}

async function buzz({ page }: Person, question: string): Promise<void> {
  await expect(page.getByRole('heading', { level: 2 })).toContainText(question);
  await button(page, 'Buzz').click();
}

const untilAllVote = (party: Party): Promise<unknown> =>
  party.until('all vote', ({ member }) => member.members.filter(({ kind }) => kind === 'voter').length === 3);

export async function playQuiz(cluster: OpenCluster, url: string): Promise<void> {
  const party = await cluster<0, unknown, unknown, unknown>({ url: () => url, members: 0, phones: ['c', 'd'] });
  const host = await party.join({
    async enter(page) {
      await page.getByLabel('Your name').fill('Ann');
      await button(page, 'Host a quiz').click();
    },
  });
  await expect(codeOf(host)).toHaveText(/^\w{6}$/);
  const code = await codeOf(host).innerText();
  const ben = await test.step('a typo in the code', () => join(party, 'Ben', code, `${code.slice(0, -1)}0`));
  const cem = await join(party, '<b>Cem</b>', `${code.toLowerCase()} `);

  for (const { frozen, reloading, order } of [
    { frozen: ben, reloading: cem, order: ['<b>Cem</b>', 'Ben'] },
    { frozen: cem, reloading: ben, order: ['Ben', '<b>Cem</b>'] },
  ]) {
    await test.step(`${frozen.name} freezes, and ${reloading.name} reloads`, async () => {
      const question = `Which capitals start with ${frozen.name.toUpperCase()}?`;
      await untilAllVote(party);
      await ask(host, question);
      const freeze = await frozen.freeze();
      // The reload follows after two round trips, before the frozen voter has timed out.
      await host.read();
      await host.read();
      await reloading.page.reload();
      await buzz(reloading, question);
      await expect(buzzes(host)).toHaveText(order.slice(0, 1));
      await freeze.undo();
      await buzz(frozen, question);
      for (const person of party.members) await expect(buzzes(person)).toHaveText(order);
    });
  }
  await checkAppearance(host.page, 'host');

  await test.step('a kick, and a newcomer', async () => {
    await button(host.page, 'Kick Ben').click();
    await expect(ben.page.getByRole('status')).toHaveText('Your access has been removed.');
    await expect(button(ben.page, 'Buzz')).toBeHidden();
    await expect(codeOf(host)).not.toHaveText(code);
    const newCode = await codeOf(host).innerText();
    await ben.page.reload();
    await expect(ben.page.getByText('Your access has been removed.')).toBeVisible();
    await ben.close();
    for (const { page } of [host, cem]) await page.reload();
    await expect(codeOf(host)).toHaveText(newCode);
    const dee = await join(party, 'Dee', newCode, code);
    await ask(host, 'Which river is the longest?');
    await buzz(dee, 'river');
    await expect(buzzes(cem)).toHaveText(['Dee']);
    await checkAppearance(cem.page, 'player');
  });

  await test.step('a buzz that waits for the network misses the deadline', async () => {
    // Until Dee votes, the other two are a pair, which cannot replace Cem if he leads.
    await untilAllVote(party);
    await ask(host, 'Which ocean is the deepest?', 20);
    await expect(cem.page.getByRole('heading', { level: 2 })).toContainText('ocean');
    const offline = await cem.offline();
    await buzz(cem, 'ocean');
    await expect(cem.page.getByRole('status')).toContainText('offline');
    await checkAppearance(cem.page, 'waiting');
    await expect(host.page.getByRole('timer')).toHaveText('Time is up');
    await offline.undo();
    await expect(cem.page.getByRole('alert')).toHaveText('Your buzz arrived too late.');
    await expect(button(cem.page, 'Buzz')).toBeDisabled();
    await host.page.setViewportSize({ width: 390, height: 844 });
    await checkAppearance(host.page, 'host-on-a-phone');
    await ask(host, 'Which desert is the largest?');
    await expect(cem.page.locator('#error')).toBeEmpty();
  });
}
