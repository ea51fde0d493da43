/** Text that users chose stays within one printable line in the output of every command. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { afterEach, expect, test, vi } from 'vitest';
import { escapeLine } from '../../signaling-server/operations/output.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { logTo } from '../../src/cli/command-line.ts';
import { LevelDatabase, openNodeHost } from '../../src/node/index.ts';
import { compileCommand } from '../compiled-command.ts';
import { Client } from '../signaling-server/client.ts';
import { Command } from '../signaling-server/command.ts';
import { freshDirectory } from './server-process.ts';

afterEach(() => vi.restoreAllMocks());

const hostile = 'a\nb\r\u001b[2J\u007f\u0085\u009b\u202e\u2066\u2028\u2029\u{e0041}';
const escaped = String.raw`a\nb\r\u001b[2J\u007f\u0085\u009b\u202e\u2066\u2028\u2029\udb40\udc41`;

test('leaves printable text in any script unchanged', () => {
  const text = 'Zoë 日本語 می\u200cخواهم 👩\u200d💻 C:\\data "quoted"';
  expect(escapeLine(text)).toBe(text);
});

test('an escaped line of JSON has the same value', () => {
  const everyCodeUnit = Array.from({ length: 0x1_0000 }, (_, unit) => String.fromCharCode(unit)).join('') + hostile;
  expect(JSON.parse(escapeLine(JSON.stringify(everyCodeUnit)))).toBe(everyCodeUnit);
});

test.each([
  ['text', false, `name ${escaped}\n`],
  ['JSON', true, `"name":"${escaped}"}\n`],
])('the %s log of serve and member escapes each event', (_, isJson, ending) => {
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  logTo(isJson)({ name: hostile }, `name ${hostile}`);
  expect(write.mock.calls.map(([line]) => line.slice(-ending.length))).toEqual([ending]);
});

test('flotilla inspect escapes the name of a machine, and its error messages', async () => {
  const directory = freshDirectory();
  const database = await LevelDatabase.open(directory);
  const host = await openNodeHost({ database });
  const machine = defineMachine({ name: hostile, initial: 0, apply: (state: number) => ({ state, result: null }) });
  await (await host.create(machine, null)).propose(null);
  host.close();
  await database.close();

  const cli = await compileCommand('toolkit/bin/cli.ts');
  const inspect = (...args: readonly string[]) => promisify(execFile)(process.execPath, [cli, 'inspect', ...args]);
  expect((await inspect(directory)).stdout).toContain(` ${escaped}\n`);
  expect((await inspect(directory, '--json')).stdout).toContain(`"${escaped}"`);
  await expect(inspect(`${directory}/${hostile}`)).rejects.toHaveProperty('stderr', expect.stringContaining(escaped));
});

test('flotilla-signaling escapes its error messages', async () => {
  const command = new Command(['--port', '0', '--allowed-origins', hostile]);
  expect(await command.ended).toBe(2);
  expect(command.output).toContain(`${escaped}\n`);
});

test('flotilla-signaling escapes the origin of a client in its log', async () => {
  const command = new Command(['--port', '0', '--log-level', 'info']);
  await Client.open(await command.url, { origin: 'https://a\u009b2J\u0085' });
  expect(await command.until(/.*"opened".*\n/)).toContain(String.raw`\u009b2J\u0085`);
});
