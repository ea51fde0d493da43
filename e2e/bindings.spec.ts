/** The components of docs/guides/routing.md, as they are printed. */
import { expect, test } from './fixtures.ts';

for (const framework of ['vue', 'svelte'] as const) {
  test(`a ${framework} component follows its key, and its last command survives the unmount @long`, async ({
    browserContext,
    harness,
    signaling,
  }) => {
    const other = await browserContext.newPage();
    const page = await browserContext.newPage();
    const errors: unknown[] = [];
    page.on('pageerror', (error) => errors.push(error));
    // Vue logs the rejection of an event handler.
    page.on('console', (message) => message.text().includes('RaftError') && errors.push(message.text()));
    for (const each of [other, page]) await each.goto(`${harness}bindings.html`);
    const first = await other.evaluateHandle((url) => bindings.create(url), signaling.url);
    const second = await other.evaluateHandle((url) => bindings.create(url), signaling.url);
    const visitors = (group: typeof first) =>
      expect.poll(() => group.evaluate(({ presence }) => presence.others.length));
    const button = page.getByRole('button');

    for (const group of [first, second]) {
      const invite = await group.evaluate((each) => each.invite);
      const firstRender = await page.evaluate(
        async (given) => {
          bindings[given.framework](given.invite);
          await Promise.resolve();
          return document.querySelector('button:disabled')?.textContent;
        },
        { framework, invite },
      );
      expect(firstRender).toBe('-1');
      await expect(button).toHaveText('0');
      await button.click();
      await group.evaluate((each) => each.propose('+1'));
      await expect(button).toHaveText('2');
      await group.evaluate(({ presence }) => presence.set('here'));
      await expect(page.getByText('2 online')).toBeVisible();
      await visitors(group).toBe(1);
    }
    await visitors(first).toBe(0);

    await button.evaluate((element: HTMLElement, name) => {
      element.click();
      bindings[name](null);
    }, framework);
    await expect.poll(() => second.evaluate(({ state }) => state.count)).toBe(3);
    await visitors(second).toBe(0);
    expect(errors).toEqual([]);
  });
}
