/**
 * Generates the site's pages from the repository's Markdown, rewriting links to their site URLs. A linked source file
 * or folder gets a page that shows its code.
 */
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { basename, dirname, extname, join, posix } from 'node:path';
import { pathsBelow } from '../shared/paths-below.ts';
import { movedPages } from './moved-pages.ts';

/** The address of a Markdown file, of an example, or of any other file or folder; without an extension. */
function addressOf(path: string): string {
  if (path === 'README.md') return 'index';
  if (path === 'SECURITY.md') return 'security-policy';
  if (/^docs\/\w+\/README\.md$/.test(path)) return `${posix.basename(posix.dirname(path))}/index`;
  const page = path.replace(/(\/README)?\.md$/, '');
  if (page !== path && /^\w+$/.test(page)) return page.toLowerCase();
  return /^examples\/[\w-]+$/.test(page) ? page : (/^docs\/[\w/-]+$/.exec(page)?.[0].slice(5) ?? `code/${page}`);
}

const hidden = /(^|\/)(node_modules|dist|\.next|data\/|test-results|README\.md|package-lock\.json)|\.(png|ico)$/;

/** A file as a block of code, or all files of a folder under their names. */
function showCode(path: string): string {
  if (statSync(path).isDirectory()) {
    const names = pathsBelow(path).filter((name) => !hidden.test(name));
    const files = names.toSorted().filter((name) => statSync(join(path, name)).isFile());
    return files.map((name) => `\n## ${name}\n${showCode(join(path, name))}`).join('');
  }
  const extension = extname(path).slice(1).replace(/^cjs$/, 'js');
  const language = extension || (basename(path) === 'Dockerfile' ? 'dockerfile' : 'text');
  return `\n\`\`\`\`${language}\n${readFileSync(path, 'utf8')}\`\`\`\`\n`;
}

/**
 * Writes the pages into a folder.
 * @throws Error if a link is broken
 */
export function writePages(folder: string): void {
  const written = new Set<string>();

  /** Returns the rewritten end of a Markdown link, starting at the bracket that closes its text. */
  const link = (from: string, href: string): string => {
    const [target = '', fragment] = href.split('#');
    if (target === '' || /^\w+:/.test(target)) return `](${href})`;
    const path = posix.join(posix.dirname(from), target).replace(/\/$/, '');
    if (movedPages.has(path)) throw new Error(`${from} links to ${href}, which is now ${movedPages.get(path)}`);
    if (!existsSync(path)) throw new Error(`${from} links to ${href}, which does not exist`);
    const way = (to: string): string => posix.relative(posix.dirname(addressOf(from)), to).replace(/^(?!\.)/, './');
    if (path.endsWith('.png')) {
      cpSync(path, join(folder, path));
      return `](${way(path)})`;
    }
    // The demo runs beside the documentation.
    if (existsSync(`${path}/index.html`) && path.startsWith('demo/'))
      return `](${way(`..${path.slice(4)}`)}/){target="_self"}`;
    return `](${way(write(path))}.md${fragment === undefined ? '' : `#${fragment}`})`;
  };

  /** Writes a file's page and returns its URL. All files of an example share one page. */
  const write = (wanted: string): string => {
    const path = /^examples\/[\w-]+(?=\/|$)/.exec(wanted)?.[0] ?? wanted;
    const page = existsSync(`${path}/README.md`) ? `${path}/README.md` : path;
    const address = addressOf(page);
    if (written.has(address)) return address;
    written.add(address);
    let text = `# ${path}\n${page.endsWith('.md') ? '' : showCode(path)}`;
    if (page.endsWith('.md')) {
      const parts = readFileSync(page, 'utf8').split(/(```[\s\S]*?```|`[^`\n]*`)/);
      const linked = parts.map((part, index) =>
        index % 2 === 1
          ? part.replace(/^```(vector|caddy).*/, '```text') // languages that the site does not colour
          : part.replaceAll(/\]\(([^)\s]+)\)/g, (_, href: string) => link(page, href)),
      );
      text = linked.join('') + (address.startsWith('examples/') ? showCode(dirname(page)) : '');
    }
    const file = join(folder, `${address}.md`);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
    return address;
  };

  write('README.md');
  for (const name of pathsBelow('docs')) {
    if (name.endsWith('.md') && !movedPages.has(`docs/${name}`)) write(`docs/${name}`);
  }
  for (const name of readdirSync('examples')) write(`examples/${name}`);
}
