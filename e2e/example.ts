/**
 * Examples of the documentation for the browser tests: that of the README as a page, served under the file name that
 * the README gives it, but without writing the file; the short ones as modules.
 */
import { readFileSync } from 'node:fs';
import type { Plugin } from 'vite';
import { at } from '../scripts/shared/pages.ts';

/** The first code block of a page in this language. */
function blockOf(page: string, language: string): string {
  const text = readFileSync(at(page), 'utf8');
  const [, block] = new RegExp(`\`\`\`${language}\\n([\\s\\S]*?)\`\`\``).exec(text) ?? [];
  if (block === undefined) throw new Error(`${page} has no example in ${language}`);
  return block;
}

/** The README's page, for bundlers: they find the library under its name, and need no copy of it beside the page. */
export const readmeExample = (): string => blockOf('README.md', 'html').replace("'./flotilla.js'", "'flotilla'");

/** Adds the page, under the file name that the README gives it. */
export function withExample(): Plugin {
  const page = at('demo/hello.html');
  return {
    name: 'readme-example',
    enforce: 'pre',
    options: (options) => ({ ...options, input: [...(options.input as string[]), page] }),
    resolveId: (id) => (id === page ? id : null),
    load: (id) => (id === page ? readmeExample() : null),
  };
}

/**
 * The example of a room, as a function of the machine and the address of a signaling server. Without an address the
 * room is for the tabs of one browser.
 */
function roomModule(): string {
  const block = blockOf('docs/guides/rooms.md', 'js');
  const address = "'ws://127.0.0.1:8787'";
  if (!block.includes(address))
    throw new Error('docs/guides/rooms.md has no example of a room with a signaling server');
  const [imports = '', ...lines] = block.replace(address, 'signaling').split('\n');
  return `${imports}\nexport default async (machine, signaling) => {\n${lines.join('\n')}\nreturn group;\n};`;
}

const modules: Readonly<Record<string, () => string>> = {
  'Counter.svelte': () => blockOf('docs/guides/react.md', 'svelte'),
  'plain.js': () => `export default (group, document) => {\n${blockOf('docs/guides/react.md', 'js')}};`,
  'room.js': roomModule,
};

/** The short examples, as modules `virtual:readme/...`. */
export function importsExamples(): Plugin {
  const prefix = 'virtual:readme/';
  const folder = at('e2e/pages/readme/');
  return {
    name: 'readme-examples',
    enforce: 'pre',
    resolveId: (id) => (id.startsWith(prefix) ? folder + id.slice(prefix.length) : null),
    load: (id) => (id.startsWith(folder) ? modules[id.slice(folder.length)]?.() : null),
  };
}
