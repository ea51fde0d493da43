/** Runs the Durable Object example in workerd. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { build } from 'vite';
import { signalingOf } from '../../src/identity/invite.ts';
import { list } from '../host/tabs.ts';
import { freshDirectory, until, visitor } from './server-process.ts';

const example = 'examples/edge';

/**
 * Builds the example into a temporary folder and installs its packages there, because workerd is too large to be a
 * dependency of this repository.
 */
async function install(): Promise<string> {
  const folder = freshDirectory();
  await build({
    configFile: `${example}/vite.config.ts`,
    logLevel: 'warn',
    build: { outDir: join(folder, 'dist'), emptyOutDir: true },
  });
  for (const file of ['package.json', 'wrangler.json']) cpSync(join(example, file), join(folder, file));
  const options = ['--silent', '--prefer-offline', '--no-audit', '--no-fund'];
  const { status } = spawnSync('npm', ['install', ...options], { cwd: folder, stdio: ['ignore', 2, 2] });
  expect(status).toBe(0);
  return folder;
}

/**
 * Starts workerd on the example.
 * @param port 0 picks a free port
 */
async function start(folder: string, port: number): Promise<{ workerd: ChildProcess; port: number }> {
  const options = ['--socket-addr', `http=127.0.0.1:${port}`, '--data-dir', join(folder, 'data'), '--control-fd', '3'];
  const workerd = spawn(join(folder, 'node_modules/workerd/bin/workerd'), ['serve', 'wrangler.json', ...options], {
    cwd: folder,
    stdio: ['ignore', 'pipe', 'inherit', 'pipe'],
  });
  onTestFinished(() => void workerd.kill('SIGKILL'));
  const [line] = (await once(workerd.stdio[3] ?? workerd, 'data')) as [Buffer];
  return { workerd, port: (JSON.parse(line.toString()) as { readonly port: number }).port };
}

/** Waits until the Durable Object logs that it closed its member. By then it has read all pages' final messages. */
async function untilClosed({ stdout }: ChildProcess): Promise<void> {
  let text = '';
  while (!text.includes('closed ws:')) text += String(await once(stdout ?? new EventEmitter(), 'data'));
}

test('a group in a Durable Object stays available after the last visitor leaves, and after a crash', async () => {
  const folder = await install();
  const { workerd, port } = await start(folder, 0);
  const server = await (await fetch(`http://127.0.0.1:${port}/g/board`)).text();
  const [ann, ben] = [await visitor(), await visitor()];
  const ofAnn = await ann.create(list, signalingOf(server));
  await ofAnn.propose('monday');
  await until(ofAnn, ({ member }) => member.leader !== null && member.role === 'follower');
  const ofBen = await ben.join(list, ofAnn.invite);
  expect(await ofBen.propose('tuesday')).toBe(2);
  await vi.waitFor(() => expect(ofAnn.state).toEqual(['monday', 'tuesday']), { timeout: 30_000 });
  ann.close();
  ben.close();
  await untilClosed(workerd);

  const cat = await visitor();
  expect(await (await cat.join(list, ofAnn.invite)).propose('wednesday')).toBe(3);
  cat.close();
  await untilClosed(workerd);
  workerd.kill('SIGKILL');
  await once(workerd, 'exit');

  await start(folder, port);
  const ofDan = await (await visitor()).join(list, ofAnn.invite);
  expect(await ofDan.propose('thursday')).toBe(4);
  expect(ofDan.state).toEqual(['monday', 'tuesday', 'wednesday', 'thursday']);
});
