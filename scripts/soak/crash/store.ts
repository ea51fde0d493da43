/**
 * Crashes of a process with a LevelDB store, for `npm run soak`: it writes until it is killed. Then the store must
 * hold exactly what a correct store holds after the last acknowledged batch, or after one of those in flight.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { isDeepStrictEqual } from 'node:util';
import { type Random, seededRandom } from '../../../src/core/random.ts';
import type { PersistentState, Snapshot } from '../../../src/core/types.ts';
import { RaftError } from '../../../src/errors.ts';
import { LevelDatabase } from '../../../src/storage/key-value/leveldb.ts';
import type { Storage } from '../../../src/storage/storage.ts';
import { group, StoreHistory } from './history.ts';

const victim = fileURLToPath(new URL('store-process.ts', import.meta.url));
const longestLifeMs = 600;

/** Batches that may have been in flight, and so written, when the last acknowledgement was printed. */
const mostInFlight = 200;

function load(storage: Storage): Promise<PersistentState | null> {
  return new Promise((resolve, reject) => {
    storage.load((result) => {
      if (result instanceof RaftError) reject(result);
      else resolve(result);
    });
  });
}

function read(storage: Storage, snapshot: Snapshot): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    storage.readSnapshot(snapshot, 0, snapshot.bytes, (result) => {
      if (result instanceof RaftError) reject(result);
      else resolve(result);
    });
  });
}

class StoreVictim {
  readonly #directory: string = mkdtempSync(join(tmpdir(), 'flotilla-crash-'));
  readonly #random: Random;
  readonly #seed: number;
  /** Batches that the store is known to hold. */
  #written = 0;
  #acknowledgements = 0;

  constructor(seed: number, random: Random) {
    this.#seed = seed;
    this.#random = random;
  }

  get acknowledgements(): number {
    return this.#acknowledgements;
  }

  /** Kills the process with SIGKILL. */
  async kill(): Promise<void> {
    const args = [victim, this.#directory, String(this.#seed), String(this.#written)];
    const child: ChildProcess = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
    let acknowledged = this.#written;
    let text = '';
    const first = new Promise<void>((resolve, reject) => {
      child.once('exit', (code) => reject(new Error(`the process ended by itself, with ${code ?? 'a signal'}`)));
      child.stdout?.on('data', (chunk: Buffer) => {
        text += chunk.toString();
        const lines = text.split('\n');
        text = lines.pop() ?? '';
        for (const line of lines) {
          const number = Number(line);
          if (number !== acknowledged + 1) throw new Error(`batch ${number} was acknowledged after ${acknowledged}`);
          acknowledged = number;
        }
        resolve();
      });
    });
    await first;
    const closed = once(child, 'close');
    await sleep(this.#random.below(longestLifeMs));
    child.kill('SIGKILL');
    const [code, signal] = (await closed) as [number | null, string | null];
    if (signal !== 'SIGKILL') throw new Error(`the process ended by itself, with ${code ?? signal}`);
    this.#acknowledgements += acknowledged - this.#written;
    this.#written = await this.#compare(acknowledged);
  }

  /** Returns how many batches the store holds. */
  async #compare(acknowledged: number): Promise<number> {
    const history = new StoreHistory(this.#seed);
    while (history.steps < acknowledged) history.next();
    const database = await LevelDatabase.open(this.#directory);
    try {
      const storage = database.storage(group);
      const state = await load(storage);
      while (!isDeepStrictEqual(state, history.state)) {
        if (history.steps === acknowledged + mostInFlight) {
          const found = `entries ${state?.entries[0]?.index ?? 0} to ${state?.entries.at(-1)?.index ?? 0}`;
          throw new Error(`the store holds ${found}, which is not the state after ${acknowledged} batches or more`);
        }
        history.next();
      }
      if (state?.snapshot) {
        const bytes = await read(storage, state.snapshot);
        const expected = history.readSnapshot(state.snapshot);
        if (expected === null || Buffer.compare(bytes, expected) !== 0) throw new Error('the snapshot has other bytes');
      }
      return history.steps;
    } finally {
      await database.close();
    }
  }

  close(): void {
    rmSync(this.#directory, { recursive: true });
  }
}

const kills = 8;

/** @throws Error when the store does not hold what was acknowledged, or nothing was */
export async function killStore(seed: number): Promise<void> {
  const victim = new StoreVictim(seed, seededRandom(seed));
  try {
    for (let i = 0; i < kills; i++) await victim.kill();
    if (victim.acknowledgements === 0) throw new Error('nothing was acknowledged, so nothing was tested');
    console.log(`${kills} kills, ${victim.acknowledgements} acknowledged batches`);
  } finally {
    victim.close();
  }
}
