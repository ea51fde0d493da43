/** Checks that the limits and error codes in the documentation match the server. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { limits } from '../../signaling-server/options.ts';
import { closeStatus } from '../../signaling-server/protocol.ts';

/** Returns the cells of each table row whose first cell is inline code. */
const rowsOf = (page: string): string[][] =>
  readFileSync(page, 'utf8')
    .split('\n')
    .filter((line) => line.startsWith('| `'))
    .map((line) => line.split('|').map((cell) => cell.trim().replaceAll('`', '')));

test('docs/server/signaling.md lists every limit with its default and description', () => {
  const table = new Map(rowsOf('docs/server/signaling.md').map(([, name, value, text]) => [name, { value, text }]));
  for (const [name, limit] of Object.entries(limits)) {
    expect(table.get(name), name).toEqual({ value: String(limit.default), text: limit.text });
  }
});

test('docs/server/signaling.md lists every error code', () => {
  const rows = rowsOf('docs/server/signaling.md');
  const protocol = readFileSync('signaling-server/protocol.ts', 'utf8');
  const [, union = ''] = /export type MessageErrorCode =([^;]*);/.exec(protocol) ?? [];
  const codes = [...union.matchAll(/\| '([\w-]+)'/g)].map(([, code]) => code);
  expect(codes).toHaveLength(9);
  for (const code of [...codes, ...Object.keys(closeStatus)]) expect(rows.map(([, first]) => first)).toContain(code);
});
