/** Runs the programs of the guide to three servers as real processes, with LevelDB and WebRTC, and kills them. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createSignalingServer } from '../../signaling-server/index.ts';
import { defineMachine } from '../../src/index.ts';
import { joinGroup } from '../../src/node/index.ts';
import { fullTier } from '../cases.ts';
import { compileCommand, scriptDirectory } from '../compiled-command.ts';
import { temporaryFolder } from '../server/hosting/fixture.ts';

const patiently = { timeout: 60_000 };

async function compileGuide(name: 'server' | 'supervisor'): Promise<string> {
  const blocks = [...readFileSync('docs/raft/three-servers.md', 'utf8').matchAll(/```js\n(.*?)```/gs)];
  const code = blocks[name === 'server' ? 0 : 1]?.[1] ?? expect.fail();
  const directory = scriptDirectory('three-servers');
  const entry = join(directory, `${name}.ts`);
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
    const script = await compileGuide('server');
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

async function freePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(servers.map((server) => once(server.close(), 'close')));
  return ports;
}

/** Creates a cluster and starts its supervisor, by the steps of the guide. */
async function startSupervised(ports: readonly number[]) {
  const server = await compileGuide('server');
  const script = await compileGuide('supervisor');
  const signaling = await createSignalingServer({ host: '127.0.0.1', port: 0 });
  onTestFinished(() => signaling.close());
  const cwd = temporaryFolder();
  const first = join(cwd, `server-${ports[0]}`);
  mkdirSync(first);
  symlinkSync(server, join(cwd, 'server.mjs'));
  const creator = start(server, first, signaling.url);
  const inviteFile = join(first, 'invite.txt');
  const invite = (): string => (existsSync(inviteFile) ? readFileSync(inviteFile, 'utf8') : '');
  await expect.poll(invite, patiently).toBeTruthy();
  await creator.kill();
  copyFileSync(inviteFile, join(cwd, 'invite.txt'));

  // The supervisor leads a process group, so that one signal also ends its servers.
  const args = [script, ...ports.map(String)];
  const supervisor = spawn(process.execPath, args, { cwd, detached: true, stdio: ['ignore', 'pipe', 'inherit'] });
  const closed = once(supervisor, 'close');
  onTestFinished(async () => {
    process.kill(-(supervisor.pid ?? expect.fail()), 'SIGKILL');
    await closed;
  });
  let output = '';
  supervisor.stdout.on('data', (chunk) => (output += String(chunk)));
  const kill = (port: number, { losesDisk }: { losesDisk: boolean }): void => {
    const starts = [...output.matchAll(new RegExp(`started server-${port} as process (\\d+)\n`, 'g'))];
    process.kill(Number(starts.at(-1)?.[1] ?? expect.fail()), 'SIGKILL');
    if (losesDisk) rmSync(join(cwd, `server-${port}`), { recursive: true, maxRetries: 3 });
  };
  return { invite: invite(), kill, timesReady: () => output.split('ready on port').length - 1 };
}

test(
  'the supervisor replaces two servers that die with their disks, and no acknowledged command is lost',
  { ...fullTier, timeout: 300_000 },
  async () => {
    const ports = await freePorts(3);
    const [first, second, third] = ports as [number, number, number];
    const { invite, kill, timesReady } = await startSupervised(ports);
    await expect.poll(timesReady, patiently).toBe(3);

    const apply = (count: number) => ({ state: count + 1, result: count + 1 });
    const machine = defineMachine({ name: 'tickets', initial: 0, apply });
    const watcher = await joinGroup({ machine, invite, directory: temporaryFolder(), guest: true });
    onTestFinished(() => watcher.close());
    const members = () => watcher.members.list.map(({ id }) => id);
    const voters = () => watcher.members.list.filter(({ kind }) => kind === 'voter').map(({ id }) => id);
    // The other two members are the supervisor and the watcher.
    const sizes = () => ({ voters: voters().length, members: members().length });
    await expect.poll(sizes, patiently).toEqual({ voters: 3, members: 5 });
    const founders = voters();
    let fewestVoters = 3;
    watcher.on('status', () => (fewestVoters = Math.min(fewestVoters, voters().length)));

    const tickets: number[] = [];
    const takeTickets = async (): Promise<void> => {
      for (const port of ports) {
        const answer = fetch(`http://127.0.0.1:${port}`, { method: 'POST' });
        const ticket = await answer.then(async (response) => Number(await response.text())).catch(() => Number.NaN);
        if (!Number.isNaN(ticket)) tickets.push(ticket);
      }
    };
    const deaths = [
      { port: first, losesDisk: true, foundersLeft: 2 },
      { port: second, losesDisk: true, foundersLeft: 1 },
      { port: third, losesDisk: false, foundersLeft: 1 },
    ];
    for (const [index, { port, losesDisk, foundersLeft }] of deaths.entries()) {
      await takeTickets();
      kill(port, { losesDisk });
      const progress = async () => {
        await takeTickets();
        return { ...sizes(), ready: timesReady(), founders: members().filter((id) => founders.includes(id)).length };
      };
      await expect
        .poll(progress, patiently)
        .toEqual({ voters: 3, members: 5, ready: 4 + index, founders: foundersLeft });
    }

    // A lost command would give its ticket out again.
    await takeTickets();
    expect(tickets.length).toBeGreaterThan(12);
    expect(tickets).toEqual([...new Set(tickets)].toSorted((one, other) => one - other));
    for (const port of ports) {
      const count = Number(await (await fetch(`http://127.0.0.1:${port}`)).text());
      expect(count).toBeGreaterThanOrEqual(Math.max(...tickets));
    }
    expect(voters().filter((id) => founders.includes(id))).toHaveLength(1);
    expect(fewestVoters).toBe(3);
  },
);
