/** The page of `npm run bench -- outbox`: a group with an outbox, and bare IndexedDB as a baseline. */
import { createGroup, defineMachine, type Group, joinGroup } from '../../src/index.ts';
import { openBare, transact } from './bare-database.ts';

const commandBytes = 128;
const warmUps = 50;

/** Only counts commands, since the cost of applying them is not measured here. */
const counter = defineMachine({
  name: 'bench counter',
  initial: 0,
  apply: (count: number, _command: Uint8Array) => ({ state: count + 1, result: count + 1 }),
});

export interface OutboxSamples {
  /** Milliseconds of each command, one after the other, until it is applied. */
  readonly ours: number[];
  readonly floor: number[];
}

export interface OutboxBench {
  /** Creates the group, or joins it with its invite. Returns the invite. */
  open(durability: 'strict' | 'relaxed', invite: string | null): Promise<string>;
  /** Measures commands, alternating with writes of the same bytes by `BareTab`. */
  measure(rounds: number): Promise<OutboxSamples>;
}

async function time(action: () => Promise<unknown>): Promise<number> {
  const start = performance.now();
  await action();
  return performance.now() - start;
}

/** The baseline: the minimum work that a tab must do for a command. A secondary tab delegates the log write. */
class BareTab {
  readonly #database: IDBDatabase;
  readonly #durability: 'strict' | 'relaxed';
  readonly #channel = new BroadcastChannel('bare');
  readonly #writesLog: boolean;
  #written: () => void = () => undefined;
  #last = 0;

  constructor(database: IDBDatabase, durability: 'strict' | 'relaxed', writesLog: boolean) {
    this.#database = database;
    this.#durability = durability;
    this.#writesLog = writesLog;
    this.#channel.onmessage = ({ data }: MessageEvent<Uint8Array | null>) => {
      if (data === null) this.#written();
      else {
        void this.#put(data).then(() => this.#channel.postMessage(null));
      }
    };
  }

  #put(bytes: Uint8Array): Promise<void> {
    const key = [this.#writesLog ? 'log' : 'outbox', ++this.#last];
    return transact(this.#database, (records) => records.put(bytes, key), this.#durability);
  }

  async write(bytes: Uint8Array): Promise<void> {
    if (this.#writesLog) {
      await this.#put(bytes);
      return;
    }
    const written = new Promise<void>((resolve) => (this.#written = resolve));
    this.#channel.postMessage(bytes);
    await Promise.all([this.#put(bytes), written]);
  }
}

let group: Group<number, Uint8Array, number> | null = null;
let bare: BareTab | null = null;

const bench: OutboxBench = {
  async open(durability, invite) {
    const options = { machine: counter, outbox: true, durability };
    group = await (invite === null ? createGroup(options) : joinGroup({ ...options, invite }));
    bare = new BareTab(await openBare(`bare-${durability}`), durability, invite === null);
    return group.invite;
  },
  async measure(rounds) {
    const samples: OutboxSamples = { ours: [], floor: [] };
    for (let round = -warmUps; round < rounds; round++) {
      const bytes = crypto.getRandomValues(new Uint8Array(commandBytes));
      const ours = await time(async () => group?.propose(bytes));
      const floor = await time(async () => bare?.write(bytes));
      if (round < 0) continue;
      samples.ours.push(ours);
      samples.floor.push(floor);
    }
    return samples;
  },
};

Object.assign(globalThis, { bench });
