/** Adds `early-start.js` to a page. It is a file, because a Content Security Policy may forbid inline scripts. */
import { type BuildConfig, type BuildContext, type Bundle, forPageBuild } from './build.ts';

const attribute = (name: string, value: string | undefined): string =>
  value === undefined ? '' : ` ${name}="${value.replaceAll('&', '&amp;').replaceAll('"', '&quot;')}"`;

/** Finds the page's first built script. Its address shows how Vite has applied `base`, which may be relative. */
function firstScript(html: string, bundle: Bundle): { readonly index: number; readonly base: string } | null {
  for (const { index, 1: address = '' } of html.matchAll(/<script [^>]*src="([^"?]+)/g)) {
    const file = Object.keys(bundle).find((name) => address.endsWith(`/${name}`));
    if (file !== undefined) return { index, base: address.slice(0, -file.length) };
  }
  return null;
}

export function earlyScript(code: string, url: string, iceServers: string | undefined): { readonly name: string } {
  const source = code.replaceAll(/^ *(\/\/.*\n)?/gm, '');
  const settings = attribute('data-url', url) + attribute('data-ice-servers', iceServers);
  let config: BuildConfig;
  let fileName: string;
  let isAdded = false;
  const plugin = {
    ...forPageBuild,
    name: 'flotilla:early-script',
    configResolved: (resolved: BuildConfig) => void (config = resolved),
    generateBundle(this: BuildContext): void {
      fileName = this.getFileName(this.emitFile({ type: 'asset', name: 'early-start.js', source }));
    },
    transformIndexHtml(html: string, { bundle = {} }: { readonly bundle?: Bundle }): string {
      const script = firstScript(html, bundle);
      if (script === null) return html;
      isAdded = true;
      const tag = `<script async fetchpriority="high" src="${script.base}${fileName}"${settings}></script>\n    `;
      return html.slice(0, script.index) + tag + html.slice(script.index);
    },
    writeBundle(): void {
      if (!isAdded) config.logger.warnOnce('fastStart() cannot connect early: the build has no page with a script.');
    },
  };
  return plugin;
}
