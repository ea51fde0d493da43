/**
 * `examples/sqlite` as a user gets it, in real processes: its state exceeds their heap limit, and they are killed while
 * they apply commands, write snapshots and restore them.
 */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { freePort } from '../scripts/shared/free-port.ts';
import { at } from '../scripts/shared/pages.ts';
import { expect, test } from './fixtures.ts';

const heapMegabytes = 64;
const documentBytes = 512 * 1024;
/** 160 MiB of documents. */
const documents = 320;

let folder = '';
const running = new Set<ChildProcess>();

test.beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'flotilla-sqlite-'));
  const npm = (...args: readonly string[]): string =>
    execFileSync('npm', args, { cwd: folder, encoding: 'utf8', stdio: ['ignore', 'pipe', 2] });
  const filter = (path: string): boolean => !/sqlite\/(node_modules|data|package-lock\.json)$/.test(path);
  cpSync(at('examples/sqlite'), folder, { recursive: true, filter });
  cpSync(at('e2e/sqlite-crashes.ts'), join(folder, 'crashes.ts'));
  const packed = npm('pack', '--silent', at('')).trim();
  npm('install', '--silent', '--prefer-offline', '--no-audit', '--no-fund', `./${packed}`);
});

test.afterAll(() => {
  for (const child of running) child.kill('SIGKILL');
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});

interface Report {
  readonly applied: number;
  readonly restored: number;
  readonly peakBytes: number;
}

class Member {
  readonly directory: string;
  readonly #args: readonly string[];
  readonly url: string;
  #child: ChildProcess | null = null;
  /** Resolves to the signal or exit code with which the current process ended. */
  ended: Promise<unknown> = Promise.resolve();

  constructor(name: string, port: number, ...args: readonly string[]) {
    this.directory = join(folder, 'data', name);
    this.url = `http://127.0.0.1:${port}/`;
    this.#args = ['--directory', this.directory, '--port', String(port), ...args];
  }

  /**
   * Starts the process, and resolves when it listens or has ended.
   * @param killAt a part of an SQL statement, `#`, and the number of its execution after which the process dies
   */
  async start(killAt = ''): Promise<void> {
    const options = [`--max-old-space-size=${heapMegabytes}`, '--expose-gc', '--import', './crashes.ts'];
    const child = spawn(process.execPath, [...options, 'main.ts', ...this.#args], {
      cwd: folder,
      env: { ...process.env, KILL_AT: killAt },
      stdio: ['ignore', 'pipe', 'inherit', 'ipc'],
    });
    this.#child = child;
    running.add(child);
    this.ended = once(child, 'exit').then(() => child.signalCode ?? child.exitCode);
    await Promise.race([this.ended, child.stdout && once(child.stdout, 'data')]);
  }

  async kill(): Promise<void> {
    this.#child?.kill('SIGKILL');
    expect(await this.ended).toBe('SIGKILL');
  }

  async report(): Promise<Report> {
    const child = this.#child;
    if (child === null) throw new Error('the member has not started');
    child.send('report');
    return ((await once(child, 'message')) as [Report])[0];
  }

  /** Resolves to the body of a successful response; null if the request fails. */
  async request(name = '', init: RequestInit = {}): Promise<Buffer | null> {
    try {
      const response = await fetch(this.url + name, init);
      return response.ok ? Buffer.from(await response.arrayBuffer()) : null;
    } catch {
      return null;
    }
  }

  async totals(): Promise<{ readonly writes: number; readonly checksum: number } | null> {
    return JSON.parse(String(await this.request())) as Awaited<ReturnType<Member['totals']>>;
  }
}

/** Returns the body of a document: pseudo-random, so that no layer can compress it. */
function bodyOf(number: number): Uint8Array<ArrayBuffer> {
  const words = new Uint32Array(documentBytes / 4);
  for (let i = 0, word = number + 1; i < words.length; i++)
    words[i] = word = Math.imul(word, 1_664_525) + 1_013_904_223;
  return new Uint8Array(words.buffer);
}

