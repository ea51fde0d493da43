/**
 * Types into each framework's film poll, and into the recipe for text fields. A poll needs a shared field "Title", a
 * presence field "Your name", and a status line that lists the names with `.join(', ')`.
 */
import { svelte } from '@sveltejs/vite-plugin-svelte';
import vue from '@vitejs/plugin-vue';
import type { Locator, Page } from 'playwright/test';
import type { Plugin } from 'vite';
import { serve, type Site } from '../scripts/shared/pages.ts';
import { folderOf } from './application-folder.ts';
import { blockOf } from './example.ts';
import { expect, test } from './fixtures.ts';
import { untrackedFields } from './untracked-fields.ts';

const titleOf = (page: Page): Locator => page.getByLabel('Title', { exact: true });
const nameOf = (page: Page): Locator => page.getByLabel('Your name');

/** Takes a poll's options from the query, and logs each render of its status line. */
function instrumented(folder: string): Plugin {
  const query = 'new URLSearchParams(location.search)';
  const options = `${query}.get('signaling'), iceServers: [], outbox: ${query}.has('guarded') || undefined`;
  return {
    name: 'instrumented-example',
    enforce: 'pre',
    transform(code, id) {
      if (!id.includes(`/${folder}/`) || id.includes('?')) return null;
      return code
        .replace("'ws://127.0.0.1:8787'", options)
        .replaceAll('defineMachine({', `$& ...(${query}.has('guarded') && { may: 'editor' }),`)
        .replace(".join(', ')", ".join(console.debug('status rendered') ?? ', ')");
    },
  };
}

const urlOf =
  (site: Site, query = '') =>
  ({ signaling, invite }: { readonly signaling: string; readonly invite: string | null }): string =>
    `${site.url}?signaling=${signaling}${query}${invite ?? ''}`;

const edited = 'big 寿司 fat fat cat';

/** Types, composes, replaces a selection and pastes, all before the end of the text. */
async function edit(field: Locator, whileComposing?: () => Promise<unknown>): Promise<void> {
  const page = field.page();
  const { keyboard } = page;
  await field.fill('cat');
  await keyboard.press('Home');
  // At this pace, commits arrive between the keys.
  await keyboard.type('big ', { delay: 100 });
  expect(await field.inputValue()).toBe('big cat');
  const inputMethod = await page.context().newCDPSession(page);
  for (const text of ['s', 'す', 'すs', 'すし']) {
    await inputMethod.send('Input.imeSetComposition', { text, selectionStart: text.length, selectionEnd: text.length });
    if (text === 'す') await whileComposing?.();
  }
  await inputMethod.send('Input.insertText', { text: '寿司' });
  await keyboard.type(' fat');
  for (let i = 0; i < 4; i++) await keyboard.press('Shift+ArrowLeft');
  for (const key of ['x', 'v', 'v']) await keyboard.press(`ControlOrMeta+${key}`);
  await keyboard.type(' ');
  expect(await field.inputValue()).toBe(edited);
}

for (const framework of ['react', 'vue', 'svelte']) {
  const tag = framework === 'react' ? [] : ['@long'];
  test.describe(`the ${framework} poll, with 150 ms of delay`, { tag }, () => {
    const folder = folderOf(framework);
    let site: Site;
    test.beforeAll(async () => {
      site = await serve(folder, [instrumented(folder), svelte(), vue()]);
    });
    test.afterAll(() => site.close());

    test('keeps the caret and the composition, and does not render an unchanged status', async ({ cluster }) => {
      const group = await cluster({ members: 2, url: urlOf(site) });
      const [a, b] = group.members;
      await group.slow(a, b, 150);
      let renders = 0;
      for (const { page } of [a, b]) page.on('console', (line) => line.text() === 'status rendered' && renders++);
      await edit(nameOf(b.page));
      await expect(a.page.getByRole('status').first()).toContainText(edited);
      expect(renders).toBeGreaterThan(0);

      renders = 0;
      await edit(titleOf(b.page), async () => {
        await b.evaluate(({ presence }) => presence.update({ cursor: 1 }));
        await expect(titleOf(a.page)).toHaveValue('big すcat');
      });
      await expect(titleOf(a.page)).toHaveValue(edited);
      expect(renders).toBe(0);
    });

    test('keeps them in a second tab with access control and an outbox, through failovers @long', async ({
      cluster,
    }) => {
      const group = await cluster({ members: 3, url: urlOf(site, '&guarded') });
      const [a, b, c] = group.members;
      await group.until('all vote', ({ member }) => member.members.filter(({ kind }) => kind === 'voter').length === 3);
      expect(await group.untilLeader()).toBe(a);
      expect(await b.evaluate(({ me }) => me?.role)).toBe('editor');
      await Promise.all([group.slow(a, b, 150), group.slow(b, c, 150)]);
      const tab = await b.page.context().newPage();
      await tab.goto(b.page.url());
      await edit(nameOf(tab));
      // First the leader fails, and then the primary tab.
      for (const fail of [() => a.crash(), () => b.close()]) {
        await edit(titleOf(tab), async () => {
          await expect(titleOf(c.page)).toHaveValue('big すcat');
          await fail();
        });
        await expect(titleOf(c.page)).toHaveValue(edited);
        await tab.keyboard.type('!');
        await expect(titleOf(c.page)).toHaveValue(edited.replace('cat', '!cat'));
      }
      await tab.close();
    });
  });
}

