import type { Plugin } from 'vite';

/** Makes the page fetch its lazy chunks in advance. A deployment deletes them, and a tab can stay open for weeks. */
export const preloadLazyChunks: Plugin = {
  name: 'preload-lazy-chunks',
  transformIndexHtml: (html, { bundle = {} }) =>
    Object.keys(bundle)
      .filter((file) => file.endsWith('.js') && !html.includes(file))
      .map((file) => ({
        tag: 'link',
        attrs: { rel: 'modulepreload', href: `/${file}`, fetchpriority: 'low' },
        injectTo: 'head',
      })),
};
