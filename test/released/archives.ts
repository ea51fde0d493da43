/** Reads the files that releases have produced. README.md in this folder describes them. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import { decode } from '@msgpack/msgpack';

export const releases = [
  '9e36701',
  '3c4d2b2',
  'c185246a',
  'e52f9690',
  'b5a8a54a',
  '29316d1d',
  'fece9267',
  'f9bebdbc',
  '0f70c17e',
  '03f91977',
  'fbf8df9a',
] as const;
export type Release = (typeof releases)[number];

/** Whether a leader of this release makes commit offers (R28), which came with wire format 1.10. */
export const makesOffers = (release: Release): boolean => releases.indexOf(release) >= releases.indexOf('fece9267');

const read = (release: Release, name: string): Buffer => readFileSync(new URL(`${release}/${name}`, import.meta.url));

/** Returns the ids and invites that belong to the stores of a release. */
export const madeBy = (release: Release): unknown => JSON.parse(read(release, 'made.json').toString());

export const decompress = (release: Release, name: string): Uint8Array<ArrayBuffer> =>
  new Uint8Array(brotliDecompressSync(read(release, name)));

/** Writes the files of an archive, which is a MessagePack map from paths to contents, into a directory. */
export function extract(release: Release, name: string, directory: string): void {
  for (const [path, bytes] of Object.entries(decode(decompress(release, name)) as Record<string, Uint8Array>)) {
    mkdirSync(join(directory, dirname(path)), { recursive: true });
    writeFileSync(join(directory, path), bytes);
  }
}
