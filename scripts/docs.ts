/** `npm run docs`: builds the site, with the demo pages and the documentation. */
import { copyFileSync, existsSync, readFileSync, rmSync, statSync } from 'node:fs';
import { build as buildDemo } from 'vite';
import { build } from 'vitepress';
import { writeRedirects } from './docs/moved-pages.ts';
import { writePages } from './docs/pages.ts';
import { makePortable } from './docs/portable.ts';
import { command } from './shared/command-line.ts';
import { at } from './shared/pages.ts';
import { pathsBelow } from './shared/paths-below.ts';

const description = `Builds the site into dist/site, for any folder of any web server: the pages of demo/, and in docs/ the documentation.
Fails when a link leads to nothing. docs/teaching/visualizer.md lists the environment variables for a published site.`;

const { worker: isForWorker = false } = command('npm run docs --', description)
  .option('--worker', 'build it for the Worker of npm run deploy instead, into dist/deploy/site')
  .parse()
  .opts();

// The two builds share no folder, so that the pages in dist/site never depend on a Worker.
const folder = isForWorker ? 'dist/deploy' : 'dist';
const site = `${folder}/site`;
const markdown = `${folder}/docs`;
process.env.SITE_BUILD_FOLDER = folder;
if (isForWorker) {
  process.env.VITE_SIGNALING = '/signaling';
  process.env.VITE_ICE_SERVERS = '/ice-servers';
}

/** VitePress checks that linked pages exist, but not their anchors, nor targets outside `docs/`. */
function findDeadLinks(): string[] {
  const pages = pathsBelow(`${site}/docs`)
    .filter((name) => name.endsWith('.html') && name !== '404.html')
    .map((name) => `${site}/docs/${name}`);
  return [...pages, `${site}/examples/index.html`].flatMap((page) => {
    const links = [...readFileSync(page, 'utf8').matchAll(/<a [^>]*?href="([^":]*)"/g)].map(([, link = '']) => link);
    return [...new Set(links)].flatMap((link) => {
      const { pathname, hash } = new URL(link, `http://site/${page}`);
      const path = decodeURI(pathname.slice(1));
      const target = path.endsWith('/') ? `${path}index.html` : path;
      // The visualizer's fragments are routes, not anchors.
      const hasAnchor = hash !== '' && target !== `${site}/lab/index.html`;
      const leads =
        existsSync(target) &&
        statSync(target).isFile() &&
        (!hasAnchor || readFileSync(target, 'utf8').includes(`id="${decodeURIComponent(hash.slice(1))}"`));
      return leads ? [] : [`${page} links to ${link}`];
    });
  });
}

rmSync(markdown, { recursive: true, force: true });
writePages(markdown);
await buildDemo({ configFile: at('vite.config.ts'), logLevel: 'warn', build: { outDir: at(site) } });
await build('docs', {
  // By default it is beside the configuration, where two builds at once would collide.
  onAfterConfigResolve: (config) => void (config.tempDir = at(`${folder}/docs-temp`)),
});
makePortable(`${site}/docs`, isForWorker ? '/docs/' : null);
writeRedirects(site);
// Cloudflare serves the nearest 404 page. That of the documentation works only in its own folder.
if (isForWorker) copyFileSync(at('scripts/deploy/404.html'), `${site}/404.html`);
const dead = findDeadLinks();
console.log(`The site is in ${site}${isForWorker ? '' : ': any web server can hand it out'}.`);
if (dead.length > 0) {
  process.exitCode = 1;
  console.error(`These links lead to nothing:\n  ${dead.join('\n  ')}`);
}
