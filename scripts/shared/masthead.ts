/**
 * A Vite plugin that replaces placeholder comments in the demo's HTML with the navigation bar, a link to the
 * repository, and highlighted source code. All are static HTML, so they render before any script runs.
 */
import { readFileSync } from 'node:fs';
import type { Plugin } from 'vite';
import { at } from './pages.ts';
import { repositoryUrl } from './site-addresses.ts';

/** The links of the top bar, by their address relative to the site. The documentation has the same ones. */
export const sections = {
  'docs/': 'Docs',
  'lab/#learn': 'Learn',
  'lab/': 'Visualizer',
  'live/': 'Live',
  'examples/': 'Examples',
} as const;

/** The folders of the applications that the Examples page presents. */
const examples = new Set(['board', 'booking', 'chat']);

const boat = '<path d="M15 3v17H5z"/><path d="M17 7v13h8z" opacity=".6"/><path d="M3 22h26l-4 6H7z"/>';

/** The boat, as a file of its own. */
export const icon = {
  rel: 'icon',
  href: `data:image/svg+xml,${encodeURIComponent(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 32 32"><g fill="#0b6e99">${boat}</g></svg>`)}`,
};

/** @param path of the page, for example /board/index.html */
function mastheadOf(path: string): string {
  const folder = path.split('/').at(-2) ?? '';
  const root = folder === '' ? './' : '../';
  const mark = (address: string): string => {
    if (address === `${folder}/`) return ' aria-current="page"';
    return address === 'examples/' && examples.has(folder) ? ' aria-current="true"' : '';
  };
  const links = Object.entries(sections).map(
    ([address, label]) => `<a href="${root}${address}"${mark(address)}>${label}</a>`,
  );
  return `<nav class="masthead" aria-label="Flotilla">
      <a href="${root}"${mark('/')}>
        <svg viewBox="0 0 32 32" aria-hidden="true">${boat}</svg>
        <span>Flotilla</span>
      </a>
      ${links.join('\n      ')}
    </nav>`;
}

/** Returns nothing if the build does not know the repository. */
function repositoryLink(): string {
  const url = repositoryUrl();
  return url === null ? '' : `<a href="${url}">Source on GitHub</a>`;
}

/** Highlights a file, named relative to the demo, without its header comment or whatever precedes a marker. */
async function highlight(file: string): Promise<string> {
  const source = readFileSync(at(`demo/${file}`), 'utf8')
    .replace(/^\/\*\*.*?\*\/\n/s, '')
    .replace(/^.*\/\/ The page displays the rest of this file\.\n/s, '')
    .trim();
  // Imported on demand: every test run loads this file through the Vite configuration.
  const { codeToHtml } = await import('shiki');
  const themes = { light: 'github-light-high-contrast', dark: 'github-dark-high-contrast' };
  // Without a time limit: on a busy machine the default one leaves lines partly highlighted.
  return codeToHtml(source, { lang: 'ts', themes, defaultColor: false, structure: 'inline', tokenizeTimeLimit: 0 });
}

export const filledIn: Plugin = {
  name: 'filled-in',
  transformIndexHtml: {
    order: 'pre',
    handler: async (html, { path }) => {
      let filled = html.replace('<!-- masthead -->', () => mastheadOf(path));
      filled = filled.replaceAll('<!-- repository -->', repositoryLink);
      for (const [placeholder, file = ''] of html.matchAll(/<!-- code (\S+) -->/g)) {
        const code = await highlight(file);
        filled = filled.replace(placeholder, () => code);
      }
      if (filled === html) return html;
      const links = [icon, { rel: 'stylesheet', href: '/shared/masthead.css' }];
      return { html: filled, tags: links.map((attrs) => ({ tag: 'link', attrs })) };
    },
  },
};
