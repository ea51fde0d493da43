/**
 * Runs the starter and the React snippets of the guides with React Compiler, which caches whatever a component reads
 * from a mutable object such as a group.
 */
import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import type { Page } from 'playwright/test';
import type { Plugin } from 'vite';
import { at } from '../scripts/shared/pages.ts';
import { pathsBelow } from '../scripts/shared/paths-below.ts';
import type { TabCluster } from '../toolkit/playwright/index.ts';
import { expect, test } from './fixtures.ts';
import { folder, reactCompiler } from './react-compiler.ts';
import { add, button, cards, dragTo, drop, linkOf, newTab, region, serveStarter, status } from './starter.ts';

/** Keeps the commands of a follower from being sent, while it still receives the others'. Returns both pages. */
async function muteFollower(group: TabCluster<unknown, unknown, unknown>): Promise<{ late: Page; leading: Page }> {
  const leader = await group.untilLeader();
  const [late = leader, third = leader] = group.members.filter((member) => member !== leader);
  await group.cut(late, leader);
  await group.cut(late, third);
  return { late: late.page, leading: leader.page };
}

test('the starter works with React Compiler @long', async ({ cluster }) => {
  const compiled = new Set<string>();
  const site = await serveStarter(reactCompiler(compiled));
  expect([...compiled]).toEqual(expect.arrayContaining(['CardView', 'BoardPage', 'useDraft', 'Tools']));
  try {
    let link = site.url;
    const group = await cluster<3, unknown, unknown, unknown>({
      isolation: 'browser',
      url: () => link,
      async enter(page, { invite }) {
        if (invite !== null) return;
        await button(page, 'New board').click();
        link = await linkOf(page);
      },
    });
    const [{ page: ann }, { page: ben }] = group.members;
    await ann.getByLabel('Your name').pressSequentially('Ann');
    await expect(ben.getByRole('list', { name: 'Online' })).toContainText('Ann');
    await ann.getByLabel('Board title').fill('Trip');
    await add(ann, 'To do', 'Pack');
    await add(ann, 'Doing', 'Cook');
    await expect(ben).toHaveTitle('Trip');

    await button(ann, 'Pack').click();
    await ann.keyboard.type(' the');
    await expect(status(ann)).toContainText('unsaved text');
    await ann.reload();
    await dragTo(ben, 'Pack', 'Doing');
    await drop(ben);
    await expect(region(ann, 'Doing').getByLabel('Card text')).toBeFocused();
    await ann.keyboard.type(' tent\n');
    await expect(cards(ben, 'Doing')).toHaveText(['Cook', 'Pack the tent']);
    await button(ann, 'Undo').click();
    await expect(cards(ben, 'Doing')).toHaveText(['Cook', 'Pack']);
    await group.untilConverged();

    const { late, leading } = await muteFollower(group);
    await add(late, 'Doing', 'Swim');
    await add(leading, 'Doing', 'Sail');
    await expect(region(late, 'Refused cards')).toContainText('SwimWill probably be refused');
    const second = await newTab(late.context(), late.url());
    await expect(status(second)).toContainText('1 unsaved change in another tab');
    await second.close();
    await group.heal();
    await button(late, 'Add as a new card').click();
    await expect(cards(leading, 'To do')).toHaveText(['Swim']);
    await expect(region(late, 'Refused cards')).toBeEmpty();
    await expect(status(late)).toHaveText('All changes are saved');
    await late.getByRole('link', { name: 'My boards' }).click();
    await expect(late.getByRole('link', { name: 'Trip' })).toBeVisible();
  } finally {
    await site.close();
  }
});

const snippets = ['README.md', ...pathsBelow(at('docs')).map((name) => `docs/${name}`)]
  .filter((path) => path.endsWith('.md'))
  .flatMap((path) => [...readFileSync(at(path), 'utf8').matchAll(/^```[jt]sx\n([\s\S]*?)^```/gm)])
  .map(([, code = '']) => code);

const componentsOf = (code: string): string[] =>
  [...code.matchAll(/^(?:export )?function ([A-Z]\w*)/gm)].map(([, name = '']) => name);

/** What a snippet uses without importing it, by component. */
const placeholders: Readonly<Record<string, string>> = {
  App: "import { counter as machine } from './options.js';",
  BookingForm: `
    import { formDraft } from 'flotilla';
    import { useEffect } from 'react';
    import { useForm } from 'react-hook-form';
    const initial = { note: '' };
    const edit = () => undefined;`,
  MyLists: "import { machine } from './guests.tsx';",
  Page: "import { GuestForm, GuestList, machine } from './guests.tsx';",
};

