/**
 * A group in virtual time with one malicious reader, which sends any message that readers may send. It repeats a few
 * messages with correct, nearly correct or wrong values, which finds request-response loops that random values would
 * miss. The group must keep committing and compacting its log, and must send the reader little more than it requests.
 */
import type { Random } from '../../src/core/random.ts';
import {
  type AppendEntries,
  entryBytes,
  type InstallSnapshot,
  type Message,
  type NodeId,
} from '../../src/core/types.ts';
import { defineMachine, type ReducerMachine } from '../../src/machine/define/reducer.ts';
import type { MemberMessage } from '../../src/transport/messages.ts';
import { encodeFrame } from '../../src/transport/wire/frame-codec.ts';
import { group } from '../transport/wire/wire-samples.ts';
import { World } from './world.ts';

const kept = 40;

/** A machine that retains only the last commands, so that its snapshots stay small. */
const tail: ReducerMachine<string[], string, number> = defineMachine({
  name: 'tail',
  initial: [] as string[],
  apply: (state: string[], command: string) => ({ state: [...state, command].slice(-kept), result: 0 }),
});

const raft = {
  electionTicks: 20,
  heartbeatTicks: 2,
  maxMessageBytes: 2000,
  maxInflightBytes: 4000,
  trailingEntries: 10,
  snapshotPartBytes: 500,
  snapshotWindowBytes: 2000,
  snapshotTimeoutTicks: 40,
  maxVainBytes: 16_000,
};
const snapshotEntries = 20;
/** The size in bytes of an entry with one test command, in the log and on the wire. */
const entryWeight = 170;
const tickMs = 50;
const steps = 80;
const reader = 'z' as NodeId;

/** Distorts the number that an honest member would send. */
type Bend = (honest: number, random: Random) => number;
const bends: readonly [Bend, ...Bend[]] = [
  (honest) => honest,
  () => 0,
  (honest) => honest + 1,
  (honest) => Math.max(0, honest - 1),
  (honest) => Math.floor(honest / 2),
  (honest, random) => random.below(2 * honest + 2),
  () => Number.MAX_SAFE_INTEGER,
];

/** What the reader has learned from the leader, used to make its messages plausible. */
interface Knowledge {
  readonly leader: NodeId;
  readonly term: number;
  round: number;
  append: AppendEntries | null;
  part: InstallSnapshot | null;
  reads: number;
}

type Saying = (known: Knowledge, random: Random) => MemberMessage;

function drawSaying(random: Random): Saying {
  const bend = (): Bend => bends[random.below(bends.length)] ?? bends[0];
  const first = bend();
  const second = bend();
  const third = bend();
  const envelope = ({ leader: to, term }: Knowledge) => ({ from: reader, to, term });
  const sayings: readonly [Saying, ...Saying[]] = [
    (known, chance) => {
      const index = first((known.append?.prevIndex ?? 0) + (known.append?.entries.length ?? 0), chance);
      return { ...envelope(known), kind: 'AppendEntriesResponse', index, conflict: null };
    },
    (known, chance) => {
      const index = first(known.append?.prevIndex ?? 0, chance);
      const conflict = { index: second(index, chance), term: third(known.term, chance) };
      return { ...envelope(known), kind: 'AppendEntriesResponse', index, conflict };
    },
    (known, chance) => ({ ...envelope(known), kind: 'HeartbeatResponse', round: first(known.round, chance) }),
    (known, chance) => {
      const { snapshot, offset, data } = known.part ?? { snapshot: null, offset: 0, data: new Uint8Array() };
      return {
        ...envelope(known),
        kind: 'InstallSnapshotResponse',
        snapshotIndex: snapshot?.index ?? 0,
        snapshotId: snapshot?.id ?? '',
        offset: first(offset + data.byteLength, chance),
      };
    },
    (known) => ({ ...envelope(known), kind: 'ReadIndex', context: ++known.reads }),
    (known, chance) => ({
      kind: 'Report',
      from: reader,
      to: known.leader,
      role: 'follower',
      term: known.term,
      leader: known.leader,
      commit: first(known.append?.commit ?? 0, chance),
      applied: 0,
      lastIndex: 0,
      savedCommit: 0xffff,
      lastTerm: 1,
      votersToSpare: 0xffff,
      isHidden: false,
      isPhone: false,
      versionLimit: 0xffff,
      wallTime: second(0, chance),
    }),
  ];
  return sayings[random.below(sayings.length)] ?? sayings[0];
}

function learn(known: Knowledge, message: Message | MemberMessage): void {
  if (message.kind === 'AppendEntries') known.append = message;
  else if (message.kind === 'InstallSnapshot') known.part = message;
  else if (message.kind === 'Heartbeat') known.round = message.round;
}

