/** The backup volume: folders whose files and names survive a power loss only after they were synced. */
import { basename, dirname, resolve } from 'node:path';
import type { ServerFiles } from '../../src/server/hosting/catalog/server-files.ts';
import type { Dice } from '../../toolkit/world/dice.ts';
import type { SimProcess } from '../../toolkit/world/scheduler.ts';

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
  readonly folder: string = resolve('/backups');
  readonly #dice: Dice;
  readonly #folders = new Set([this.folder]);
  /** By path. */
  readonly #names = new Map<string, Inode>();
  #syncedNames = new Map<string, Inode>();

  constructor(dice: Dice) {
    this.#dice = dice;
  }

  /** The files whose names match. */
  find(pattern: RegExp): readonly { readonly path: string; readonly createdAt: number }[] {
    const matching = [...this.#names].filter(([path]) => pattern.test(basename(path)));
    return matching.map(([path, { createdAt }]) => ({ path, createdAt }));
  }

  /** Deletes the files whose names match, durably. */
  delete(pattern: RegExp): void {
    for (const { path } of this.find(pattern)) {
      this.#names.delete(path);
      this.#syncedNames.delete(path);
    }
  }

  /** Copies the synced files. Returns the function that replaces all files with that copy. */
  copy(): () => void {
    const copied = [...this.#syncedNames].filter(([, { isSynced }]) => isSynced);
    return () => {
      this.#names.clear();
      for (const [path, inode] of copied) this.#names.set(path, inode);
      this.#syncedNames = new Map(copied);
    };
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

  #list(folder: string): readonly string[] | null {
    if (!this.#folders.has(folder)) return null;
    return [...this.#names.keys(), ...this.#folders]
      .filter((path) => dirname(path) === folder)
      .map((path) => basename(path));
  }

  #syncFolder(folder: string): void {
    this.#syncedNames = new Map([
      ...[...this.#syncedNames].filter(([path]) => dirname(path) !== folder),
      ...[...this.#names].filter(([path]) => dirname(path) === folder),
    ]);
  }

  open(process: SimProcess): ServerFiles {
    const perform = async <Value>(action: () => Value): Promise<Value> => {
      await process.pause(this.#dice.fraction() * 3);
      return action();
    };
    const inodeAt = (path: string): Inode => {
      const inode = this.#names.get(path);
      if (inode === undefined) throw new Error(`ENOENT: no such file or directory, ${path}`);
      return inode;
    };
    return {
      makeFolder: (path) => {
        for (let folder = path; folder.startsWith(this.folder); folder = dirname(folder)) this.#folders.add(folder);
        return Promise.resolve();
      },
      list: (path) => perform(() => this.#list(path)),
      open: (path) => perform(() => (this.#names.has(path) ? blobOf(inodeAt(path).bytes) : null)),
      write: async (path, content) => {
        if (!this.#folders.has(dirname(path))) throw new Error(`ENOENT: no such file or directory, ${path}`);
        const inode: Inode = { createdAt: process.trueNow, bytes: new Uint8Array(0), isSynced: false };
        this.#names.set(path, inode);
        const pieces: Uint8Array[] = [];
        for await (const piece of content) pieces.push(new Uint8Array(piece));
        await perform(() => (inode.bytes = new Uint8Array(Buffer.concat(pieces))));
      },
      sync: (path) =>
        perform(() => {
          if (this.#folders.has(path)) this.#syncFolder(path);
          else inodeAt(path).isSynced = true;
        }),
      rename: (from, to) =>
        perform(() => {
          this.#names.set(to, inodeAt(from));
          this.#names.delete(from);
        }),
      remove: (path) => perform(() => void this.#names.delete(path)),
    };
  }
}
