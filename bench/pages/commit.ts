/** The page of `npm run bench -- commit`, opened in three tabs. It runs a group, and a bare quorum as a baseline. */
import { createGroup, defineMachine, type Group, joinGroup } from '../../src/index.ts';
import { BareQuorum } from './bare-quorum.ts';

const commandBytes = 128;

/** Only counts commands, since the cost of applying them is not measured here. */
const machine = defineMachine({
  name: 'bench counter',
  initial: 0,
  apply: (count: number, _command: Uint8Array) => ({ state: count + 1, result: count + 1 }),
});

export interface CommitBench {
  /** Returns the invite. */
  create(signaling: string): Promise<string>;
  join(invite: string): Promise<void>;
  role(): string | null;
  voters(): number;
  /** Milliseconds of each command, one after the other. */
  commits(count: number): Promise<number[]>;
  /** Milliseconds for all commands together, with `inFlight` at a time. */
  saturate(count: number, inFlight: number): Promise<number>;
  readonly bare: {
    offer(to: string): Promise<string>;
    answer(offer: string): Promise<string>;
    accept(from: string, answer: string): Promise<void>;
    /** Milliseconds of each write on a quorum, one after the other. */
    commits(count: number): Promise<number[]>;
    /** Milliseconds for all commands, with `together` in a record and `inFlight` records at a time. */
    saturate(count: number, together: number, inFlight: number): Promise<number>;
    /** Milliseconds of each round trip to another tab. */
    roundTrips(count: number): Promise<number[]>;
  };
}

function randomBytes(length: number): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(length);
  for (let at = 0; at < length; at += 65_536) crypto.getRandomValues(bytes.subarray(at, at + 65_536));
  return bytes;
}

async function timeEach(count: number, action: () => Promise<unknown>): Promise<number[]> {
  const samples: number[] = [];
  for (let i = 0; i < count; i++) {
    const start = performance.now();
    await action();
    samples.push(performance.now() - start);
  }
  return samples;
}

/** Milliseconds for `count` actions, with `inFlight` at a time. */
async function timeAll(count: number, inFlight: number, action: () => Promise<unknown>): Promise<number> {
  let begun = 0;
  const worker = async (): Promise<void> => {
    while (begun++ < count) await action();
  };
  const start = performance.now();
  await Promise.all(Array.from({ length: inFlight }, worker));
  return performance.now() - start;
}

let group: Group<number, Uint8Array, number> | null = null;
const quorum = BareQuorum.open();

function here(): Group<number, Uint8Array, number> {
  if (group === null) throw new Error('there is no group yet');
  return group;
}

function propose(): Promise<number> {
  return here().propose(randomBytes(commandBytes));
}

const bench: CommitBench = {
  async create(signaling) {
    group = await createGroup({ machine, iceServers: [], signaling });
    return group.invite;
  },
  async join(invite) {
    group = await joinGroup({ machine, iceServers: [], invite });
  },
  role: () => group?.status().member.role ?? null,
  voters: () => here().members.list.filter(({ kind }) => kind === 'voter').length,
  commits: (count) => timeEach(count, propose),
  saturate: (count, inFlight) => timeAll(count, inFlight, propose),
  bare: {
    offer: async (to) => (await quorum).offer(to),
    answer: async (offer) => (await quorum).answer(offer),
    accept: async (from, answer) => (await quorum).accept(from, answer),
    async commits(count) {
      const bare = await quorum;
      return timeEach(count, () => bare.write(randomBytes(commandBytes)));
    },
    async saturate(count, together, inFlight) {
      const bare = await quorum;
      return timeAll(count / together, inFlight, () => bare.write(randomBytes(together * commandBytes)));
    },
    async roundTrips(count) {
      const bare = await quorum;
      return timeEach(count, () => bare.ping());
    },
  },
};

Object.assign(globalThis, { bench });
