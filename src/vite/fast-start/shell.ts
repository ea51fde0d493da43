/** Replaces "Opening…" in `index.html` if the page's script does not arrive. That must work without any script. */
import { forPageBuild } from './build.ts';

const stylesId = '/@flotilla/shell.css';

const styles = `
  .flotilla-opening[hidden] { display: block; animation: flotilla-hide 1ms 15s forwards; }
  .flotilla-late { display: block; animation: flotilla-hide 1ms 15s backwards; }
  @keyframes flotilla-hide { from, to { visibility: hidden; height: 0; margin: 0; } }
  @media (scripting: none) { .flotilla-opening[hidden], .flotilla-late { display: none; } }`;

function withStyles(html: string): object | undefined {
  if (!html.includes('class="flotilla-opening"')) return undefined;
  return {
    // If the stylesheet does not arrive either, the page shows the failure.
    html: html.replace('class="flotilla-opening"', '$& hidden').replace(/(class="flotilla-late")\s+hidden/, '$1'),
    // Vite merges this into the page's stylesheet. A Content Security Policy may forbid inline styles.
    tags: [{ tag: 'link', attrs: { rel: 'stylesheet', href: stylesId }, injectTo: 'head' }],
  };
}

export function shell(): { readonly name: string } {
  const plugin = {
    ...forPageBuild,
    name: 'flotilla:shell',
    enforce: 'pre',
    transformIndexHtml: { order: 'pre', handler: withStyles },
    resolveId: (id: string) => (id === stylesId ? id : null),
    load: (id: string) => (id === stylesId ? styles : null),
  };
  return plugin;
}
