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
  'b11e9923',
] as const;
export type Release = (typeof releases)[number];

/** The only release that shares a live group with today's code. */
export const previous = 'b11e9923';

/** The release before that one, which today's code refuses. */
export const refused = 'fbf8df9a';

/** The releases whose code is kept. */
export const runnableReleases: readonly RunnableRelease[] = [refused, previous];
export type RunnableRelease = typeof refused | typeof previous;

/** The newest release lacks the stores of browsers and Workers that the others have. */
export const releasesSince = (first: Release): readonly Release[] => releases.slice(releases.indexOf(first), -1);

const read = (release: Release, name: string): Buffer => readFileSync(new URL(`${release}/${name}`, import.meta.url));

/** Returns the ids and invites that belong to the stores of a release. */
export const madeBy = (release: Release): unknown => JSON.parse(read(release, 'made.json').toString());

export const decompress = (release: Release, name: string): Uint8Array<ArrayBuffer> =>
  new Uint8Array(brotliDecompressSync(read(release, name)));

/** Returns the files of an archive, which is a MessagePack map from paths to contents. */
export const filesOf = (release: Release, name: string): Readonly<Record<string, Uint8Array>> =>
  decode(decompress(release, name)) as Record<string, Uint8Array>;

/** Returns the value of a compressed JSON file. */
export const readJson = (release: Release, name: string): unknown =>
  JSON.parse(new TextDecoder().decode(decompress(release, name)));

/** Writes the files of an archive into a directory. */
export function extract(release: Release, name: string, directory: string): void {
  for (const [path, bytes] of Object.entries(filesOf(release, name))) {
    mkdirSync(join(directory, dirname(path)), { recursive: true });
    writeFileSync(join(directory, path), bytes);
  }
}
