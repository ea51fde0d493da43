/** The look and the navigation of the documentation. `npm run docs` writes its pages into `dist/docs` first. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { type DefaultTheme, defineConfig, type HeadConfig, type UserConfig } from 'vitepress';
import { portableBase } from '../../scripts/docs/portable.ts';
import { previewTags } from '../../scripts/shared/link-preview.ts';
import { icon, sections } from '../../scripts/shared/masthead.ts';
import { repositoryUrl } from '../../scripts/shared/site-addresses.ts';
import { accessibleTheme } from './accessibility.ts';
import { search } from './search.ts';
import { pathsBelow } from '../../scripts/shared/paths-below.ts';

/** `scripts/docs.ts` chooses the folder, relative to the repository. */
const buildFolder = process.env.SITE_BUILD_FOLDER ?? 'dist';
const pages = new URL(`../../${buildFolder}/docs/`, import.meta.url);

/** A chapter of the sidebar. Each page has the name that its first heading gives it. */
const chapter = (text: string, names: readonly string[]): DefaultTheme.SidebarItem => ({
  text,
  items: names.flatMap((name) => {
    const file = new URL(`${name}.md`, pages);
    const title = existsSync(file) ? /^# (.*)/m.exec(readFileSync(file, 'utf8'))?.[1] : undefined;
    return title === undefined
      ? []
      : [{ text: name === 'index' ? 'Overview' : title.replaceAll('`', ''), link: `/${name}` }];
  }),
});

const inFolder = (folder: string): string[] =>
  readdirSync(new URL(folder, pages)).map((name) => `${folder}/${name.replace(/\.md$/, '')}`);

const guides = (...names: string[]): string[] => names.map((name) => `guides/${name}`);

/** The pages that a newcomer reads, in the order of the README's list. */
const firstPages = chapter('Read first', [
  'index',
  'getting-started',
  'concepts',
  ...guides('state-machines', 'react', 'sync-status', 'meetings', 'migrations'),
]);

const lookUpChapters = [
  chapter('Start another way', ['existing-project', 'tutorial']),
  chapter('Write the reducer', guides('determinism', 'large-state', 'scheduled-commands', 'recipes')),
  chapter(
    'Build the page',
    guides('forms', 'vue-and-svelte', 'angular', 'presence', 'sync-status-details', 'connection-status'),
  ),
  chapter('Let users join', guides('routing', 'rooms', 'access-control', 'personal-links')),
  chapter('Keep and recover data', guides('offline', 'persistence', 'multi-tab', 'history', 'recovery')),
  chapter('Test and debug', ['troubleshooting', ...guides('vite', 'development', 'testing', 'observability')]),
  chapter('Teaching', ['teaching', 'guides/linearizability']),
  chapter('Deploy', [
    'guides/signaling-worker',
    'signaling',
    ...guides('releases', 'manual-versions'),
    'upgrading',
    'security',
  ]),
  chapter('Check the limits', ['comparison', 'guarantees', 'performance', 'browser-support']),
  chapter('Add a server', [
    ...guides('hosting-worker', 'worker-operations'),
    'self-hosting',
    'guides/moving',
    'full-stack',
    ...guides('backend', 'accounts', 'change-feed', 'postgresql', 'edge'),
  ]),
  chapter('Reference', ['api', 'errors', 'glossary', 'changelog']),
  chapter(
    'Raft controls',
    guides('tuning', 'three-servers', 'persistent-machines', 'custom-storage', 'custom-transport'),
  ),
  chapter('Examples', ['examples', ...inFolder('examples')]),
  chapter('Types and commands', inFolder('reference')),
  chapter('Internals', ['architecture', ...inFolder('internals'), 'contributing', 'security-policy']),
];

const sidebar = [firstPages, ...lookUpChapters.map((each) => ({ ...each, collapsed: true }))];

const listed = new Set(sidebar.flatMap(({ items = [] }) => items.map(({ link = '' }) => link.slice(1))));
for (const name of pathsBelow(pages)) {
  const page = name.replace(/\.md$/, '');
  if (page === name || page.startsWith('code/') || listed.has(page)) continue;
  throw new Error(`the sidebar in docs/.vitepress/config.ts misses ${page}`);
}

/** The top bar of all pages. The sections other than this one are a folder above. */
const nav = Object.entries(sections).map(([address, text]): DefaultTheme.NavItemWithLink =>
  address === 'docs/'
    ? { text, link: '/', activeMatch: '/' }
    : { text, link: `/../${address}`, target: '_self', noIcon: true },
);

const repository = repositoryUrl();
const repositoryLinks = repository === null ? [] : [{ text: 'Source on GitHub', link: repository }];

const config: UserConfig<DefaultTheme.Config> = defineConfig({
  title: 'Flotilla',
  description: 'Raft consensus for browsers and the edge, over WebRTC and IndexedDB',
  srcDir: `../${buildFolder}/docs`,
  outDir: `../${buildFolder}/site/docs`,
  cacheDir: `../${buildFolder}/docs-cache`,
  base: portableBase,
  markdown: {
    theme: { light: 'github-light-high-contrast', dark: 'github-dark-high-contrast' },
    // GitHub's heading anchors, so that one link works both in the repository and on the site.
    anchor: {
      slugify: (heading) =>
        heading
          .toLowerCase()
          .replaceAll(/[^\w -]/g, '')
          .replaceAll(' ', '-'),
    },
  },
  // The table of errors needs the room of the outline.
  transformPageData({ relativePath, frontmatter }) {
    if (relativePath === 'errors.md') frontmatter.aside = false;
  },
  head: [['link', icon]],
  transformHead: ({ page, title, description }) => {
    const path = `docs/${page.replace(/\.md$/, '.html')}`;
    return previewTags({ path, title, description }).map((attributes): HeadConfig => ['meta', attributes]);
  },
  vite: { plugins: [accessibleTheme] },
  themeConfig: {
    logo: { light: icon.href, dark: icon.href.replace('0b6e99', '58b7de') },
    logoLink: { link: `${portableBase}../`, target: '_self' },
    nav,
    sidebar: [...sidebar, ...repositoryLinks],
    outline: [2, 3],
    search: { provider: 'local', options: search },
  },
});

export default config;
