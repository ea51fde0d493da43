/**
 * Stands in for Cloudflare in the starter's tests: workerd serves a copy of what `npm run deploy` would upload. The
 * address and the Durable Object's storage stay the same across deployments.
 */
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePort } from '../scripts/shared/free-port.ts';
import type { CreatedProject } from './created-project.ts';
import { expect } from './fixtures.ts';
import { offlineWrangler, type RunningWrangler, startWrangler } from './wrangler-dev.ts';

interface WranglerConfig {
  readonly assets: { readonly directory: string };
}

export const operatorToken = 'the-token-of-this-test';

export class DeployedProject {
  readonly address: string;
  readonly #project: CreatedProject;
  readonly #site: string;
  /** The folders that the site has served, in order. */
  readonly #deployments: string[] = [];
  #wrangler: RunningWrangler | null = null;

  static async open(project: CreatedProject): Promise<DeployedProject> {
    return new DeployedProject(project, await freePort());
  }

  private constructor(project: CreatedProject, port: number) {
    this.address = `http://localhost:${port}`;
    this.#project = project;
    this.#site = join(project.folder, '.wrangler/site');
    Object.assign(project.env, offlineWrangler, { XDG_CONFIG_HOME: join(project.folder, '.wrangler/home') });
    // This stands for a developer's computer: in CI, no release is made.
    project.env.CI = 'false';
  }

  read(name: string): string {
    return readFileSync(join(this.#project.folder, name), 'utf8');
  }

  write(name: string, text: string): void {
    writeFileSync(join(this.#project.folder, name), text);
  }

  /** Replaces a text that a file of the project must contain. */
  edit(name: string, text: string, replacement: string): void {
    const before = this.read(name);
    expect(before, name).toContain(text);
    const after = before.replace(text, () => replacement);
    this.write(name, after);
  }

  readmeSection(heading: RegExp): string {
    const sections = this.read('README.md').split(/^(?=## )/m);
    const section = sections.find((text) => heading.test(text.slice(0, text.indexOf('\n'))));
    if (section === undefined) throw new Error(`the README has no heading that matches ${heading}`);
    return section;
  }

  /** Applies the diffs in a Markdown text. The line before each diff names its file. */
  applyDiffs(markdown: string): void {
    const diffs = [...markdown.matchAll(/`([^`\n]+)`[^`\n]*\n\n```diff\n([\s\S]*?)```/g)];
    expect(diffs, `the diffs in ${markdown}`).not.toEqual([]);
    for (const [, name = '', diff = ''] of diffs) {
      for (const hunk of diff.trimEnd().split(/\n\n(?=-)/)) {
        const without = (sign: string): string =>
          hunk
            .split('\n')
            .flatMap((line) => (line.startsWith(sign) ? [] : line.slice(1)))
            .join('\n');
        this.edit(name, without('+'), without('-'));
      }
    }
  }

  /** Begins a handwritten migration, and returns its file, from which the mark of an unfinished one is removed. */
  async draft(): Promise<string> {
    const refusal = await this.#project.run('npx', '--no', '--', 'flotilla', 'release', '--draft').catch(String);
    const [file = refusal] = /releases\/next\/from-\S+\.ts/.exec(refusal) ?? [];
    this.write(file, this.read(file).replace(/.*TODO.*\n/, ''));
    return file;
  }

  /** Releases and builds the project while the previous deployment still runs, and then replaces that. */
  async deploy(): Promise<void> {
    const { folder } = this.#project;
    // A dry run makes no release.
    await this.#project.run('npx', '--no', '--', 'flotilla', 'release');
    await this.#project.run('npm', 'run', 'deploy', '--', '--dry-run', '--outdir', '.wrangler/upload');
    const config = JSON.parse(this.read('wrangler.json')) as WranglerConfig;
    const upload = join(folder, `.wrangler/deployments/${this.#deployments.length}`);
    cpSync(join(folder, config.assets.directory), join(upload, config.assets.directory), { recursive: true });
    cpSync(join(folder, '.wrangler/upload/worker.js'), join(upload, 'worker.js'));
    writeFileSync(join(upload, 'wrangler.json'), JSON.stringify({ ...config, build: undefined, no_bundle: true }));
    await this.#serve(upload);
  }

  /** Serves the previous deployment again, as Cloudflare's rollback does. */
  async rollBack(): Promise<void> {
    const previous = this.#deployments.at(-2);
    if (previous === undefined) throw new Error('there is no previous deployment');
    await this.#serve(previous);
  }

  async #serve(upload: string): Promise<void> {
    await this.stop();
    const config = JSON.parse(this.read('wrangler.json')) as WranglerConfig;
    rmSync(join(this.#site, config.assets.directory), { recursive: true, force: true });
    cpSync(upload, this.#site, { recursive: true });
    this.#deployments.push(upload);
    await this.#start();
  }

  /** Deletes the Durable Object's storage. */
  async loseStorage(): Promise<void> {
    await this.stop();
    rmSync(join(this.#site, '.wrangler/state'), { recursive: true });
    await this.#start();
  }

  /** Deletes a group through the hosting Worker's operator route. */
  async deleteGroup(id: string): Promise<void> {
    const headers = { authorization: `Bearer ${operatorToken}` };
    expect((await fetch(`${this.address}/signaling/groups/${id}`, { method: 'DELETE', headers })).status).toBe(204);
  }

  async #start(): Promise<void> {
    const secret = `FLOTILLA_OPERATOR_TOKEN:${operatorToken}`;
    const args = ['--config', 'wrangler.json', '--port', new URL(this.address).port, '--var', secret];
    this.#wrangler = await startWrangler(this.#site, this.#project.env, args);
    const isReady = async (): Promise<boolean> =>
      (await fetch(`${this.address}/ice-servers`).catch(() => null))?.ok === true;
    await expect.poll(isReady, { message: 'the Worker responds', timeout: 120_000 }).toBe(true);
  }

  /** Runs `action` while the site refuses every connection. */
  async whileDown(action: () => Promise<void>): Promise<void> {
    await this.stop();
    await action();
    await this.#start();
  }

  /** Runs `action` while every request and every open socket of the site hangs. */
  async whileHanging(action: () => Promise<void>): Promise<void> {
    this.#wrangler?.suspend();
    try {
      await action();
    } finally {
      this.#wrangler?.resume();
    }
  }

  async stop(): Promise<void> {
    await this.#wrangler?.stop();
    this.#wrangler = null;
  }
}
