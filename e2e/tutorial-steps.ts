/**
 * Performs the code blocks of docs/guides/tutorial.md and docs/server/signaling.md. Only what lies outside this machine
 * is replaced: ports, domains, the system's folders, the certificate authority, the service manager, GitHub by a local
 * repository, and the upload to Cloudflare by a dry run.
 */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { dirname, join, resolve } from 'node:path';
import { freePort } from '../scripts/shared/free-port.ts';
import { at } from '../scripts/shared/pages.ts';
import { certificateOfOne } from '../test/signaling-server/certificates.ts';
import { expect } from './fixtures.ts';

type Ports = Readonly<Record<'files' | 'signaling' | 'turn' | 'tls' | 'site', number>>;

/** The test's machine has the packages, and `startServices` starts them. */
const sudo = 'sudo() { case $1 in apt-get|systemctl) ;; *) "$@" ;; esac; }';

/** Writes the Worker that Wrangler would upload to the folder `uploaded`. */
export const bundleWorker = 'node_modules/.bin/wrangler deploy --dry-run --outdir uploaded';

/** The `npx` of `flotilla deploy`, which therefore releases and builds, but uploads nothing. It is first in PATH. */
const npx = `#!/bin/sh
PATH=\${PATH#*:}
case "$*" in *wrangler*) exec ${bundleWorker} ;; *) exec npx "$@" ;; esac
`;

const isListening = (port: number): Promise<boolean> =>
  new Promise((done) => {
    const socket = connect(port, 'localhost', () => socket.end(() => done(true)));
    socket.on('error', () => done(false));
  });

