/** The backup volume: one folder whose files and names survive a power loss only after they were synced. */
import { basename } from 'node:path';
import type { ServerFiles } from '../../../src/node/serve/server-files.ts';
import type { Dice } from './dice.ts';
import type { SimProcess } from './scheduler.ts';

interface Inode {
  /** The virtual time at which writing started. */
  readonly createdAt: number;
  bytes: Uint8Array;
  isSynced: boolean;
}

/** Node's `Blob` may return to the real event loop while it reads. */
function blobOf(bytes: Uint8Array): Blob {
  const blob = {
    size: bytes.byteLength,
    slice: (start?: number, end?: number) => blobOf(bytes.subarray(start, end)),
    arrayBuffer: () => Promise.resolve(new Uint8Array(bytes).buffer),
    text: () => Promise.resolve(new TextDecoder().decode(bytes)),
  };
  return blob as Blob;
}

export class MemoryFiles {
  readonly folder = '/backups';
  readonly #dice: Dice;
  #names = new Map<string, Inode>();
  #syncedNames = new Map<string, Inode>();

  constructor(dice: Dice) {
    this.#dice = dice;
  }

  /** The files whose names match. */
  find(pattern: RegExp): readonly { readonly path: string; readonly createdAt: number }[] {
    const matching = [...this.#names].filter(([name]) => pattern.test(name));
    return matching.map(([name, { createdAt }]) => ({ path: `${this.folder}/${name}`, createdAt }));
  }

  /** Each name that was not synced may have its old or its new file, and each such file may be empty. */
  losePower(): void {
    for (const name of new Set([...this.#names.keys(), ...this.#syncedNames.keys()])) {
      const inode = (this.#dice.chance(0.5) ? this.#names : this.#syncedNames).get(name);
      if (inode === undefined) this.#names.delete(name);
      else this.#names.set(name, inode);
      if (inode?.isSynced === false) inode.bytes = new Uint8Array(0);
    }
    this.#syncedNames = new Map(this.#names);
  }

  open(process: SimProcess): ServerFiles {
    const perform = async <Value>(action: () => Value): Promise<Value> => {
      await process.pause(this.#dice.fraction() * 3);
      return action();
    };
    const inodeAt = (path: string): Inode => {
      const inode = this.#names.get(basename(path));
      if (inode === undefined) throw new Error(`ENOENT: no such file or directory, ${path}`);
      return inode;
    };
    return {
      makeFolder: () => Promise.resolve(),
      list: (path) => perform(() => (path === this.folder ? [...this.#names.keys()] : null)),
      open: (path) => perform(() => (this.#names.has(basename(path)) ? blobOf(inodeAt(path).bytes) : null)),
      write: async (path, content) => {
        const inode: Inode = { createdAt: process.trueNow, bytes: new Uint8Array(0), isSynced: false };
        this.#names.set(basename(path), inode);
        const pieces: Uint8Array[] = [];
        for await (const piece of content) pieces.push(new Uint8Array(piece));
        await perform(() => (inode.bytes = new Uint8Array(Buffer.concat(pieces))));
      },
      sync: (path) =>
        perform(() => {
          if (path === this.folder) this.#syncedNames = new Map(this.#names);
          else inodeAt(path).isSynced = true;
        }),
      rename: (from, to) =>
        perform(() => {
          this.#names.set(basename(to), inodeAt(from));
          this.#names.delete(basename(from));
        }),
      remove: (path) => perform(() => void this.#names.delete(basename(path))),
    };
  }
}