/** Returns the module of the snippet that has a component. */
function snippetWith(component: string): string {
  const code = snippets.find((snippet) => componentsOf(snippet).includes(component)) ?? '';
  const body = code
    .replaceAll(/^export function/gm, 'function')
    .replace('{ machine, signaling', '{ iceServers: [], machine, signaling');
  return `${placeholders[component] ?? ''}\n${body}\nexport { ${componentsOf(code).join()} };`;
}

/** An application of snippets. Its machine has the name of the recipe's, and refuses a title that is already set. */
const modules: Readonly<Record<string, string>> = {
  'options.js': `
    import { defineMachine } from 'flotilla';
    export const counter = defineMachine({ name: 'counter', initial: 0, apply: (n) => ({ state: n + 1, result: null }) });
    const machine = defineMachine({
      name: 'card',
      initial: { title: '', notes: [{ id: 'a', text: 'First note' }] },
      apply(state, { title }) {
        if (title === state.title) throw new Error('Taken');
        return { state: { ...state, title }, result: null };
      },
    });
    export const options = { machine, signaling: '/signaling', iceServers: [], outbox: true };
    export const withRoles = defineMachine({ name: 'roles', initial: 0, may: 'editor', apply: (state) => ({ state }) });`,
  'guests.tsx': `
    import { GroupProvider, useReplicated } from 'flotilla/react';
    import { options } from './options.js';
    export const { machine } = options;
    const Title = () => <h1>{useReplicated(({ title }) => title)}</h1>;
    export const GuestList = ({ group }) => <GroupProvider group={group}><Title /></GroupProvider>;
    export const GuestForm = ({ submit }) => <button onClick={() => submit({ title: 'Party' })}>Submit</button>;`,
  'main.tsx': `
    import './capture.ts';
    import { createGroup } from 'flotilla';
    import { GroupProvider, useConnection, useGroup, useOpenGroup, usePending, usePendingInOtherTabs } from 'flotilla/react';
    import { createRoot } from 'react-dom/client';
    import { BrowserRouter, Route, Routes } from 'react-router';
    import { App } from './App.tsx';
    import { Board, NewBoard } from './Board.tsx';
    import { BookingForm } from './BookingForm.tsx';
    import { CardWarning } from './CardWarning.tsx';
    import { Notes } from './Notes.tsx';
    import { DraftTitle, LiveTitle } from './LiveTitle.tsx';
    import { LinkDevice } from './LinkDevice.tsx';
    import { LoadingBar } from './LoadingBar.tsx';
    import { MemberCount } from './MemberCount.tsx';
    import { MyLists } from './MyLists.tsx';
    import { withRoles } from './options.js';
    import { Page } from './Page.tsx';
    import { ShareWithRoles } from './ShareWithRoles.tsx';
    import { UnsavedChanges } from './UnsavedChanges.tsx';

    function Pending() {
      const here = usePending().length;
      const elsewhere = usePendingInOtherTabs();
      return <section aria-label="Pending">{here} here, {elsewhere} elsewhere</section>;
    }
    function Snippets() {
      const group = useGroup();
      return <>
        <button onClick={() => group.propose({ card: 'a', title: 'Mine' }, { timeoutMs: Infinity }).catch(() => {})}>Take</button>
        <section aria-label="Unsaved"><UnsavedChanges /></section>
        <section aria-label="Warning"><CardWarning card="a" /></section>
        <LoadingBar cause={useConnection(({ cause }) => cause)} />
        <LiveTitle /><DraftTitle /><MemberCount /><Pending /><Notes />
      </>;
    }
    function Roles() {
      const { group } = useOpenGroup(createGroup, { machine: withRoles });
      if (!group) return null;
      const revoke = () => group.invites.revoke(group.invites.list.find(({ role }) => role === 'editor').id);
      return <GroupProvider group={group}>
        <section aria-label="Booking"><BookingForm group={group} /></section>
        <ShareWithRoles /><LinkDevice /><button onClick={revoke}>Revoke</button>
      </GroupProvider>;
    }
    createRoot(document.querySelector('#root')).render(
      <BrowserRouter><main><Routes>
        <Route path="/" element={<NewBoard />} />
        <Route path="/counter" element={<App />} />
        <Route path="/guests" element={<Page />} />
        <Route path="/lists" element={<MyLists />} />
        <Route path="/roles" element={<Roles />} />
        <Route path="/boards/:id" element={<Board />}><Route index element={<Snippets />} /></Route>
      </Routes></main></BrowserRouter>);`,
};

