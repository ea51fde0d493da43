/** A benchmark that cannot proceed fails with the cause, and leaves no process or file behind. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

const slow = { timeout: 300_000 };

/** Returns the command lines of the running processes whose environment or arguments contain `text`. */
function processesWith(text: string): string[] {
  return readdirSync('/proc').flatMap((pid) => {
    try {
      const command = readFileSync(`/proc/${pid}/cmdline`, 'utf8');
      return (command + readFileSync(`/proc/${pid}/environ`, 'utf8')).includes(text) ? [command] : [];
    } catch {
      // This is no process, or it has ended.
      return [];
    }
  });
}

/** Runs `body` as a benchmark that must fail and clean up, and returns its message. */
async function failureOf(body: string): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'flotilla-test-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const program = `
    import { spawn } from 'node:child_process';
    import { step, temporaryFolder, watch } from './bench/watchdog.ts';
    const forever = new Promise(() => {});
    const startServer = () => spawn(process.execPath, ['-e', 'setInterval(() => {}, 1000)']);
    // Only stall() has a short timeout, so that no other step fails on a busy machine.
    const timeoutMs = 200_000;
    const stall = (awaited) => step(awaited, 1000 - timeoutMs);
    await watch({ name: 'trial', timeoutMs, print: (figure) => console.log(figure.name) }, async (report) => {
      temporaryFolder();
      ${body}
    });`;
  const options = { encoding: 'utf8', env: { ...process.env, TMPDIR: folder }, timeout: slow.timeout } as const;
  const run = spawnSync(process.execPath, ['--input-type=module', '--eval', program], options);
  expect([run.status, run.stdout], run.stderr).toEqual([1, '']);
  await expect.poll(() => processesWith(folder)).toEqual([]);
  expect(readdirSync(folder).filter((name) => name.startsWith('flotilla-'))).toEqual([]);
  return run.stderr;
}

test.for([
  ['stalls', `startServer(); stall('a reply'); await forever;`, /waiting for a reply\.\nNo progress in 1 s/],
  ['has an empty event loop', `step('a reply'); await forever;`, /waiting for a reply\.\n.*event loop is empty/],
  ['throws', `startServer(); step('a reply'); throw new Error('refused');`, /a reply\.\nError: refused/],
  [
    'ignores a rejection',
    `startServer(); Promise.reject(new Error('refused')); await forever;`,
    /setup\.\nError: refused/,
  ],
  ['lacks a program', `spawn('no-such-program'); await forever;`, /spawn no-such-program ENOENT/],
  [
    'loses a child process',
    `startServer(); spawn('sh', ['-c', 'echo disk full >&2; exit 7']); await forever;`,
    /ended with status 7: sh .*\ndisk full/,
  ],
  [
    'measures a process that has crashed',
    `const server = startServer();
     process.kill(server.pid, 'SIGKILL');
     await new Promise((resolve) => server.on('close', resolve));
     report({ name: 'load', value: 0, unit: '%', n: 1 });`,
    /ended with SIGKILL/,
  ],
  ['is terminated', `startServer(); process.kill(process.pid); await forever;`, /received SIGTERM/],
  ['exits early', `startServer(); await new Promise(setImmediate); process.exit(0);`, /exited while waiting for/],
  ['reports no figure', '', /ended without a figure/],
  ['reports no number', `report({ name: 'load', value: 0 / 0, unit: '%', n: 0 });`, /Not a number: .*'load'/],
] as const)('a benchmark that %s fails with the cause', slow, async ([, body, cause]) => {
  expect(await failureOf(body)).toMatch(cause);
});

const withPage = `
  const { benchPage, launch } = await import('./bench/browsers.ts');
  const openTab = await benchPage('commit');
  const page = await openTab(await launch());`;

test('a stalled page is described by its status, even while it is still joining', slow, async () => {
  const message = await failureOf(`${withPage}
    const { createSignalingServer } = await import('./signaling-server/index.ts');
    const { url } = await createSignalingServer({ port: 0 });
    const invite = await page.evaluate((given) => bench.create(given), url);
    await page.close();
    const joining = await openTab(await launch());
    const joined = joining.evaluate((given) => bench.join(given), invite);
    await joining.waitForFunction(() => openedGroups.length > 0);
    stall('the page to join');
    await joined;`);
  expect(message).toContain('trial failed while waiting for the page to join.');
  expect(message).toMatch(/commit\.html\n {2}status\(\): .*"phase":"joining"/);
});

test('an error in a page fails the benchmark', slow, async () => {
  const message = await failureOf(`${withPage}
    await page.evaluate(() => void setTimeout(() => { throw new Error('out of order'); }));
    await forever;`);
  expect(message).toMatch(/Page \d has thrown Error: out of order/);
});

test('the command names a missing program, with a status of its own', () => {
  const args = ['bench/run.ts', 'peers'];
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8', env: { ...process.env, PATH: '' } });
  expect(stderr).toContain('peers cannot run on this machine. It needs Go');
  expect(status).toBe(3);
});
