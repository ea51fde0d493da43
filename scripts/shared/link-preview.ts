/** The Open Graph and Twitter tags from which chat programs and social sites draw a preview of a link. */
import type { Plugin } from 'vite';
import { siteUrl } from './site-addresses.ts';

export interface PreviewedPage {
  /** Relative to the site, for example `lab/index.html`. */
  readonly path: string;
  readonly title: string;
  readonly description: string;
}

/**
 * Returns the attributes of a page's `meta` tags.
 * @param site the site's address. Without it the image's address is relative, which only some programs resolve
 */
export function previewTags(page: PreviewedPage, site: string | null = siteUrl()): Record<string, string>[] {
  const root = site ?? '../'.repeat(page.path.split('/').length - 1);
  const properties = {
    'og:type': 'website',
    'og:site_name': 'Flotilla',
    'og:title': page.title,
    'og:description': page.description,
    ...(site !== null && { 'og:url': site + page.path.replace(/(?<=^|\/)index\.html$/, '') }),
    'og:image': `${root}preview.png`,
    'og:image:width': '1200',
    'og:image:height': '630',
    'og:image:alt': 'Flotilla: try to lose a boat. Three Raft members are drawn as seas, joined by cables.',
  };
  return [
    ...Object.entries(properties).map(([property, content]) => ({ property, content })),
    // The card takes its title, description and image from the Open Graph tags.
    { name: 'twitter:card', content: 'summary_large_image' },
  ];
}

/** Adds the tags to each page of the demo that has a description. */
export const linkPreview: Plugin = {
  name: 'link-preview',
  transformIndexHtml: (html, { path }) => {
    const title = /<title>(.*?)<\/title>/s.exec(html)?.[1];
    const description = /<meta\s+name="description"\s+content="(.*?)"/s.exec(html)?.[1];
    if (title === undefined || description === undefined) return [];
    const tags = previewTags({ path: path.slice(1), title, description });
    return tags.map((attrs) => ({ tag: 'meta', attrs, injectTo: 'head' }));
  },
};