/**
 * Replaces the React poll's script with code that defines `card`, `LiveTitle` and `DraftTitle`.
 * @param more JSX to show after the fields
 */
const fieldsOf = (code: string, more = ''): Plugin => ({
  name: 'text-field-recipe',
  enforce: 'pre',
  load(id) {
    if (!id.endsWith(`${folderOf('react')}/main.tsx`)) return null;
    return `${code}
      import { openFromUrl } from 'flotilla';
      import { GroupProvider } from 'flotilla/react';
      import { createRoot } from 'react-dom/client';
      openFromUrl({ machine: card, signaling: 'ws://127.0.0.1:8787' }).then((group) =>
        createRoot(document.body.appendChild(document.createElement('div'))).render(
          <GroupProvider group={group}><LiveTitle /><DraftTitle />${more}</GroupProvider>));`;
  },
});

test("the recipe's fields keep their caret, and its draft survives a remote change and a reload @long", async ({
  cluster,
}) => {
  const recipe = fieldsOf(
    `import { showSyncStatus } from 'flotilla'; ${blockOf('docs/guides/recipes.md', 'tsx', 'function DraftTitle')}`,
    '<div ref={(element) => showSyncStatus(trackSync(group), element)} />',
  );
  const site = await serve(folderOf('react'), [recipe, instrumented(folderOf('react'))]);
  try {
    const group = await cluster({ members: 2, url: urlOf(site, '&guarded') });
    const [a, b] = group.members;
    const live = titleOf(b.page).first();
    const draft = titleOf(b.page).last();
    const remote = titleOf(a.page).first();
    await edit(live);
    await expect(remote).toHaveValue(edited);
    await remote.fill('before');
    await expect(draft).toHaveValue('before');
    await edit(draft, async () => {
      await a.evaluate((card) => card.propose({ title: 'theirs' } as never));
      await expect(live).toHaveValue('theirs');
    });
    await b.reload();
    await expect(draft).toHaveValue(edited);
    await expect(live).toHaveValue('theirs');
    await draft.focus();
    await draft.blur();
    // The blur does not overwrite a text that its user has not seen.
    await b.read();
    await expect(live).toHaveValue('theirs');
    await b.page.getByRole('button', { name: 'Save mine' }).click();
    await expect(remote).toHaveValue(edited);
  } finally {
    await site.close();
  }
});

test('without a tracker, a draft survives a remote change and a timeout, which both fields report @long', async ({
  cluster,
}) => {
  const site = await serve(folderOf('react'), [fieldsOf(untrackedFields), instrumented(folderOf('react'))]);
  try {
    const group = await cluster({ members: 2, url: urlOf(site) });
    const [a, b] = group.members;
    const live = titleOf(b.page).first();
    const draft = titleOf(b.page).last();
    const remote = titleOf(a.page).first();
    await edit(draft, async () => {
      await a.evaluate((card) => card.propose({ title: 'theirs' } as never));
      await expect(live).toHaveValue('theirs');
    });
    const outage = await b.offline();
    await live.fill('offline');
    // Edits that were sent arrive after the outage, so make the draft the last one.
    await draft.focus();
    await draft.blur();
    await expect(b.page.getByRole('alert')).toHaveCount(2);
    await expect(draft).toHaveValue(edited);
    await outage.undo();
    await b.read();
    await draft.focus();
    await draft.blur();
    await expect(remote).toHaveValue(edited);
    await remote.fill('later');
    await expect(draft).toHaveValue('later');
  } finally {
    await site.close();
  }
});
