/** Exported files in gzip format, and the code blocks of the tuning guide. */
import { openPage } from '../../calls/page.ts';
import { readFileSync } from 'node:fs';
import { gunzipSync, gzipSync } from 'node:zlib';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import * as flotilla from '../../../src/index.ts';
import { list } from '../../host/tabs.ts';

beforeEach(openPage);
afterEach(() => {
  vi.unstubAllGlobals();
});

const text = 'x'.repeat(300_000);
const bytesOf = async (file: Blob): Promise<Buffer> => Buffer.from(await file.arrayBuffer());
const fileOf = (...parts: readonly Uint8Array[]): Blob => new Blob(parts as Uint8Array<ArrayBuffer>[]);

async function exported(): Promise<{ plain: Buffer; compressed: Buffer }> {
  const group = await flotilla.createGroup({ machine: list });
  await group.propose(text);
  await group.snapshot();
  group.close();
  const { database } =
    (await flotilla.inspectStorage()).find(({ record }) => record.group === group.id) ?? expect.fail();
  const plain = await bytesOf(await flotilla.exportStore(database, group.id));
  return { plain, compressed: await bytesOf(await flotilla.exportStore(database, group.id, { compression: true })) };
}

test('a compressed export, and a file that the user has gzipped, are inspected and imported', async () => {
  const { plain, compressed } = await exported();
  expect(compressed.length).toBeLessThan(plain.length / 20);
  expect(gunzipSync(compressed).equals(plain)).toBe(true);
  for (const file of [fileOf(compressed), fileOf(gzipSync(plain, { level: 1 }))]) {
    expect(await flotilla.inspectStoreFile(file)).toEqual(await flotilla.inspectStoreFile(fileOf(plain)));
    const { id } = await flotilla.importStore(file, { as: 'group' });
    const group = await flotilla.openGroup({ machine: list, id });
    expect(group.state).toEqual([text]);
    group.close();
  }
});

test('a file that is truncated, corrupt or expands too much is refused, and nothing is stored', async () => {
  const { plain, compressed } = await exported();
  const record = Buffer.alloc(4 + 2 ** 23);
  record.writeUInt32LE(2 ** 23);
  const expanding = gzipSync(Buffer.concat(Array.from({ length: 33 }, () => record)));
  const cases: readonly (readonly [Blob, string])[] = [
    [fileOf(compressed.subarray(0, -3)), 'truncated or corrupt'],
    [fileOf(compressed.map((byte, i) => (i === compressed.length - 6 ? byte ^ 1 : byte))), 'truncated or corrupt'],
    [fileOf(gzipSync(plain.subarray(0, -3))), 'the file is truncated'],
    [fileOf(compressed, compressed), 'truncated or corrupt'],
    [fileOf(gzipSync(Buffer.concat([plain, Buffer.alloc(2 ** 20)]))), 'invalid record length 0'],
    [fileOf(expanding), 'expands to more than 268435456 bytes'],
  ];
  const before = await flotilla.listGroups();
  for (const [file, problem] of cases) {
    const message = expect.stringContaining(problem) as string;
    await expect(flotilla.importStore(file, { as: 'group' })).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      message,
    });
  }
  expect(await flotilla.listGroups()).toHaveLength(before.length);
}, 60_000);

test('the code blocks of the tuning guide run', async () => {
  const guide = readFileSync('docs/raft/tuning.md', 'utf8');
  const blocks = [...guide.matchAll(/```ts\n([^]*?)```/g)].map(([, code = '']) => code.replace(/^import .*/gm, ''));
  expect(blocks).not.toEqual([]);
  const group = await flotilla.createGroup({ machine: list });
  for (const code of blocks) {
    const source = `export default async ({ ${Object.keys(flotilla).join()}, machine, group }) => { { ${code}; return group; } }`;
    const block = (await import(/* @vite-ignore */ `data:text/javascript,${encodeURIComponent(source)}`)) as {
      readonly default: (names: object) => Promise<typeof group>;
    };
    const used = await block.default({ ...flotilla, machine: list, group });
    await used.propose('command');
    if (used !== group) used.close();
  }
  group.close();
});
