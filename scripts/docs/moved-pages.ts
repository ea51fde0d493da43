/**
 * Keeps links to the earlier addresses of pages working. The site redirects all of them. The package has a short
 * forwarding page only where a created project links, because its README outlives the release that has written it.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { posix } from 'node:path';

const move = (from: string, to: string, names: readonly string[]): [string, string][] =>
  names.map((name) => [`${from}/${name}.md`, `${to}/${name}.md`]);

/** The current path of each page, by its path up to 1.0.0-rc.3. */
export const movedPages: ReadonlyMap<string, string> = new Map([
  ...move('docs', 'docs/guides', ['getting-started', 'concepts', 'existing-project', 'tutorial', 'troubleshooting']),
  ...move('docs', 'docs/guides', ['comparison', 'guarantees', 'performance', 'browser-support', 'security']),
  ...move('docs', 'docs/server', ['signaling', 'self-hosting', 'full-stack']),
  ...move('docs/guides', 'docs/server', ['hosting-worker', 'worker-operations', 'moving']),
  ...move('docs/guides', 'docs/server', ['backend', 'accounts', 'change-feed', 'postgresql', 'edge']),
  ...move('docs/guides', 'docs/raft', ['tuning', 'three-servers', 'persistent-machines']),
  ...move('docs/guides', 'docs/raft', ['custom-storage', 'custom-transport']),
  ...move('docs/guides', 'docs/teaching', ['linearizability']),
  ['docs/teaching.md', 'docs/teaching/visualizer.md'],
]);

/** The moved pages that created projects link to, with the headings that their links name. */
const linkedByProjects: Readonly<Record<string, readonly string[]>> = {
  'docs/full-stack.md': ['Release the rules'],
  'docs/getting-started.md': ['Create a project from a template', 'Install'],
  'docs/guides/accounts.md': [],
  'docs/guides/backend.md': [],
  'docs/guides/custom-storage.md': ['Encrypt the data at rest'],
  'docs/guides/custom-transport.md': ['Security'],
  'docs/guides/edge.md': [],
  'docs/guides/hosting-worker.md': ['Back up and restore', 'Existing groups'],
  'docs/guides/persistent-machines.md': [],
  'docs/guides/postgresql.md': [],
  'docs/security.md': ['Room security'],
  'docs/signaling.md': ['Deploy on your own machine'],
  'docs/tutorial.md': [],
};

const anchorOf = (heading: string): string =>
  heading
    .toLowerCase()
    .replaceAll(/[^\w -]/g, '')
    .replaceAll(' ', '-');

/** Returns the text of each forwarding page, by path. */
export function forwardingPages(): [string, string][] {
  return [...movedPages].flatMap(([from, to]) => {
    const wanted = linkedByProjects[from];
    if (wanted === undefined) return [];
    const headings = [...readFileSync(to, 'utf8').matchAll(/^#+ (.*)/gm)].map(([, heading = '']) => heading);
    const link = posix.relative(posix.dirname(from), to);
    const sections = wanted.map((heading) => {
      if (!headings.includes(heading)) throw new Error(`${to} must keep the heading "${heading}" for created projects`);
      return `\n## ${heading}\n\nSee [${heading}](${link}#${anchorOf(heading)}).\n`;
    });
    return [[from, `# Moved\n\nThis page is now [${headings[0]}](${link}).\n${sections.join('')}`]];
  });
}

/** Writes a redirect at each earlier address of the site. Its script keeps the fragment, which a refresh would drop. */
export function writeRedirects(site: string): void {
  for (const [from, to] of movedPages) {
    const link = posix.relative(posix.dirname(from), to).replace(/md$/, 'html');
    const page = `<!doctype html>
<html lang="en">
<title>Moved</title>
<script>location.replace('${link}' + location.hash)</script>
<a href="${link}">This page has moved.</a>
`;
    writeFileSync(`${site}/${from.replace(/md$/, 'html')}`, page);
  }
}
