import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { encode } from '../../src/encoding/msgpack.ts';
import { encodeChunks } from '../../src/storage/stored-snapshots.ts';
import { findTexts, type RawRow } from './raw-search.ts';

const text = 'Zoë’s "secret"';
const other: RawRow = ['other', encode(['Zoë’s', '"secret"'])];

test.each<[string, unknown]>([
  ['a string', `before ${text} after`],
  ['JSON', JSON.stringify({ text })],
  ['MessagePack', encode({ text })],
  ['MessagePack with a lone surrogate', encode(`\ud800${text}`)],
  ['UTF-16', new Uint8Array(Buffer.from(text, 'utf16le')).buffer],
  ['a nested structure', { list: [new Map([[1, new Set([{ bytes: Buffer.from(text) }])]])] }],
  ['the name of a property', { [text]: 1 }],
  ['gzip', gzipSync(text.repeat(9))],
  ['gzip inside a record', encode([1, gzipSync(text.repeat(9)), 'more'])],
  ['gzip inside gzip', gzipSync(gzipSync(text.repeat(9)))],
  ['truncated gzip', gzipSync(text.repeat(9)).subarray(0, -8)],
])('finds a text in %s', (_, value) => {
  expect(findTexts([other, ['row', value], other], [text, 'absent'])).toEqual([{ text, key: 'row' }]);
});

test('finds a text in a key', () => {
  expect(findTexts([[['draft', 'secret'], null]], ['secret'])).toEqual([{ text: 'secret', key: '["draft","secret"]' }]);
});

test.each<[string, Buffer]>([
  ['plain', Buffer.from(text)],
  ['compressed', gzipSync(text.repeat(9))],
])('finds a %s text wherever the chunks of a snapshot split it', (_, data) => {
  for (let cut = 1; cut < data.length; cut++) {
    const chunks = [...encodeChunks(3, 0, data.subarray(0, cut)), ...encodeChunks(3, cut, data.subarray(cut))];
    expect(findTexts([other, ...chunks], [text])).toEqual([{ text, key: '0' }]);
  }
});

test('refuses a Blob instead of overlooking its content', () => {
  expect(() => findTexts([['row', { data: new Blob([text]) }]], [text])).toThrow(/arrayBuffer/);
});
