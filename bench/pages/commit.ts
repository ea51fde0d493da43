/**
 * The page of `npm run bench -- commit` and `-- authors`, opened in three tabs. It runs a plain group, an
 * access-controlled group with signed commands, and a bare quorum as a baseline.
 */
import { createGroup, defineMachine, type Group, joinGroup, type MachineDefinition } from '../../src/index.ts';
import { BareQuorum } from './bare-quorum.ts';

const commandBytes = 128;

/** Only counts commands, since the cost of applying them is not measured here. */
const definition = {
  name: 'bench counter',
  initial: 0,
  apply: (count: number, _command: Uint8Array) => ({ state: count + 1, result: count + 1 }),
};

export type GroupKind = 'plain' | 'signed';

const machines: Readonly<Record<GroupKind, MachineDefinition<number, Uint8Array, number>>> = {
  plain: defineMachine(definition),
  signed: defineMachine({ ...definition, may: 'editor' }),
};

export interface CommitBench {
  /** Returns the invite. Later calls use this group until `choose` selects the other one. */
  create(signaling: string, kind?: GroupKind): Promise<string>;
  join(invite: string, kind?: GroupKind): Promise<void>;
  choose(kind: GroupKind): void;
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

const groups = new Map<GroupKind, Group<number, Uint8Array, number>>();
let chosen: GroupKind = 'plain';
const quorum = BareQuorum.open();

function here(): Group<number, Uint8Array, number> {
  const group = groups.get(chosen);
  if (group === undefined) throw new Error('there is no group yet');
  return group;
}

function opened(kind: GroupKind, group: Group<number, Uint8Array, number>): string {
  groups.set(kind, group);
  chosen = kind;
  return group.invite;
}

function propose(): Promise<number> {
  return here().propose(randomBytes(commandBytes));
}

const bench: CommitBench = {
  create: async (signaling, kind = 'plain') =>
    opened(kind, await createGroup({ machine: machines[kind], iceServers: [], signaling })),
  async join(invite, kind = 'plain') {
    opened(kind, await joinGroup({ machine: machines[kind], iceServers: [], invite }));
  },
  choose(kind) {
    chosen = kind;
  },
  role: () => groups.get(chosen)?.status().member.role ?? null,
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