function tutorialSections(first: number, last: number): string {
  const sections = readFileSync(at('docs/guides/tutorial.md'), 'utf8').split(/^## /m);
  return sections.slice(first, last + 1).join('');
}

export class TutorialSteps {
  readonly ports: Ports;
  readonly tarball: string;
  /** The working directory of the reader's terminal. */
  folder: string;
  readonly #root: string;
  readonly #env: NodeJS.ProcessEnv;
  readonly #servers: { readonly child: ChildProcess; readonly closed: Promise<unknown> }[] = [];

  static async open(root: string): Promise<TutorialSteps> {
    const ports = {
      files: await freePort(),
      signaling: await freePort(),
      turn: await freePort(),
      tls: await freePort(),
      site: await freePort(),
    };
    return new TutorialSteps(root, ports);
  }

  private constructor(root: string, ports: Ports) {
    this.#root = root;
    this.folder = root;
    this.ports = ports;
    const gitConfig = join(root, 'gitconfig');
    writeFileSync(gitConfig, '[user]\nname = Test\nemail = test@example.org\n');
    mkdirSync(join(root, 'bin'));
    writeFileSync(join(root, 'bin/npx'), npx, { mode: 0o755 });
    this.#env = {
      ...process.env,
      // In CI, `flotilla release` only checks.
      CI: undefined,
      // Vite has set NODE_ENV when it built the pages of the tests.
      NODE_ENV: undefined,
      npm_config_prefer_offline: 'true',
      GIT_CONFIG_GLOBAL: gitConfig,
      // These stop wrangler's requests to other hosts. Its banner checks for updates.
      WRANGLER_HIDE_BANNER: 'true',
      WRANGLER_SEND_METRICS: 'false',
      WRANGLER_SEND_ERROR_REPORTS: 'false',
      CLOUDFLARE_CF_FETCH_ENABLED: 'false',
      npm_config_audit: 'false',
      XDG_DATA_HOME: root,
      XDG_CONFIG_HOME: root,
    };
    this.tarball = join(root, this.run(`npm pack --silent ${at('')}`));
    this.run('git init --bare github.git');
  }

  /** Runs commands, and returns their last line of output. */
  run(commands: string): string {
    const options = { cwd: this.folder, encoding: 'utf8', env: this.#env } as const;
    const { status, stdout, stderr } = spawnSync('sh', ['-ec', `${sudo}\n${commands}`], options);
    if (status !== 0) throw new Error(`${commands} has failed:\n${stdout}${stderr}`);
    return stdout.trim().split('\n').at(-1) ?? '';
  }

  /** Starts a server in a process group of its own, because `npx` passes no signal on. */
  async start(command: string, port: number): Promise<void> {
    const child = spawn('sh', ['-c', command], {
      cwd: this.folder,
      env: this.#env,
      detached: true,
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    child.stdout.resume();
    this.#servers.push({ child, closed: once(child, 'close') });
    await expect.poll(() => isListening(port), { message: command, timeout: 120_000 }).toBe(true);
  }

  async stopServers(): Promise<void> {
    for (const { child, closed } of this.#servers.splice(0)) {
      if (child.pid !== undefined && child.exitCode === null) process.kill(-child.pid, 'SIGKILL');
      await closed;
    }
  }

  /** Performs the tutorial's numbered sections from `first` to `last`. */
  async follow(first: number, last: number): Promise<void> {
    await this.#perform(tutorialSections(first, last));
  }

  /** Saves and edits the files of a section, and skips its commands. */
  async writeFilesOf(section: number): Promise<void> {
    await this.#perform(tutorialSections(section, section).replaceAll(/```sh\n[^`]*```/g, ''));
  }

  /** Serves the last deployment in workerd, and returns its address. */
  async serveDeployment(): Promise<string> {
    const port = this.ports.site;
    await this.stopServers();
    await this.start(`npx wrangler dev uploaded/worker.js --port ${port}`, port);
    return `http://localhost:${port}`;
  }

  async deployOnOwnMachine(): Promise<void> {
    const sections = readFileSync(at('docs/server/signaling.md'), 'utf8').split(/^## /m);
    await this.#perform(sections.find((section) => section.startsWith('Deploy on your own machine')) ?? '');
    await this.#startServices();
  }

  async #perform(sections: string): Promise<void> {
    const text = this.#adapted(sections);
    for (const [, words = '', language, code = ''] of text.matchAll(/(.*)\n\n```(\w+)\n([\s\S]*?)```/g)) {
      const port = /^npx .* -(?:p|-port) (\d+)/.exec(code)?.[1];
      const name = /`(.+?)`/.exec(words)?.[1] ?? `no name in "${words}"`;
      if (language === 'diff') this.#edit(name, code);
      else if (language !== 'sh') this.#save(name, code);
      else if (port === undefined) this.folder = this.run(`${code}\npwd`);
      else await this.start(code, Number(port));
    }
  }

  #adapted(text: string): string {
    const { files, signaling, turn, tls, site } = this.ports;
    const bin = join(this.#root, 'bin');
    const replacements: Readonly<Record<string, string | number>> = {
      'install flotilla': `install ${this.tarball}`,
      'npx flotilla deploy': `PATH=${bin}:$PATH node_modules/.bin/flotilla deploy`,
      'signal.example.org:3478': `127.0.0.1:${turn}`,
      'signal.example.org': `127.0.0.1:${tls}`,
      'https://github.com/you/shopping.git': join(this.#root, 'github.git'),
      'you.github.io': `pages.test:${site}`,
      '/etc/': `${this.#root}/etc/`,
      '/opt/': `${this.#root}/opt/`,
      8080: files,
      8787: signaling,
      3478: turn,
    };
    return text.replaceAll(new RegExp(Object.keys(replacements).join('|'), 'g'), (found) =>
      String(replacements[found]),
    );
  }

  #save(name: string, text: string): void {
    const path = resolve(this.folder, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }

  /** Applies a diff in which each added line follows one removed or unchanged line. */
  #edit(name: string, diff: string): void {
    for (const [, sign, line = '', added = ''] of diff.matchAll(/^([- ])(.*)\n\+(.*)/gm)) {
      const text = readFileSync(resolve(this.folder, name), 'utf8');
      expect(text, name).toContain(line);
      this.#save(name, text.replace(line, sign === '-' ? added : `${line}\n${added}`));
    }
  }

  /** Starts coturn on loopback, with the settings in a file. */
  async startTurn(settings: string): Promise<void> {
    const loopback = ['listening-ip=127.0.0.1', 'relay-ip=127.0.0.2', 'allow-loopback-peers', 'cli-password=unused'];
    const files = [`userdb=${this.#root}/turndb`, `pidfile=${this.#root}/turn.pid`, 'log-file=stdout'];
    appendFileSync(settings, [...loopback, ...files].join('\n'));
    await this.start(`turnserver -c ${settings}`, this.ports.turn);
  }

  /** Starts the deployed services from their saved files, on loopback. Caddy also serves the pushed site. */
  async #startServices(): Promise<void> {
    const root = this.#root;
    const { signaling, tls, site } = this.ports;
    const unit = readFileSync(`${root}/etc/systemd/system/signaling.service`, 'utf8');
    await this.start(/ExecStart=(.*)/.exec(unit)?.[1] ?? 'false', signaling);

    await this.startTurn(`${root}/etc/turnserver.conf`);

    this.run(`git clone --branch gh-pages ${root}/github.git ${root}/site/shopping`);
    this.#save(`${root}/cert.pem`, certificateOfOne.cert);
    this.#save(`${root}/key.pem`, certificateOfOne.key);
    const local = `{\nbind 127.0.0.1\ntls ${root}/cert.pem ${root}/key.pem`;
    const caddyfile = `${root}/etc/caddy/Caddyfile`;
    const blocks = [
      '{\nadmin off\nauto_https off\nlog {\nlevel ERROR\n}\n}',
      readFileSync(caddyfile, 'utf8').replace('{', local),
      `https://pages.test:${site} ${local}\nroot * ${root}/site\nfile_server\n}`,
    ];
    this.#save(caddyfile, blocks.join('\n'));
    await this.start(`caddy run --adapter caddyfile --config ${caddyfile}`, tls);
    await expect.poll(() => isListening(site)).toBe(true);
  }
}
