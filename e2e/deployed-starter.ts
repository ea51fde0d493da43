/** Several versions of the starter, which a test deploys in turn at one address. */
import { readFileSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { normalizePath, type Plugin } from 'vite';
import { at, type Site } from '../scripts/shared/pages.ts';
import { serveStarter } from './starter.ts';

type Edits = readonly (readonly [from: string, to: string])[];

function edited(source: string, edits: Edits): string {
  return edits.reduce((text, [from, to]) => {
    if (!text.includes(from)) throw new Error(`the starter no longer contains ${from}`);
    return text.replace(from, to);
  }, source);
}

const rulesExport = "\nexport const testRules = { name: 'board', initial: emptyBoard, command: commandSchema, apply };";

/** A card named Random makes the members diverge, because each page draws its own number when the module loads. */
const firstRules: Edits = [
  ['export const emptyBoard', 'const drawn = Math.random();\nexport const emptyBoard'],
  ['{ id, text }, to,', "{ id, text: text === 'Random' ? `${drawn}` : text }, to,"],
];

/** Raises the limit of a column, lowers that of a text, and adds a column, whose commands the first version lacks. */
const secondRules: Edits = [
  ['limit: 3', 'limit: 5'],
  ['maxTextLength = 1000', 'maxTextLength = 20'],
  ["'done'] as const", "'done', 'later'] as const"],
  ["done: { name: 'Done' },", "done: { name: 'Done' }, later: { name: 'Later' },"],
  ['done: [] }', 'done: [], later: [] }'],
];

const migrations = {
  first: null,
  second: '(board) => ({ ...board, columns: { ...board.columns, later: [] } })',
  broken: "() => { throw new Error('no migration'); }",
};

export type Build = keyof typeof migrations;

/** Replaces the machine that the page opens its boards with. In the first build, a card named Crash cannot render. */
function asBuild(build: Build, hasReleases: boolean): Plugin {
  const folder = normalizePath(at('examples/board/src'));
  const numbered = (step: number): string =>
    hasReleases ? `version: ${1000 + step}, fingerprint: '${String(step).repeat(10)}'` : `version: ${step}`;
  const migrate = migrations[build];
  const machine = `
    import { defineMachine } from 'flotilla';
    import { testRules as firstRules } from './board.ts?first';
    import { testRules } from './board.ts';
    const first = defineMachine({ ...firstRules, ${numbered(1)} });
    const machine = ${migrate ? `defineMachine({ ...testRules, ${numbered(2)}, previous: first, migrate: ${migrate} })` : 'first'};`;
  return {
    name: 'versions',
    enforce: 'pre',
    load(id) {
      const read = (): string => readFileSync(id.replace('?first', ''), 'utf8');
      if (id === `${folder}/board.ts?first`) return edited(read(), firstRules) + rulesExport;
      if (id === `${folder}/board.ts`) return edited(read(), migrate ? secondRules : []) + rulesExport;
      if (id === `${folder}/group.ts`) return machine + edited(read(), [['machine }', 'machine as _replaced }']]);
      if (id !== `${folder}/card.tsx` || migrate) return null;
      return edited(read(), [['= card;', "= card; if (text === 'Crash') throw new Error('a bug');"]]);
    },
  };
}

export class DeployedStarter {
  /** The requests that get no answer. */
  failing: RegExp | null = null;
  readonly #hasReleases: boolean;
  readonly #builds = new Map<Build, Site>();
  #current: Site | undefined;

  /** @param hasReleases whether the versions have fingerprints, or are handwritten */
  constructor(hasReleases: boolean) {
    this.#hasReleases = hasReleases;
  }

  /** The site of the first build also serves the signaling, and forwards the other requests to the current build. */
  get url(): string {
    return this.#builds.get('first')?.url ?? '';
  }

  async deploy(build: Build): Promise<void> {
    const front: Plugin = {
      name: 'deployments',
      configurePreviewServer: ({ middlewares }) =>
        void middlewares.use((request, response, next) => void this.#forward(request, response, next)),
    };
    const plugins = [asBuild(build, this.#hasReleases), ...(build === 'first' ? [front] : [])];
    this.#current = this.#builds.get(build) ?? (await serveStarter(...plugins));
    this.#builds.set(build, this.#current);
  }

  async #forward({ url = '/' }: IncomingMessage, response: ServerResponse, next: () => void): Promise<void> {
    const origin = this.#current?.url ?? this.url;
    if (this.failing?.test(url) === true) return void response.destroy();
    if (origin === this.url || /^\/(signaling|ice-servers)/.test(url)) {
      next();
      return;
    }
    const answer = await fetch(new URL(url, origin));
    response.writeHead(answer.status, { 'content-type': answer.headers.get('content-type') ?? '' });
    response.end(Buffer.from(await answer.arrayBuffer()));
  }

  async close(): Promise<void> {
    for (const site of this.#builds.values()) await site.close();
  }
}
