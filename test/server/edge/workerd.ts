/** Runs a Worker in workerd, with the configuration of `examples/edge`. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFailed, onTestFinished } from 'vitest';
import { freePort } from '../../../scripts/shared/free-port.ts';
import { generateKey } from '../../../src/server/edge/index.ts';
import { edgeTools } from './runtime.ts';

const tools = edgeTools();
const testWorker = 'test/server/edge/test-worker.ts';
const withMirror = {
  durable_objects: {
    bindings: [
      { name: 'GROUPS', class_name: 'GroupObject' },
      { name: 'MIRROR', class_name: 'Mirror' },
    ],
  },
  migrations: [{ tag: 'v1', new_sqlite_classes: ['GroupObject', 'Mirror'] }],
};
/** Cloudflare's limit. By default, workerd has none. */
const isolateMemoryMb = 128;
const bundles = new Map<string, string>();

/** Bundles a Worker from the sources, as wrangler does: only Node's own modules stay external. */
export function bundleOf(entry: string): string {
  const options = ['--bundle', '--format=esm', '--target=es2024', '--external:node:*', '--log-level=error'];
  const alias = '--alias:flotilla/edge=./src/server/edge/index.ts';
  const code =
    bundles.get(entry) ??
    execFileSync(join(tools, 'esbuild'), [entry, ...options, alias], { encoding: 'utf8', maxBuffer: 1e8 });
  bundles.set(entry, code);
  return code;
}

export interface WorkerInit {
  /** Default: `test-worker.ts`. */
  readonly entry?: string;
  /** The Worker's variables. By default it has a new `FLOTILLA_KEY`. */
  readonly vars?: Readonly<Record<string, string | undefined>>;
  /** Replaces fields of `wrangler.json`. */
  readonly config?: object;
  /** The port on which workerd accepts DevTools connections. */
  readonly inspectorPort?: number;
  /** Fills the data directory before the first start. */
  readonly prepare?: (data: string) => void;
}

export class Workerd {
  /** What the Worker has logged, in all runs. */
  log = '';
  port = 0;
  readonly #folder = mkdtempSync(join(tmpdir(), 'flotilla-edge-'));
  #inspectorPort: number | undefined;
  #process: ChildProcess | null = null;

  /** @param atEnd registers the cleanup, outside a test */
  static async start(
    { entry = testWorker, vars, config, inspectorPort, prepare }: WorkerInit = {},
    atEnd?: (close: () => Promise<void>) => void,
  ): Promise<Workerd> {
    const workerd = new Workerd();
    const folder = workerd.#folder;
    if (atEnd === undefined) onTestFailed(() => void process.stderr.write(workerd.log));
    (atEnd ?? onTestFinished)(async () => {
      await workerd.kill();
      rmSync(folder, { recursive: true, force: true });
    });
    const example = JSON.parse(readFileSync('examples/edge/wrangler.json', 'utf8')) as object;
    const all = { FLOTILLA_KEY: await generateKey(), REFUSED_TOKEN: 'nobody', ...vars };
    const own = { main: 'worker.js', no_bundle: true, vars: all, ...(entry === testWorker && withMirror) };
    writeFileSync(join(folder, 'worker.js'), bundleOf(entry));
    // workerd refuses `previews`, which only Wrangler knows.
    const settings = { ...example, ...own, ...config, previews: undefined };
    writeFileSync(join(folder, 'wrangler.json'), JSON.stringify(settings));
    prepare?.(join(folder, 'data'));
    workerd.#inspectorPort = inspectorPort;
    workerd.port = await freePort();
    await workerd.run();
    return workerd;
  }

  /** Starts the process, on the same port as before. */
  async run(): Promise<void> {
    const options = ['--socket-addr', `http=127.0.0.1:${this.port}`, '--data-dir', 'data', '--control-fd', '3'];
    if (this.#inspectorPort !== undefined) options.push('--inspector-addr', `127.0.0.1:${this.#inspectorPort}`);
    const started = spawn(join(tools, '../workerd/bin/workerd'), ['serve', 'wrangler.json', ...options], {
      cwd: this.#folder,
      env: { ...process.env, WORKERD_ISOLATE_MEMORY_MB: String(isolateMemoryMb) },
      stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
    });
    this.#process = started;
    for (const output of [started.stdout, started.stderr]) output?.on('data', (text) => (this.log += String(text)));
    const [line] = (await Promise.race([once(started.stdio[3] ?? started, 'data'), once(started, 'close')])) as [
      unknown,
    ];
    if (!Buffer.isBuffer(line)) throw new Error(`workerd has not started: ${this.log}`);
  }

  async kill(): Promise<void> {
    const running = this.#process;
    this.#process = null;
    if (running?.kill('SIGKILL') === true) await once(running, 'exit');
  }

  /** Replaces one folder of the Worker with another, while the process is stopped. Its storage is in `data`. */
  async restartWithCopy(from: string, to: string): Promise<void> {
    await this.kill();
    rmSync(join(this.#folder, to), { recursive: true, force: true });
    cpSync(join(this.#folder, from), join(this.#folder, to), { recursive: true });
    await this.run();
  }

  /** Restarts with other code, at the same address and with the same storage. */
  async deploy(entry: string): Promise<void> {
    writeFileSync(join(this.#folder, 'worker.js'), bundleOf(entry));
    await this.kill();
    await this.run();
  }

  async restartWithoutStorage(): Promise<void> {
    await this.kill();
    rmSync(join(this.#folder, 'data'), { recursive: true });
    await this.run();
  }

  get pid(): number | undefined {
    return this.#process?.pid;
  }

  at(path: string): string {
    return `http://127.0.0.1:${this.port}${path}`;
  }

  /** Returns the address for pages, given the path of a namespace. */
  async address(path: string): Promise<string> {
    return (await fetch(this.at(path))).text();
  }

  /** Runs an action of `test-worker.ts`. */
  async act<Result>(...path: readonly string[]): Promise<Result> {
    return (await fetch(this.at(`/${path.join('/')}`))).json() as Promise<Result>;
  }

  /** The database files of the objects that have been addressed. */
  get objects(): readonly string[] {
    const data = join(this.#folder, 'data');
    const files = existsSync(data) ? readdirSync(data, { recursive: true, encoding: 'utf8' }) : [];
    return files.filter((file) => /[\da-f]{64}\.sqlite$/.test(file));
  }
}
