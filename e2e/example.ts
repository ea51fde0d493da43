/**
 * Vite plugins that expose the documentation's examples to the browser tests: the README example as a virtual page, and
 * the short examples as virtual modules.
 */
import { readFileSync } from 'node:fs';
import { normalizePath, type Plugin } from 'vite';
import { at } from '../scripts/shared/pages.ts';

/** Returns the first code block of a Markdown file that has the given language, and contains `words`. */
export function blockOf(page: string, language: string, words = ''): string {
  const text = readFileSync(at(page), 'utf8');
  const blocks = [...text.matchAll(new RegExp(`\`\`\`${language}\\n([\\s\\S]*?)\`\`\``, 'g'))];
  const block = blocks.find(([whole]) => whole.includes(words))?.[1];
  if (block === undefined) throw new Error(`${page} has no example in ${language}`);
  return block;
}

/** Returns the README's example page, changed to import `flotilla` by package name so that a bundler can resolve it. */
export const readmeExample = (): string => blockOf('README.md', 'html').replace("'./flotilla.js'", "'flotilla'");

/**
 * Returns a plugin that adds the README's example to the build as `demo/hello.html`, without writing that file.
 * `demo/hello-signaling.html` also passes the `signaling` of its query, so that other browsers can join its group.
 */
export function withExample(): Plugin {
  const signaling = "signaling: new URLSearchParams(location.search).get('signaling'),";
  const pages = new Map([
    [normalizePath(at('demo/hello.html')), readmeExample()],
    [normalizePath(at('demo/hello-signaling.html')), readmeExample().replace('{ machine,', `$& ${signaling}`)],
  ]);
  return {
    name: 'readme-example',
    enforce: 'pre',
    options: (options) => ({ ...options, input: [...(options.input as string[]), ...pages.keys()] }),
    resolveId: (id) => (pages.has(normalizePath(id)) ? normalizePath(id) : null),
    load: (id) => pages.get(id) ?? null,
  };
}

/**
 * Returns the source of a module that wraps the room example in a function of the machine and the signaling URL.
 * Without a URL, the room is limited to the tabs of one browser.
 */
function roomModule(): string {
  const block = blockOf('docs/guides/rooms.md', 'js');
  const address = "'ws://127.0.0.1:8787'";
  if (!block.includes(address))
    throw new Error('docs/guides/rooms.md has no example of a room with a signaling server');
  const [imports = '', ...lines] = block.replace(address, 'signaling').split('\n');
  return `${imports}\nexport default async (machine, signaling, isHost) => {\n${lines.join('\n')}\nreturn isHost ? createRoom() : joinRoom();\n};`;
}

const boundComponent = (language: string): string =>
  blockOf('docs/guides/routing.md', language, './machine.js')
    .replace('./machine.js', '../count-machine.ts')
    .replace('({ machine,', '({ machine, iceServers: [],');

const modules: Readonly<Record<string, () => string>> = {
  'Counter.svelte': () => blockOf('docs/guides/vue-and-svelte.md', 'svelte', '{$group}'),
  'Bound.svelte': () => boundComponent('svelte'),
  'Bound.vue': () => boundComponent('vue'),
  'room.js': roomModule,
  'club.ts': () => blockOf('docs/guides/determinism.md', 'ts', 'const club'),
  'local-zone.ts': () => blockOf('docs/guides/determinism.md', 'ts', 'setLocalTimeZone'),
  'weekends.ts': () => blockOf('docs/guides/determinism.md', 'ts', 'isWeekendInLuxon'),
};

/** Returns a plugin that provides the short examples as `virtual:readme/...` modules. */
export function importsExamples(): Plugin {
  const prefix = 'virtual:readme/';
  const folder = normalizePath(at('e2e/pages/readme/'));
  return {
    name: 'readme-examples',
    enforce: 'pre',
    resolveId: (id) => (id.startsWith(prefix) ? folder + id.slice(prefix.length) : null),
    load: (id) => (id.startsWith(folder) ? modules[id.slice(folder.length)]?.() : null),
  };
}