export interface Siege {
  /** The traffic that the reader sent (`sent`) and received (`received`). */
  readonly sent: { messages: number; bytes: number };
  readonly received: { messages: number; bytes: number };
}

const bytesOf = (message: MemberMessage): number => encodeFrame(group, message).byteLength;

/**
 * Runs one malicious reader against a group for some seconds of virtual time.
 * @throws Error if the leader changes, or if the log or the traffic exceeds its bound
 */
export function besiege(random: Random): Siege {
  const world = new World(tail, ['a', 'b', 'c'], { tickMs, raft, snapshots: { entries: snapshotEntries, bytes: 1e9 } });
  const leader = world.elect();
  const member = world.member(leader);
  const propose = (count: number): void => {
    const proposals = Array.from({ length: count }, (_, i) => world.propose(leader, `${i} ${'x'.repeat(80)}`));
    world.clock.until(() => proposals.every(({ outcome }) => outcome?.kind === 'applied'), 'commits', 2000);
  };
  propose(2 * snapshotEntries);
  member.admit(reader, 'reader');
  world.clock.until(() => member.configuration.readers.includes(reader), 'the reader to be in');

  const { term } = member.status();
  const known: Knowledge = { leader: leader as NodeId, term, round: 0, append: null, part: null, reads: 0 };
  const cycle = Array.from({ length: 1 + random.below(4) }, () => drawSaying(random));
  const burst = 1 + random.below(40);
  const pauseMs = [1, 10, tickMs, 10 * tickMs][random.below(4)] ?? 1;
  const siege: Siege = { sent: { messages: 0, bytes: 0 }, received: { messages: 0, bytes: 0 } };
  const start = world.clock.now();
  let grownBy = 0;
  let heartbeats = 0;
  let seen = world.sent.length;
  for (let step = 0; step < steps; step++) {
    for (let i = 0; i < burst; i++) {
      const message = cycle[i % cycle.length]?.(known, random);
      if (message === undefined) continue;
      siege.sent.messages++;
      siege.sent.bytes += bytesOf(message);
      member.receive(message);
      if (i % 4 === 0) world.clock.settle();
    }
    world.clock.pass(pauseMs);
    for (const message of world.sent.slice(seen)) {
      if (message.to !== reader) {
        if (message.kind === 'Heartbeat') heartbeats++;
        continue;
      }
      siege.received.messages++;
      siege.received.bytes += bytesOf(message);
      learn(known, message);
    }
    seen = world.sent.length;
    if (step % 3 === 0) {
      propose(5);
      grownBy += 5;
    }
  }
  const ticks = (world.clock.now() - start) / tickMs;
  check(world, leader, { siege, ticks, grownBy, heartbeats });
  return siege;
}

interface Outcome {
  readonly siege: Siege;
  readonly ticks: number;
  readonly grownBy: number;
  readonly heartbeats: number;
}

function check(world: World<string[], string, number>, leader: string, outcome: Outcome): void {
  const { siege, ticks, grownBy, heartbeats } = outcome;
  const { sent, received } = siege;
  const state = world.process(leader).disk.state;
  const entries = state?.entries ?? [];
  const fail = (what: string): never => {
    throw new Error(`${what}, after ${sent.messages} messages of ${sent.bytes} bytes in ${ticks} ticks`);
  };
  if (world.leader !== leader) fail('the leader has changed');
  const snapshotBytes = state?.snapshot?.bytes ?? 0;
  // Two snapshots may be due, and entries are retained for the reader until they outweigh what it is sent.
  const mayKeep =
    entryWeight * (3 * snapshotEntries + raft.trailingEntries) + Math.max(snapshotBytes, raft.maxInflightBytes);
  const keeps = entries.reduce((sum, entry) => sum + entryBytes(entry), 0);
  if (keeps > mayKeep) fail(`the log has ${keeps} bytes, where ${mayKeep} are enough`);
  // Allow all data twice, `maxVainBytes`, heartbeats, commit notifications, and a short response to each message.
  const due = entryWeight * (grownBy + snapshotEntries) + (1 + grownBy / snapshotEntries) * snapshotBytes;
  const allowed = 2 * due + raft.maxVainBytes + snapshotBytes + 60 * ticks + 2 * sent.bytes;
  if (received.bytes > allowed)
    fail(`the reader was sent ${received.bytes} bytes, where ${Math.round(allowed)} are enough`);
  // Two followers get the regular heartbeats, those for the group's own reads, and one per tick for readers.
  if (heartbeats > 4 * ticks + 20) fail(`the others were sent ${heartbeats} heartbeats`);
}
