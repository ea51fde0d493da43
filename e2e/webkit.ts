/**
 * Drives the MiniBrowser of WebKitGTK, which is Safari's engine without WebRTC. On Debian it needs the packages
 * `webkit2gtk-driver` and `xvfb`. WebDriver is not used, because it disables persistent storage and ends the browser
 * when a page crashes. Instead, each page receives scripts from the test over a WebSocket (`pages/remote.ts`).
 */
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { type WebSocket, WebSocketServer } from 'ws';

/** Returns the path of MiniBrowser, or undefined if it is not installed. */
function findBrowser(): string | undefined {
  const { stdout } = spawnSync('find', ['/usr/lib', '-name', 'MiniBrowser', '-path', '*webkit*'], { encoding: 'utf8' });
  return stdout.split('\n').find((path) => path !== '');
}

export interface WebKitOptions {
  /** A folder for what the browser stores. */
  readonly profile: string;
  /** The address of the pages of the tests. */
  readonly harness: string;
  /** How many tabs it opens. */
  readonly tabs: number;
  /** Puts the profile on a tmpfs of this size in bytes. See `mayLimitDisk`. */
  readonly diskBytes?: number;
}

/**
 * The command prefix that runs a shell script in a private mount namespace. The script gets the mount point as `$0`.
 */
const withDisk = ['unshare', '--mount', 'sh', '-c'];

/** Returns whether the current user may mount a private tmpfs at `folder`. */
export function mayLimitDisk(folder: string): boolean {
  const [command, ...given] = [...withDisk, 'mount -t tmpfs tmpfs "$0"', folder];
  return spawnSync(command, given).status === 0;
}

export class WebKit {
  readonly tabs: readonly WebKitTab[];
  readonly #options: WebKitOptions;
  readonly #path: string;
  readonly #server: WebSocketServer;
  #browser: ChildProcess | null = null;

  private constructor(options: WebKitOptions, path: string, server: WebSocketServer) {
    this.#options = options;
    this.#path = path;
    this.#server = server;
    this.tabs = Array.from({ length: options.tabs }, () => new WebKitTab());
    server.on('connection', (page, { url = '' }) => this.tabs[Number(url.slice(1))]?.shows(page));
  }

  /** Starts the browser. Returns null if WebKitGTK or Xvfb is not installed. */
  static async launch(options: WebKitOptions): Promise<WebKit | null> {
    const path = findBrowser();
    if (path === undefined || spawnSync('which', ['xvfb-run', 'xauth']).status !== 0) return null;
    const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
    await once(server, 'listening');
    const webkit = new WebKit(options, path, server);
    await webkit.start();
    return webkit;
  }

  /** Starts the browser process, and waits until every tab has loaded its page. */
  async start(): Promise<void> {
    const { profile, harness, diskBytes } = this.#options;
    const { port } = this.#server.address() as AddressInfo;
    const pages = this.tabs.map((_, i) => `${harness}remote.html?{}#${port}/${i}`);
    const env = { ...process.env, XDG_DATA_HOME: profile, XDG_CACHE_HOME: profile, XDG_CONFIG_HOME: profile };
    const loaded = this.tabs.map((tab) => tab.untilLoaded());
    const mount = `mount -t tmpfs -o size=${diskBytes} tmpfs "$0" && exec "$@"`;
    const disk = diskBytes === undefined ? [] : [...withDisk, mount, profile];
    const [command = '', ...given] = [...disk, 'xvfb-run', '-a', this.#path, ...pages];
    // `detached` creates a new process session, by which `#processes` finds the browser's processes.
    this.#browser = spawn(command, given, { stdio: 'ignore', detached: true, env });
    await Promise.all(loaded);
    // The browser starts the processes of its pages in the order of the tabs.
    const processes = this.#processes('WebKitWebProces');
    for (const [i, tab] of this.tabs.entries()) tab.process = processes[i] ?? null;
  }

  /**
   * Returns the ids of the browser's processes that match `names`.
   * @param names a regular expression for the start of the process name
   */
  #processes(names: string): number[] {
    const all = execFileSync('ps', ['-o', 'pid=,comm=', '--sid', String(this.#browser?.pid)], { encoding: 'utf8' });
    return [...all.matchAll(new RegExp(`^\\s*(\\d+) (?:${names})`, 'gm'))].map(([, id]) => Number(id));
  }

  /** Fills the profile's disk. Returns a function that frees the space. */
  fillDisk(): () => void {
    const file = `/proc/${this.#processes('MiniBrowser')[0]}/root${this.#options.profile}/ballast`;
    const { status } = spawnSync('dd', ['if=/dev/zero', `of=${file}`, 'bs=4096']);
    if (status === 0) throw new Error('the disk has no end');
    return () => {
      rmSync(file);
    };
  }

  /** Kills the browser to simulate a crash. Its profile is kept for the next `start`. */
  async kill(): Promise<void> {
    const browser = this.#browser;
    if (browser?.exitCode !== null) return;
    const exited = once(browser, 'exit');
    // Xvfb then exits and cleans up by itself.
    for (const id of this.#processes('MiniBrowser|WebKit')) process.kill(id, 'SIGKILL');
    await exited;
  }

  async close(): Promise<void> {
    await this.kill();
    this.#server.close();
  }
}

interface Script {
  readonly text: string;
  readonly answered: (answer: { readonly value: unknown; readonly error?: string }) => void;
}

export class WebKitTab {
  #loaded: (page: WebSocket) => void = () => undefined;
  #page: Promise<WebSocket> = new Promise(() => undefined);
  /** The scripts that the page has not answered, by their numbers. */
  readonly #scripts = new Map<number, Script>();
  #last = 0;
  /** The id of the process that runs the tab's page, or null if it is unknown. */
  process: number | null = null;

  /** Accepts a new or re-established connection from the tab's page, and resends all unanswered scripts. */
  shows(page: WebSocket): void {
    page.on('message', (data: Buffer) => {
      const { id, ...answer } = JSON.parse(data.toString()) as { id: number; value: unknown; error?: string };
      this.#scripts.get(id)?.answered(answer);
      this.#scripts.delete(id);
    });
    for (const { text } of this.#scripts.values()) page.send(text);
    this.#loaded(page);
    this.#page = Promise.resolve(page);
  }

  /** Resolves when the next page in this tab has connected to the test. */
  untilLoaded(): Promise<WebSocket> {
    this.#page = new Promise((resolve) => (this.#loaded = resolve));
    return this.#page;
  }

  /** Like Playwright's `page.evaluate`. */
  async evaluate<Value, Given = undefined>(
    run: (given: Given) => Value | Promise<Value>,
    given?: Given,
  ): Promise<Awaited<Value>> {
    const page = await this.#page;
    const id = ++this.#last;
    const text = `answer(${id}, () => (${String(run)})(${JSON.stringify(given)}))`;
    const { value, error } = await new Promise<Parameters<Script['answered']>[0]>((answered) => {
      this.#scripts.set(id, { text, answered });
      page.send(text);
    });
    if (error !== undefined) throw new Error(error);
    return value as Awaited<Value>;
  }

  async reload(): Promise<void> {
    const page = await this.#page;
    const loaded = this.untilLoaded();
    page.send('location.reload()');
    await loaded;
  }

  async close(): Promise<void> {
    const page = await this.#page;
    const closed = once(page, 'close');
    page.send('close()');
    await closed;
  }

  /** Freezes, wakes or kills the process of its page. */
  signal(signal: 'SIGSTOP' | 'SIGCONT' | 'SIGKILL'): void {
    if (this.process === null) throw new Error('the tab has no page');
    process.kill(this.process, signal);
  }
}