/** Replaces the starter's application with that of the snippets. */
const ofSnippets: Plugin = {
  name: 'snippets',
  enforce: 'pre',
  resolveId: (id) => (/^\.\/([A-Z]\w+\.tsx|guests\.tsx|options\.js)$/.test(id) ? `${folder}/${basename(id)}` : null),
  load(id) {
    if (!id.startsWith(folder)) return null;
    return /^[A-Z]/.test(basename(id)) ? snippetWith(basename(id, '.tsx')) : modules[basename(id)];
  },
};

test("the guides' React snippets work with React Compiler @long", async ({ cluster }) => {
  const compiled = new Set<string>();
  const site = await serveStarter(ofSnippets, reactCompiler(compiled));
  try {
    const uncompiled = snippets.flatMap(componentsOf).filter((name) => !compiled.has(name));
    // The compiler skips a component that calls `watch` of React Hook Form. The last step uses that component.
    expect(uncompiled, 'the page has every snippet').toEqual(['BookingForm']);
    let link = site.url;
    const group = await cluster<3, unknown, unknown, unknown>({
      isolation: 'browser',
      url: () => link,
      async enter(page, { invite }) {
        if (invite !== null) return;
        await button(page, 'New board').click();
        await expect(page.getByText('Members: 1')).toBeVisible();
        await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
        await button(page, 'Copy invite link').click();
        link = await page.evaluate(() => navigator.clipboard.readText());
      },
    });
    const [{ page: ann }, { page: ben }] = group.members;
    await expect(ann.getByText('Members: 3')).toBeVisible();
    await expect(ann.getByText('First note')).toBeVisible();
    await ann.getByLabel('Title').first().pressSequentially('Live');
    await expect(ben.getByLabel('Title').last()).toHaveValue('Live');
    await ben.getByLabel('Title').last().fill('Draft');
    await ben.getByLabel('Title').last().blur();
    await expect(ann.getByLabel('Title').first()).toHaveValue('Draft');

    const { late, leading } = await muteFollower(group);
    await button(late, 'Take').click();
    await expect(region(late, 'Unsaved')).toHaveText('Saving…');
    await button(leading, 'Take').click();
    await expect(region(late, 'Unsaved')).toHaveText('Taken');
    await expect(region(late, 'Warning')).toHaveText('Taken');
    const second = await late.context().newPage();
    await second.goto(late.url());
    await expect(region(late, 'Pending')).toHaveText('1 here, 0 elsewhere');
    await expect(region(second, 'Pending')).toHaveText('0 here, 1 elsewhere');
    await expect(status(second)).toContainText('1 unsaved change in another tab');
    await group.heal();
    await expect(region(second, 'Pending')).toHaveText('0 here, 0 elsewhere');
    await button(second, 'Discard').click();
    await expect(status(second)).toHaveText('All changes are saved');
    await expect(region(late, 'Unsaved')).toBeEmpty();

    await second.goto(`${site.url}lists`);
    const lists = second.getByRole('link', { name: 'Untitled' });
    await expect(lists).toHaveCount(1);
    await late.goto(site.url);
    await button(late, 'New board').click();
    await expect(lists).toHaveCount(2);

    await second.goto(`${site.url}guests`);
    await expect(status(second)).toHaveText('All changes are saved');
    await button(second, 'Submit').click();
    await expect(second.getByRole('heading', { name: 'Party' })).toBeVisible();
    await expect(status(second)).toHaveText('All changes are saved');
    await button(second, 'Submit').click();
    await expect(second.locator('.flotilla-sync')).toContainText('Taken');

    await second.goto(`${site.url}counter`);
    await button(second, '0').click();
    await expect(button(second, '1')).toBeVisible();
    await expect(status(second)).toHaveText('All changes are saved');
    await second.getByRole('link', { name: 'New counter' }).click();
    await expect(button(second, '0')).toBeVisible();

    await second.goto(`${site.url}roles`);
    const shareLink = second.getByLabel('Share link');
    const revoked = await shareLink.inputValue();
    await button(second, 'Revoke').click();
    await expect(shareLink).toBeHidden();
    await button(second, 'Create a link').click();
    expect(await shareLink.inputValue()).not.toBe(revoked);
    await button(second, 'Open on my other device').click();
    await expect(second.getByLabel('Link for my other device')).toHaveValue(/#flotilla=/);

    // The draft empties the field only if it has received the text, which must also work after a reset.
    const note = region(second, 'Booking').getByRole('textbox');
    for (const text of ['Nets', 'Balls']) {
      await note.fill(text);
      await button(second, 'Book').click();
      await expect(note).toHaveValue('');
    }
  } finally {
    await site.close();
  }
});
