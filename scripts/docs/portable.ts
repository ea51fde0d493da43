/**
 * Makes the built documentation work under any base path. VitePress needs the base path at build time, so it gets a
 * placeholder, which each page replaces at run time.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathsBelow } from '../shared/paths-below.ts';

export const portableBase = '/@docs@/';

/**
 * @param knownBase the base path, if the host is known. The 404 page needs it, because it is served at any depth.
 */
export function makePortable(folder: string, knownBase: string | null): void {
  const names = pathsBelow(folder);
  const change = (ending: string, edit: (text: string, name: string) => string): void => {
    for (const name of names.filter((each) => each.endsWith(ending))) {
      writeFileSync(join(folder, name), edit(readFileSync(join(folder, name), 'utf8'), name));
    }
  };
  change('.js', (code, name) =>
    name.includes('localSearchIndex')
      ? code.replaceAll(portableBase, "'+docsBase+'") // one text in single quotes
      : code.replaceAll(/(["'`])\/@docs@\/(.*?)\1/g, '(docsBase+$1$2$1)'),
  );
  change('.html', (page, name) => {
    const relativeBase = '../'.repeat(name.split('/').length - 1) || './';
    const up = name === '404.html' ? (knownBase ?? relativeBase) : relativeBase;
    const [head = '', body = ''] = page
      .replaceAll(/\\"\/@docs@\/(.*?)\\"/g, '\\""+docsBase+"$1\\"') // in the data of the site, a text in double quotes
      .replaceAll(portableBase, up)
      .split('</head>');
    const base = `<script>docsBase=new URL('${up}',location).pathname</script>`;
    // The `<head>` persists across client-side navigation, which would break relative links in it.
    const absolute = `<script>document.querySelectorAll('a[href^="."]').forEach((a)=>{a.href=a.href})</script>`;
    return `${head}${base}</head>${body.replace('</body>', `${absolute}</body>`)}`;
  });
}
