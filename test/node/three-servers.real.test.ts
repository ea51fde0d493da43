/** Runs the program of the guide to three servers as real processes, with LevelDB and WebRTC, and kills them. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createSignalingServer } from '../../signaling-server/index.ts';
import { fullTier } from '../cases.ts';
import { compileCommand, scriptDirectory } from '../compiled-command.ts';
import { temporaryFolder } from '../server/hosting/fixture.ts';

const patiently = { timeout: 60_000 };

async function compileGuide(): Promise<string> {
  const code = /```js\n(.*?)```/s.exec(readFileSync('docs/guides/three-servers.md', 'utf8'))?.[1] ?? expect.fail();
  const directory = scriptDirectory('three-servers');
  const entry = join(directory, 'server.ts');
  mkdirSync(directory, { recursive: true });
  const toSource = (_: string, path = ''): string => JSON.stringify(resolve(`src${path}/index.ts`));
  writeFileSync(entry, code.replaceAll(/'flotilla(\/node)?'/g, toSource));
  return resolve(await compileCommand(entry));
}

function start(script: string, cwd: string, ...args: string[]) {
  const env = { ...process.env, PORT: '0' };
  const child = spawn(process.execPath, [script, ...args], { cwd, env, stdio: ['ignore', 'pipe', 'inherit'] });
  const exited = once(child, 'exit');
  let output = '';
  child.stdout.on('data', (chunk) => (output += String(chunk)));
  const port = (): string | undefined => /ready on port (\d+)\n/.exec(output)?.[1];
  const kill = async (): Promise<void> => {
    child.kill('SIGKILL');
    await exited;
  };
  const request = async (method: 'GET' | 'POST'): Promise<string> => {
    await expect.poll(port, patiently).toBeDefined();
    return (await fetch(`http://127.0.0.1:${port()}`, { method })).text();
  };
  onTestFinished(kill);
  return { cwd, kill, request };
}

test(
  'three servers survive the loss of any one, and one alone acknowledges nothing',
  { ...fullTier, timeout: 300_000 },
  async () => {
    const script = await compileGuide();
    const signaling = await createSignalingServer({ host: '127.0.0.1', port: 0 });
    onTestFinished(() => signaling.close());
    const creator = start(script, temporaryFolder(), signaling.url);
    const invite = join(creator.cwd, 'invite.txt');
    await expect.poll(() => existsSync(invite) && readFileSync(invite, 'utf8'), patiently).toBeTruthy();
    const servers = [creator];
    for (const cwd of [temporaryFolder(), temporaryFolder()]) {
      copyFileSync(invite, join(cwd, 'invite.txt'));
      servers.push(start(script, cwd));
    }
    let acknowledged = 0;
    const writeOnEach = async (): Promise<void> => {
      for (const { request } of servers) {
        await expect.poll(() => request('GET'), patiently).toBe(String(acknowledged));
        expect(await request('POST')).toBe(String(++acknowledged));
      }
    };
    const killOldest = async (): Promise<string> => {
      const { kill, cwd } = servers.shift() ?? expect.fail();
      await kill();
      return cwd;
    };

    await writeOnEach();
    for (const losesDisk of [false, false, true]) {
      const cwd = await killOldest();
      await writeOnEach();
      if (losesDisk) rmSync(join(cwd, 'flotilla-data'), { recursive: true });
      servers.push(start(script, cwd));
      await writeOnEach();
    }

    // The replacement must have taken over the lost vote.
    await killOldest();
    await writeOnEach();
    await killOldest();
    expect(await servers[0]?.request('POST')).toBe('TIMEOUT');
  },
);
