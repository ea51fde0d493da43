/** The packed servers and `flotilla/node` under Bun and Deno. `.ci/run unit` installs both. */
import { execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../scripts/shared/free-port.ts';
import { installPackedPackage } from '../../scripts/shared/packed-package.ts';

const project = mkdtempSync(join(tmpdir(), 'flotilla-runtimes-'));
const library = join(project, 'node_modules/flotilla/dist/lib');
const inProject = { cwd: project, env: { ...process.env, DENO_NO_UPDATE_CHECK: '1', DO_NOT_TRACK: '1' } };

/** Creates or joins a group, appends a word, and prints the invite and the state. */
const member = `
  import { defineMachine } from 'flotilla';
  import { createGroup, joinGroup } from 'flotilla/node';

  const machine = defineMachine({ name: 'words', initial: [], apply: (words, word) => ({ state: [...words, word] }) });
  const { word, stays, ...options } = JSON.parse(process.argv[2]);
  const group = await (options.invite ? joinGroup : createGroup)({ machine, iceServers: [], ...options });
  await group.propose(word);
  console.log(JSON.stringify({ invite: group.invite, state: group.state }));
  if (!stays) group.close();`;

interface Printed {
  readonly invite: string;
  readonly state: readonly string[];
}

beforeAll(async () => {
  await installPackedPackage(project, ['classic-level', 'node-datachannel']);
  writeFileSync(join(project, 'member.mjs'), member);
});
afterAll(() => rmSync(project, { recursive: true, force: true }));

describe.each([
  ['bun', ['run', '--no-install']],
  ['deno', ['run', '--allow-all']],
])('%s', (runtime, flags) => {
  beforeEach(({ skip }) => {
    if (spawnSync(runtime, ['--version']).error === undefined) return;
    // Vitest's default reporter prints neither the reason of a skip nor its console output.
    process.stderr.write(`Skipped: ${runtime} is not installed\n`);
    skip();
  });

  /** Starts a script, and waits for the first line that contains `text`. */
  async function start(text: string, ...args: readonly string[]) {
    const child = spawn(runtime, [...flags, ...args], { ...inProject, stdio: ['ignore', 'pipe', 'inherit'] });
    const exit = once(child, 'exit');
    async function kill(): Promise<void> {
      child.kill('SIGKILL');
      await exit;
    }
    onTestFinished(kill);
    for await (const line of createInterface(child.stdout)) if (line.includes(text)) return { line, kill };
    throw new Error(`${args[0]} ended without printing "${text}"`);
  }

  async function runMember(options: object): Promise<Printed> {
    const running = promisify(execFile)(runtime, [...flags, 'member.mjs', JSON.stringify(options)], inProject);
    onTestFinished(() => void running.child.kill('SIGKILL'));
    return JSON.parse((await running).stdout) as Printed;
  }

  test('two members meet at the signaling server, and commit over WebRTC', async () => {
    const port = String(await freePort());
    await start(port, join(library, 'signaling-server/cli.js'), '--host', '127.0.0.1', '--port', port);
    const options = { word: 'one', stays: true, signaling: `ws://127.0.0.1:${port}`, directory: `${runtime}-member` };
    const { line } = await start('invite', 'member.mjs', JSON.stringify(options));
    const { invite } = JSON.parse(line) as Printed;
    expect(await runMember({ word: 'two', invite, storage: 'memory' })).toMatchObject({ state: ['one', 'two'] });
  });

  test('`flotilla serve` has a group after it was killed', async () => {
    const args = ['serve', '--json', '--port', String(await freePort()), '--data', `${runtime}-server`];
    const serve = () => start('listening', join(library, 'src/node/cli.js'), ...args);
    const { line, kill } = await serve();
    const { address } = JSON.parse(line) as { address: string };
    const { invite } = await runMember({ word: 'one', server: address, storage: 'memory' });
    await kill();
    await serve();
    expect(await runMember({ word: 'two', invite, storage: 'memory' })).toMatchObject({ state: ['one', 'two'] });
  });
});
