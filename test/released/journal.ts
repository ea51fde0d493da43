/** The persistent machine whose checkpoint is in `c185246a/clients.br`: a list of texts in a JSON file. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import type { Checkpoint, PersistentMachine } from '../../src/index.ts';

interface Stored {
  readonly state: readonly string[];
  readonly index: number;
  /** `Checkpoint.data` in Base64. */
  readonly data: string;
}

export class Journal implements PersistentMachine<readonly string[]> {
  state: readonly string[] = [];
  /** What has changed the state since the file was opened: a command's text, or `restore`. */
  readonly changes: string[] = [];
  #checkpoint: Checkpoint | null = null;
  readonly #file: string;

  /** @param file empty for a temporary machine */
  constructor(file = '') {
    this.#file = file;
    if (!existsSync(file)) return;
    const { state, index, data } = JSON.parse(readFileSync(file, 'utf8')) as Stored;
    this.state = state;
    this.#checkpoint = { index, data: new Uint8Array(Buffer.from(data, 'base64')) };
  }

  apply(command: Uint8Array): Uint8Array {
    const text = new TextDecoder().decode(command);
    this.changes.push(text);
    this.state = [...this.state, text];
    return Uint8Array.of(this.state.length);
  }

  commit(checkpoint: Checkpoint): void {
    const data = Buffer.from(checkpoint.data).toString('base64');
    writeFileSync(this.#file, JSON.stringify({ state: this.state, index: checkpoint.index, data } satisfies Stored));
    this.#checkpoint = checkpoint;
  }

  checkpoint(): Checkpoint | null {
    return this.#checkpoint;
  }

  snapshot(): Uint8Array[] {
    return this.state.map((text) => new TextEncoder().encode(text));
  }

  restore(): ReturnType<PersistentMachine<readonly string[]>['restore']> {
    const staged: string[] = [];
    return {
      write: (section) => void staged.push(new TextDecoder().decode(section)),
      end: () => {
        this.changes.push('restore');
        this.state = staged;
      },
    };
  }
}