test('the SQLite example rejects a name that a snapshot would change @long', () => {
  const program = `
    import { createTransport } from 'flotilla/transport';
    import { createGroup } from 'flotilla/node';
    import { documentsIn, encode } from './documents.ts';
    const group = await createGroup({ machine: documentsIn('.'), storage: 'memory', transport: createTransport() });
    for (const name of ['😀', '😀'.slice(0, 1), '😀'.slice(1)])
      console.log(await group.propose(encode({ name })).then(() => 'applied', (error) => error.code));
    group.close();
  `;
  const args = ['--input-type=module', '--eval', program];
  expect(execFileSync(process.execPath, args, { cwd: folder, encoding: 'utf8' })).toBe('applied\nREJECTED\nREJECTED\n');
});

test('the SQLite example holds more than its heap, and is correct after kill -9 at any point @long', async ({
  signaling,
}) => {
  test.setTimeout(900_000);
  const first = new Member('a', await freePort(), '--signaling', signaling.url);
  const expected = { writes: 0, checksum: 0 };
  const written = (): void => {
    const head = Buffer.from(`${JSON.stringify({ name: String(expected.writes) })}\n`);
    expected.checksum = crc32(bodyOf(expected.writes++), crc32(head, expected.checksum));
  };
  /** Writes documents until there are `count`, or until a request fails. Each must get revision 1. */
  const fill = async (member: Member, count: number): Promise<void> => {
    while (expected.writes < count) {
      const revision = await member.request(String(expected.writes), { method: 'PUT', body: bodyOf(expected.writes) });
      if (revision === null) return;
      expect(String(revision)).toBe('1');
      written();
    }
  };
  const expectAll = async (member: Member): Promise<void> => {
    await expect.poll(() => member.totals(), { timeout: 240_000 }).toEqual(expected);
    for (let from = 0; from < expected.writes; from += 16) {
      const numbers = Array.from({ length: Math.min(16, expected.writes - from) }, (_, i) => from + i);
      const bodies = await Promise.all(numbers.map((number) => member.request(String(number))));
      expect(numbers.filter((number, i) => bodies[i]?.equals(bodyOf(number)) !== true)).toEqual([]);
    }
  };

  await test.step('killed within apply, around a commit, and within a snapshot', async () => {
    await first.start('INSERT OR REPLACE INTO documents#5');
    for (const next of ['INSERT OR REPLACE INTO checkpoint#6', 'COMMIT#6', 'SELECT * FROM documents#20', '']) {
      await fill(first, documents);
      expect(await first.ended).toBe('SIGKILL');
      await first.start(next);
      // The request that failed may have been committed.
      if ((await first.totals())?.writes === expected.writes + 1) written();
      expect(await first.totals()).toEqual(expected);
      const { applied, restored } = await first.report();
      expect([applied <= 1, restored]).toEqual([true, 0]);
    }
  });

  await test.step('a state beyond the heap limit, and a restart that applies nothing', async () => {
    await fill(first, documents);
    expect(expected.writes).toBe(documents);
    await first.kill();
    await first.start();
    expect(await first.totals()).toEqual(expected);
    expect(await first.report()).toMatchObject({ applied: 0, restored: 0 });
  });

  const second = new Member('b', await freePort(), '--invite', readFileSync(join(first.directory, 'invite'), 'utf8'));
  await test.step('a new member, killed within its restore and between the swap and its commit', async () => {
    // The first swap installs the initial state.
    for (const killAt of ['INSERT INTO incoming#50', 'ALTER TABLE incoming#1']) {
      await second.start(killAt);
      expect(await second.ended).toBe('SIGKILL');
    }
    await second.start();
    await expectAll(second);
    const report = await second.report();
    expect(report.restored * documentBytes).toBeGreaterThan(1.5 * heapMegabytes * 1024 * 1024);
    // Neither the sender nor the receiver has held the snapshot in memory.
    for (const { peakBytes } of [report, await first.report()])
      expect(peakBytes).toBeLessThan(report.restored * documentBytes);
  });

  await test.step('a deleted database is rebuilt', async () => {
    await first.kill();
    for (const name of readdirSync(first.directory)) if (name.includes('.sqlite')) rmSync(join(first.directory, name));
    await first.start();
    await expect.poll(() => first.totals(), { timeout: 240_000 }).toEqual(expected);
    await fill(second, documents + 1);
    expect(expected.writes).toBe(documents + 1);
    await expectAll(first);
  });
});
