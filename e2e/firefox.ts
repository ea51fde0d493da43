/**
 * Drives the locally installed, unmodified Firefox (Playwright needs a patched build). Implements the few WebDriver
 * BiDi commands that the tests need, over Firefox's remote agent.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { WebSocket } from 'ws';

const names = ['firefox-esr', 'firefox'];

type Preferences = Readonly<Record<string, boolean | number | string>>;

const basePreferences: Preferences = {
  'app.update.enabled': false,
  'browser.aboutwelcome.enabled': false,
  'browser.shell.checkDefaultBrowser': false,
  'browser.startup.page': 0,
  'datareporting.policy.dataSubmissionEnabled': false,
  'toolkit.telemetry.enabled': false,
  // These keep the traffic on this machine: no mDNS, no DNS and no proxy.
  'media.peerconnection.ice.obfuscate_host_addresses': false,
  'network.dns.forceResolve': '127.0.0.1',
  'network.proxy.type': 0,
};

interface Answer {
  readonly id?: number;
  readonly type: 'success' | 'error' | 'event';
  readonly result?: unknown;
  readonly message?: string;
}

interface Evaluated {
  readonly type: 'success' | 'exception';
  readonly result?: { readonly value?: string };
  readonly exceptionDetails?: { readonly text: string };
}

export class Firefox {
  readonly #process: ChildProcess;
  readonly #socket: WebSocket;
  readonly #waiting = new Map<number, (answer: Answer) => void>();
  #last = 0;

  private constructor(process: ChildProcess, socket: WebSocket) {
    this.#process = process;
    this.#socket = socket;
    socket.on('message', (data: Buffer) => {
      const answer = JSON.parse(data.toString()) as Answer;
      if (answer.id !== undefined) this.#waiting.get(answer.id)?.(answer);
    });
  }

  /** Starts a headless Firefox with the given profile. Returns null if Firefox is not installed. */
  static async launch(
    profile: string,
    preferences: Preferences = {},
    environment: NodeJS.ProcessEnv = {},
  ): Promise<Firefox | null> {
    const all = Object.entries({ ...basePreferences, ...preferences });
    const lines = all.map(([name, value]) => `user_pref(${JSON.stringify(name)}, ${JSON.stringify(value)});\n`);
    writeFileSync(join(profile, 'user.js'), lines.join(''));
    for (const name of names) {
      const started = spawn(name, ['--headless', '--remote-debugging-port=0', '--profile', profile], {
        stdio: ['ignore', 'ignore', 'pipe'],
        env: { ...process.env, ...environment },
      });
      const address = await addressOf(started);
      if (address === null) continue;
      const socket = new WebSocket(`${address}/session`);
      await once(socket, 'open');
      const firefox = new Firefox(started, socket);
      await firefox.#call('session.new', { capabilities: {} });
      return firefox;
    }
    return null;
  }

  async #call(method: string, params: object): Promise<unknown> {
    const id = ++this.#last;
    const answered = new Promise<Answer>((resolve) => this.#waiting.set(id, resolve));
    this.#socket.send(JSON.stringify({ id, method, params }));
    const { type, result, message = '' } = await answered;
    this.#waiting.delete(id);
    if (type === 'error') throw new Error(`${method}: ${message}`);
    return result;
  }

  async open(url: string, type: 'tab' | 'window' = 'tab'): Promise<FirefoxTab> {
    const created = await this.#call('browsingContext.create', { type });
    const tab = new FirefoxTab(
      (method, params) => this.#call(method, params),
      (created as { readonly context: string }).context,
    );
    await tab.go(url);
    return tab;
  }

  /** Installs the unpacked extension in the folder `path`, until Firefox quits. */
  async installExtension(path: string): Promise<void> {
    await this.#call('webExtension.install', { extensionData: { type: 'path', path } });
  }

  /** Kills the content processes of this Firefox, so that its pages end without any event. */
  async crashTabs(): Promise<void> {
    const { stdout } = await promisify(execFile)('ps', ['-Aww', '-o', 'pid=,args=']);
    const ownTab = new RegExp(`^ *(\\d+) .* -parentPid ${this.#process.pid} .* tab *$`, 'gm');
    const tabs = [...stdout.matchAll(ownTab)];
    if (tabs.length === 0) throw new Error('Firefox has no content process');
    for (const [, id] of tabs) process.kill(Number(id), 'SIGKILL');
  }

  /** Quits Firefox gracefully, as a user would, so pages receive their unload events. */
  async quit(): Promise<void> {
    const exited = once(this.#process, 'exit');
    await this.#call('browser.close', {});
    await exited;
  }

  /** Kills the Firefox process, unless it has already exited. */
  async close(): Promise<void> {
    if (this.#process.exitCode !== null) return;
    const exited = once(this.#process, 'exit');
    this.#process.kill('SIGKILL');
    await exited;
  }
}

export class FirefoxTab {
  readonly #call: (method: string, params: object) => Promise<unknown>;
  readonly #context: string;

  constructor(call: (method: string, params: object) => Promise<unknown>, context: string) {
    this.#call = call;
    this.#context = context;
  }

  async go(url: string): Promise<void> {
    await this.#call('browsingContext.navigate', { context: this.#context, url, wait: 'complete' });
  }

  async reload(): Promise<void> {
    await this.#call('browsingContext.reload', { context: this.#context, wait: 'none' });
  }

  async back(): Promise<void> {
    await this.#call('browsingContext.traverseHistory', { context: this.#context, delta: -1 });
  }

  async click(x: number, y: number): Promise<void> {
    const press = ['pointerDown', 'pointerUp'].map((type) => ({ type, button: 0 }));
    await this.#perform('pointer', [{ type: 'pointerMove', x, y }, ...press]);
  }

  async type(text: string): Promise<void> {
    const keys = Array.from(text, (value) => ['keyDown', 'keyUp'].map((type) => ({ type, value })));
    await this.#perform('key', keys.flat());
  }

  #perform(type: 'pointer' | 'key', actions: readonly object[]): Promise<unknown> {
    return this.#call('input.performActions', { context: this.#context, actions: [{ type, id: type, actions }] });
  }

  /** Like Playwright's `page.evaluate`. */
  async evaluate<Value, Given = undefined>(
    run: (given: Given) => Value | Promise<Value>,
    given?: Given,
  ): Promise<Awaited<Value>> {
    const evaluated = (await this.#call('script.evaluate', {
      expression: `(async () => JSON.stringify({ value: await (${String(run)})(${JSON.stringify(given)}) }))()`,
      target: { context: this.#context },
      awaitPromise: true,
    })) as Evaluated;
    if (evaluated.type === 'exception') throw new Error(evaluated.exceptionDetails?.text);
    const { value } = JSON.parse(evaluated.result?.value ?? '{}') as { readonly value: Awaited<Value> };
    return value;
  }

  async close(): Promise<void> {
    await this.#call('browsingContext.close', { context: this.#context });
  }
}

/** Reads the WebDriver BiDi address from Firefox's standard error. Resolves to null if Firefox is not installed. */
function addressOf(started: ChildProcess): Promise<string | null> {
  return new Promise((resolve, reject) => {
    let output = '';
    started.stderr?.on('data', (text: Buffer) => {
      output = (output + text.toString()).slice(-10_000);
      const [, address] = /WebDriver BiDi listening on (ws:\S+)/.exec(output) ?? [];
      if (address !== undefined) resolve(address);
    });
    started.once('error', () => {
      resolve(null);
    });
    started.once('exit', () => {
      reject(new Error(`Firefox did not start:\n${output}`));
    });
  });
}
