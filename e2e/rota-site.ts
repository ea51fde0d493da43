/** A rota in `sync-apps` as a project on the packed package, and a site that serves its deployments. */
import { execFile } from 'node:child_process';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { preview, type PreviewServer } from 'vite';
import { freePort } from '../scripts/shared/free-port.ts';
import { installPackedPackage } from '../scripts/shared/packed-package.ts';
import { at } from '../scripts/shared/pages.ts';
import { flotilla } from '../src/vite/index.ts';
import { isId } from '../src/vite/releases/release.ts';

export class RotaSite {
  readonly #root = realpathSync(mkdtempSync(join(tmpdir(), 'flotilla-rota-')));
  #port = 0;
  #server: PreviewServer | null = null;

  static async create(folder = 'vue-form', packages: readonly string[] = []): Promise<RotaSite> {
    const site = new RotaSite();
    await installPackedPackage(site.#root, ['@vitejs/plugin-vue', 'vite', 'vue', 'zod', ...packages]);
    cpSync(at(`e2e/sync-apps/${folder}`), site.#root, { recursive: true });
    return site;
  }

  get address(): string {
    return `http://127.0.0.1:${this.#port}/`;
  }

  edit(name: string, text: string, replacement: string): void {
    const file = join(this.#root, name);
    const before = readFileSync(file, 'utf8');
    if (!before.includes(text)) throw new Error(`${name} does not contain ${text}`);
    writeFileSync(file, before.replace(text, replacement));
  }

  /** Answers the question that the next release of JavaScript without a schema would ask. */
  keepCommands(conversions = 'export function revertCommand(command) { return command; }'): void {
    const folder = join(this.#root, 'releases');
    const newest = readdirSync(folder).filter(isId).sort().at(-1);
    mkdirSync(join(folder, 'next'), { recursive: true });
    writeFileSync(join(folder, `next/from-${newest}.js`), conversions);
  }

  /** Releases the rules, and makes a production build with this name. */
  async release(build: string): Promise<void> {
    // This stands for a developer's computer: in CI, no release is made.
    const options = { cwd: this.#root, env: { ...process.env, CI: 'false', NODE_ENV: undefined } };
    const run = (...args: string[]) => promisify(execFile)(process.execPath, args, options);
    await run('node_modules/flotilla/dist/lib/src/node/cli.js', 'release');
    await run('node_modules/vite/bin/vite.js', 'build', '--outDir', `builds/${build}`);
  }

  /** Replaces all of the site's files, and restarts its server. */
  async deploy(build: string): Promise<void> {
    await this.stop();
    rmSync(join(this.#root, 'dist'), { recursive: true, force: true });
    cpSync(join(this.#root, 'builds', build), join(this.#root, 'dist'), { recursive: true });
    await this.start();
  }

  async loseStorage(): Promise<void> {
    await this.stop();
    rmSync(join(this.#root, 'data'), { recursive: true });
    await this.start();
  }

  async start(): Promise<void> {
    this.#port ||= await freePort();
    this.#server = await preview({
      configFile: false,
      root: this.#root,
      plugins: [flotilla({ url: '/signaling', store: { directory: join(this.#root, 'data') } })],
      preview: { host: '127.0.0.1', port: this.#port, strictPort: true },
    });
  }

  async stop(): Promise<void> {
    await this.#server?.close();
    this.#server = null;
  }

  async remove(): Promise<void> {
    await this.stop();
    rmSync(this.#root, { recursive: true });
  }
}
