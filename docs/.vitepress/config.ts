/** The look and the navigation of the documentation. `npm run docs` writes its pages into `dist/docs` first. */
import { readdirSync, readFileSync } from 'node:fs';
import { posix } from 'node:path';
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

const textOf = (name: string): string => readFileSync(new URL(`${name}.md`, pages), 'utf8');

/** Each page has the name that its first heading gives it. */
function itemOf(name: string): { text: string; link: string } {
  const [, title = name] = /^# (.*)/m.exec(textOf(name)) ?? [];
  return { text: name === 'index' ? 'Overview' : title.replaceAll('`', ''), link: `/${name}` };
}

const chapter = (text: string, names: readonly string[]): DefaultTheme.SidebarItem => ({
  text,
  items: names.map(itemOf),
});

const inFolder = (folder: string): string[] =>
  readdirSync(new URL(folder, pages)).map((name) => `${folder}/${name.replace(/\.md$/, '')}`);

/** Returns the pages that the items of a Markdown list begin with. */
const listedIn = (markdown: string, folder: string): string[] =>
  [...markdown.matchAll(/^(?:-|\d+\.) \[.*?\]\((.*?)\.md\)/gm)].map(([, link = '']) => posix.join(folder, link));

/** A book has the chapters and the order of its index. */
function book(folder: string): DefaultTheme.SidebarItem {
  const [opening = '', ...sections] = textOf(`${folder}/index`).split(/^## /m);
  const chapters = sections.map((section) => chapter(section.replace(/\n.*/s, ''), listedIn(section, folder)));
  const contents = { text: 'Contents', link: `/${folder}/` };
  return {
    text: itemOf(`${folder}/index`).text,
    items: [contents, ...listedIn(opening, folder).map(itemOf), ...chapters.filter(({ items }) => items?.length !== 0)],
  };
}

/** The README numbers the pages that a newcomer reads. */
const numbered = textOf('index').match(/^\d+\. .*/gm) ?? [];
const firstPages = chapter('Read first', ['index', ...listedIn(numbered.join('\n'), '.')]);

const lookUpChapters = [
  ...['guides', 'server', 'raft', 'teaching'].map(book),
  chapter('Reference', ['api', 'errors', 'glossary', 'upgrading', 'changelog']),
  chapter('Examples', ['examples', ...inFolder('examples')]),
  chapter('Types and commands', inFolder('reference')),
  book('internals'),
  chapter('The project', ['architecture', 'contributing', 'security-policy']),
];

const sidebar = [firstPages, ...lookUpChapters.map((each) => ({ ...each, collapsed: true }))];

const linksOf = ({ link = '', items = [] }: DefaultTheme.SidebarItem): string[] => [link, ...items.flatMap(linksOf)];

const listed = new Set(sidebar.flatMap(linksOf).map((link) => link.replace(/\/$/, '/index').slice(1)));
for (const name of pathsBelow(pages)) {
  const page = name.replace(/\.md$/, '');
  if (page === name || page.startsWith('code/') || listed.has(page)) continue;
  throw new Error(
    `${page} is not in the sidebar. List it in the README.md of its book, or in docs/.vitepress/config.ts`,
  );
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
