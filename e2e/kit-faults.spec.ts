/** Tests that the faults of `flotilla/playwright` take effect or fail, and that its browsers end with the run. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { ensureChromium } from '../scripts/shared/chromium.ts';
import { ChromiumProcess } from '../toolkit/playwright/chromium-process.ts';
import { expect, test } from './fixtures.ts';

/** Returns a command that starts Chromium from a shell script, in which `line` runs it as `"$@"`. */
function launchedBy(line: string) {
  const executable = test.info().outputPath('launcher');
  writeFileSync(executable, `#!/bin/sh\nset -- "${ensureChromium()}" "$@"\n${line}\nexit\n`, { mode: 0o755 });
  const args = ['--headless', '--no-sandbox', '--disable-background-networking', '--remote-debugging-port=0'];
  return {
    executable,
    args: [...args, `--user-data-dir=${test.info().outputPath('profile')}`, 'about:blank'],
    env: undefined,
  };
}

const responds = (address: string): Promise<boolean> =>
  fetch(`http://${new URL(address).host}/json/version`).then(
    () => true,
    () => false,
  );

test.describe('behind a launcher', () => {
  test.skip(process.platform !== 'linux', 'the launchers need `sh` and `setsid`');

  for (const [what, line] of Object.entries({
    'is its child': '"$@"',
    'has left its process group @long': 'ulimit -c 0; setsid "$@"',
    'has only the standard streams @long': '"$@" 3>&- 4>&-',
  })) {
    test(`\`kill\` ends a browser that ${what}`, async () => {
      const browser = new ChromiumProcess(launchedBy(line));
      const address = await browser.address;
      expect(await responds(address)).toBe(true);
      await browser.kill();
      expect(await responds(address)).toBe(false);
    });
  }

  test('`kill` fails if the browser survives @long', async () => {
    const command = launchedBy('setsid "$@" 3>&- 4>&- & echo $! > "$0.pid"; wait');
    const browser = new ChromiumProcess(command);
    await browser.address;
    await expect.soft(browser.kill()).rejects.toThrow('set `executablePath` to the browser itself');
    process.kill(-Number.parseInt(readFileSync(`${command.executable}.pid`, 'utf8'), 10), 'SIGKILL');
  });

  test('a browser ends when its worker is killed @long', async () => {
    const source = new URL('../toolkit/playwright/chromium-process.ts', import.meta.url).href;
    const script = `import { ChromiumProcess } from '${source}';
      console.log(await new ChromiumProcess(${JSON.stringify(launchedBy('"$@"'))}).address);`;
    const worker = spawn(process.execPath, ['--input-type=module', '--eval', script]);
    const address = String(await once(worker.stdout, 'data'));
    expect.soft(await responds(address)).toBe(true);
    worker.kill('SIGKILL');
    await expect.poll(() => responds(address)).toBe(false);
  });
});

test('`freeze` fails if the page keeps running, and leaves the member usable @long', async ({ cluster }) => {
  const group = await cluster({ members: 1 });
  const [a] = group.members;
  await a.freeze();
  await group.heal();
  await a.crash();
  await a.reopen();

  const session = await a.page.context().newCDPSession(a.page);
  await session.send('Emulation.setFocusEmulationEnabled', { enabled: true });
  await expect(a.freeze()).rejects.toThrow('did not freeze the page of a');
  expect(a.isAwake).toBe(true);
  await a.read();
});
