/** The directory of `flotilla member` is copied, as with a cloned machine, and both processes run. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, expect, test } from 'vitest';
import { createSignalingServer } from '../../signaling-server/index.ts';
import { openNodeHost } from '../../src/node/index.ts';
import { compileCommand } from '../compiled-command.ts';
import { list } from '../host/tabs.ts';

const cli = await compileCommand('toolkit/bin/cli.ts');
const root = mkdtempSync(join(tmpdir(), 'flotilla-copied-'));
const running = new Set<ChildProcess>();

function start(directory: string, ...invite: readonly string[]): ChildProcess {
  const args = [cli, 'member', '--data', join(root, directory), ...invite];
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'inherit'] });
  running.add(child);
  return child;
}

async function stop(child: ChildProcess): Promise<void> {
  running.delete(child);
  if (child.exitCode === null && child.kill()) await once(child, 'exit');
}

async function until(holds: () => boolean): Promise<void> {
  while (!holds()) await sleep(20);
}

afterAll(async () => {
  for (const child of running) await stop(child);
  rmSync(root, { recursive: true });
});

test('I4 I5 when two processes run clones of one LevelDB directory, one rejoins under a new member id', async () => {
  const signaling = await createSignalingServer({ port: 0, host: '127.0.0.1' });
  const host = await openNodeHost({ storage: 'memory' });
  try {
    const group = await host.create(list, signaling.url);
    const { members } = group;
    const original = start('original', group.invite);
    await until(() => members.list.length === 2 && group.status().link.connected.length === 1);
    await group.propose('before', { timeoutMs: 60_000 });
    const [id] = group.status().link.connected;
    await stop(original);
    cpSync(join(root, 'original'), join(root, 'copy'), { recursive: true });
    for (const directory of ['original', 'copy']) start(directory);
    await until(() => group.status().link.connected.length === 2);
    expect(group.status().link.connected).toContain(id);
    expect(await group.propose('after', { timeoutMs: 60_000 })).toBe(2);
    expect(group.status()).toMatchObject({ phase: 'running', conflicts: [] });
  } finally {
    host.close();
    await signaling.close();
  }
}, 120_000);
