/** `--token-file`: the formats that editors save, and the ways in which a client can write a token. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { readTokenFile } from '../../signaling-server/operations/token-file.ts';
import { Client } from './client.ts';
import { Command } from './command.ts';

const directory = mkdtempSync(join(tmpdir(), 'flotilla-tokens-'));
afterAll(() => rmSync(directory, { recursive: true }));

function fileWith(content: string | Uint8Array): string {
  const path = join(directory, 'tokens');
  writeFileSync(path, content);
  return path;
}

const base64 = '//J+7mXo0aLw9Zt1Vb/Kc2RrYh5uN8dEeP4sGf6iTjA=';
const tokens = [base64, 'sesame', 'team #1 secret', 'a#b?c&d%e'];
const lines = [
  '# Tokens of the café',
  '',
  base64,
  '  #revoked',
  '// old',
  '; older',
  ' \t',
  '\u200bsesame\t# for the shop',
  'team #1 secret ',
  'a#b?c&d%e',
];

const encodings: Readonly<Record<string, (text: string) => Buffer>> = {
  'UTF-8': (text) => Buffer.from(text),
  'UTF-8 with a BOM': (text) => Buffer.from(`\ufeff${text}`),
  'UTF-16LE with a BOM': (text) => Buffer.from(`\ufeff${text}`, 'utf16le'),
  'UTF-16BE with a BOM': (text) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
  'UTF-16LE': (text) => Buffer.from(text, 'utf16le'),
  'UTF-16BE': (text) => Buffer.from(text, 'utf16le').swap16(),
};

test.each(Object.entries(encodings))('reads tokens and skips comments in %s, with any line ending', (_, encode) => {
  for (const ending of ['\n', '\r\n', '\r']) {
    expect(readTokenFile(fileWith(encode(lines.join(ending))))).toEqual(tokens);
    for (const text of ['', ending, `# none yet${ending}#revoked${ending}`]) {
      expect(() => readTokenFile(fileWith(encode(text)))).toThrow('has no token');
    }
  }
});

test('accepts a comment in a legacy encoding', () => {
  expect(readTokenFile(fileWith(Buffer.from('# café\r\nsesame\r\n', 'latin1')))).toEqual(['sesame']);
});

test.each([
  ['a token in a legacy encoding', Buffer.from('one\nsésame\n', 'latin1')],
  ['UTF-16 appended to UTF-8', Buffer.concat([Buffer.from('one\n'), Buffer.from('# two\r\n', 'utf16le').swap16()])],
])('rejects %s, and names the line without quoting it', (_, bytes) => {
  expect(() => readTokenFile(fileWith(bytes))).toThrow(/^--token-file has unreadable characters in line 2: [\w -]+$/);
});

test('the command accepts each token raw or percent-encoded, and no comment', async () => {
  const url = await new Command(['--port', '0', '--token-file', fileWith(lines.join('\r\n'))]).url;
  const accepted = [
    `access_token=${base64}`,
    `other=?&access_token=${base64}&more=1`,
    ...tokens.map((token) => `access_token=${encodeURIComponent(token)}`),
    ...tokens.map((token) => new URLSearchParams({ access_token: token }).toString()),
  ];
  for (const query of accepted) await Client.open(`${url}/?${query}`);
  await Client.open(url, { headers: { authorization: `Bearer ${base64}` } });

  const comments = ['# Tokens of the café', '#revoked', 'revoked', '// old', '; older', '# for the shop'];
  for (const token of [...comments, '', 'team', base64.replace('+', ' ')]) {
    const client = new Client(`${url}/?access_token=${encodeURIComponent(token)}`);
    expect(await client.next('error')).toMatchObject({ code: 'unauthorized' });
  }
});

test('the command does not start with a file that has only comments', async () => {
  const command = new Command(['--port', '0', '--token-file', fileWith('# tokens\n')]);
  expect(await command.ended).toBe(2);
  expect(command.output).toContain('has no token');
});
