/** The commands read and edit files as templates, editors and Windows PowerShell leave them. */
import { chmodSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Command } from 'commander';
import { describe, expect, test, vi } from 'vitest';
import { addKey } from '../../src/cli/key-command.ts';
import { readIceServersFlag } from '../../signaling-server/operations/ice-servers-flag.ts';
import { watchedServers } from '../../src/cli/member-command.ts';
import { makeServerKey } from '../../src/features/server-client/server-public-key.ts';
import { generateKey } from '../../src/server/hosting/catalog/key-secret.ts';
import { backedUpServerKey } from '../../src/server/hosting/catalog/server-keys.ts';
import { diskFiles } from '../../src/server/node/disk-files.ts';
import { temporaryFolder } from '../server/hosting/fixture.ts';
import { isWindows } from '../platform.ts';

const key = await generateKey();
const utf16 = (text: string): Buffer => Buffer.from(`\ufeff${text}`, 'utf16le');
const withKeyMasked = (text: string): string => text.replace(/\w{43}\.[\w-]{43}/, '<key>');

function fileWith(content: string | Uint8Array, name = 'file'): string {
  const file = join(temporaryFolder(), name);
  writeFileSync(file, content);
  return file;
}

async function runKey(file: string) {
  const stdout = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  const stderr = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  const printed = (spy: typeof stdout): string => spy.mock.calls.map(([text]) => String(text)).join('');
  const { exitCode } = process;
  try {
    const program = new Command();
    addKey(program);
    await program.parseAsync(['key', '--file', file], { from: 'user' });
    return { status: process.exitCode, stdout: printed(stdout), stderr: printed(stderr) };
  } finally {
    process.exitCode = exitCode;
    stdout.mockRestore();
    stderr.mockRestore();
  }
}

describe.each([
  ['UTF-8 with a byte order mark', (text: string) => Buffer.from(`\ufeff${text}`)],
  ['UTF-16LE', utf16],
  ['UTF-16BE', (text: string) => utf16(text).swap16()],
])('in %s', (_, encode) => {
  test('reads the file of --ice-servers', () => {
    const servers = [{ urls: 'stun:127.0.0.1:3478' }];
    for (const content of [servers, { iceServers: servers }, { iceServers: servers[0] }]) {
      const file = fileWith(encode(JSON.stringify(content)));
      expect(watchedServers(file, () => expect.unreachable())()).toEqual(servers);
      expect(readIceServersFlag(file)).toEqual(servers);
    }
  });

  test('reads the server key in a backup folder', async () => {
    const serverKey = await makeServerKey();
    const file = fileWith(encode(JSON.stringify(serverKey)), 'server-key.json');
    expect(await backedUpServerKey(diskFiles, dirname(file))).toEqual(serverKey);
  });
});

describe('flotilla key --file', () => {
  test.each([
    ['FLOTILLA_KEY=', 'FLOTILLA_KEY=<key>'],
    ['A=é\r\nFLOTILLA_KEY=\r\nB=ü\r\n', 'A=é\r\nFLOTILLA_KEY=<key>\r\nB=ü\r\n'],
    ['\ufeffFLOTILLA_KEY=""\nA="1"\n', '\ufeffFLOTILLA_KEY="<key>"\nA="1"\n'],
    ["  export FLOTILLA_KEY = '' # secret\n", "  export FLOTILLA_KEY = '<key>' # secret\n"],
    ['FLOTILLA_KEY= # secret\n', 'FLOTILLA_KEY=<key> # secret\n'],
    ['FLOTILLA_KEY=# secret\n', 'FLOTILLA_KEY=<key> # secret\n'],
    ['FLOTILLA_KEY=\nFLOTILLA_KEY=\n', 'FLOTILLA_KEY=\nFLOTILLA_KEY=<key>\n'],
    ['# FLOTILLA_KEY=\r\nMY_FLOTILLA_KEY=', '# FLOTILLA_KEY=\r\nMY_FLOTILLA_KEY=\r\nFLOTILLA_KEY=<key>\r\n'],
    ['A="\nFLOTILLA_KEY=\n"\n', 'A="\nFLOTILLA_KEY=\n"\nFLOTILLA_KEY=<key>\n'],
    ["A='C:\\'\nFLOTILLA_KEY=''\n", "A='C:\\'\nFLOTILLA_KEY='<key>'\n"],
  ])('adds a key to %j, once', async (before, after) => {
    const file = fileWith(before);
    expect(await runKey(file)).toMatchObject({ status: 0, stderr: '' });
    const text = readFileSync(file, 'utf8');
    expect(withKeyMasked(text)).toBe(after);
    expect(await runKey(file)).toEqual({ status: 0, stdout: '', stderr: '' });
    expect(readFileSync(file, 'utf8')).toBe(text);
  });

  test.each([
    ['a placeholder', Buffer.from('\nFLOTILLA_KEY=change-me\n'), 0, 'line 2 is not a key'],
    ['an overridden key', Buffer.from(`FLOTILLA_KEY=${key}\nFLOTILLA_KEY=\n`), 0, 'line 2 overrides line 1'],
    ['UTF-16 with a key', utf16(`FLOTILLA_KEY=${key}\r\n`), 0, 'UTF-16'],
    ['a key appended to UTF-16', Buffer.concat([utf16('A=1'), Buffer.from(`\nFLOTILLA_KEY=${key}\n`)]), 0, 'UTF-16'],
    ['UTF-16 without a key', utf16('FLOTILLA_KEY=\r\n'), 2, 'UTF-16'],
    ['UTF-16 appended to UTF-8', Buffer.concat([Buffer.from('A=1\n'), utf16(`FLOTILLA_KEY=${key}`)]), 2, 'UTF-16'],
    ['a template in Latin-1', Buffer.from('FLOTILLA_KEY=\n# clé\n', 'latin1'), 2, 'save it as UTF-8'],
  ])('leaves %s unchanged, and says why', async (_, bytes, expectedStatus, reason) => {
    const file = fileWith(bytes);
    const { status, stderr } = await runKey(file);
    expect(status).toBe(expectedStatus);
    expect(stderr).toContain(reason);
    expect(stderr).not.toContain(key);
    expect(readFileSync(file)).toEqual(bytes);
  });

  test.skipIf(isWindows)('fills in the target of a symbolic link, and keeps its mode', async () => {
    const file = fileWith('FLOTILLA_KEY=\n');
    chmodSync(file, 0o640);
    symlinkSync(file, `${file}.link`);
    await runKey(`${file}.link`);
    expect(withKeyMasked(readFileSync(file, 'utf8'))).toBe('FLOTILLA_KEY=<key>\n');
    expect(statSync(file).mode & 0o777).toBe(0o640);
    expect(readdirSync(dirname(file)).sort()).toEqual(['file', 'file.link']);
  });
});
