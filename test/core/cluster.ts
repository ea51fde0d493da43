/**
 * An in-memory cluster for scenario tests. Messages stay queued until the test delivers them, the test controls when
 * disk writes complete, and a crash preserves only durable state.
 */
import { type MemberStep, type MembershipStep, decodeConfiguration } from '../../src/core/configuration.ts';
import type { Transition } from '../../src/core/membership-proposals.ts';
import { type RaftOptions } from '../../src/core/options.ts';
import { emptyState } from '../../src/core/initial-state.ts';
import { peerProtocol } from '../../src/core/peer-protocol.ts';
import { Raft, type RaftInit } from '../../src/core/raft.ts';
import { seededRandom } from '../../src/core/random.ts';
import type { Ready, FailedRead, ReadyRead, SnapshotRead, StagedPart, Write } from '../../src/core/effects.ts';
import type { Rules } from '../../src/core/safety-rules.ts';
import type { RaftStatus } from '../../src/core/status.ts';
import type { TraceEvent } from '../../src/core/trace.ts';
import type {
  Configuration,
  Entry,
  EntryKind,
  HardState,
  Index,
  LogStart,
  Message,
  NodeId,
  PersistentState,
  Snapshot,
  Term,
} from '../../src/core/types.ts';

export const node = (name: string): NodeId => name as NodeId;

/** Creates a replica with peer messaging enabled. */
export function newRaft(init: RaftInit): Raft {
  const raft = new Raft(init);
  raft.enablePeers(peerProtocol);
  return raft;
}

const utf8 = { encode: new TextEncoder(), decode: new TextDecoder() };
export const bytes = (text: string): Uint8Array => utf8.encode.encode(text);
export const text = (data: Uint8Array): string => utf8.decode.decode(data);

/** Default values for the message fields that a test does not specify. */
const unsaid: { readonly [Kind in Message['kind']]?: Partial<Extract<Message, { readonly kind: Kind }>> } = {
  RequestVote: { lastIndex: 0, lastTerm: 0, transfer: false, roundTrip: 0 },
  RequestVoteResponse: { removed: false },
  RequestPreVote: { lastIndex: 0, lastTerm: 0, time: 0 },
  RequestPreVoteResponse: { removed: false, time: 0 },
  AppendEntries: { prevIndex: 0, prevTerm: 0, entries: [], commit: 0 },
  AppendEntriesResponse: { conflict: null },
  Heartbeat: { commit: 0, round: 1, roundTrip: 0 },
  InstallSnapshot: { offset: 0, data: new Uint8Array(0) },
  TimeoutNow: { commit: 0, needs: null, vote: null },
};

/** Builds a message. `way` names the sender and the receiver, as in `a>b`. */
export function sent<Kind extends Message['kind']>(
  way: string,
  kind: Kind,
  term: Term,
  fields: Partial<Extract<Message, { readonly kind: Kind }>> = {},
): Extract<Message, { readonly kind: Kind }> {
  const [from, to] = way.split('>');
  return { kind, from, to, term, ...unsaid[kind], ...fields } as unknown as Extract<Message, { readonly kind: Kind }>;
}

/** Parses entries written as `1:x 1:y 2:`. Each is `term:command`; an entry without a command is an empty entry. */
export function entries(story: string, firstIndex: Index = 1): Entry[] {
  return story
    .split(' ')
    .filter((part) => part !== '')
    .map((part, i) => {
      const [term = '', command = ''] = part.split(':');
      const kind: EntryKind = command === '' ? 'empty' : 'command';
      return { index: firstIndex + i, term: Number(term), kind, data: bytes(command) };
    });
}

const stepKinds: Readonly<Record<string, MemberStep['kind']>> = {
  voter: 'add-voter',
  learner: 'add-learner',
  reader: 'add-reader',
  remove: 'remove',
};

/** Parses membership steps written as `voter d, learner e, reader r, remove a, ban b-, unban b-`. */
export function steps(story: string): MembershipStep[] {
  return story
    .split(', ')
    .filter((part) => part !== '')
    .map((part) => {
      const [word = '', name = ''] = part.split(' ');
      if (word === 'ban' || word === 'unban') return { kind: word, prefix: name };
      const kind = stepKinds[word];
      if (kind === undefined) throw new Error(`no step ${part}`);
      return { kind, id: node(name) };
    });
}

/**
 * Formats a configuration: `a b c` for three voters, `a b + b c` for a joint configuration, `| l` for learners, `~ r`
 * for read-only learners, and `> n` for `learnersNext`.
 */
export function shape(configuration: Configuration): string {
  const { voters, outgoing, learners, learnersNext, autoLeave, readers } = configuration;
  const parts = [voters.join(' ')];
  if (outgoing.length > 0) parts.push('+', outgoing.join(' '));
  if (learners.length > 0) parts.push('|', learners.join(' '));
  if (readers.length > 0) parts.push('~', readers.join(' '));
  if (learnersNext.length > 0) parts.push('>', learnersNext.join(' '));
  if (autoLeave) parts.push('(auto)');
  return parts.join(' ');
}

/** Formats an entry as its command text, or as its configuration in brackets. */
function told({ kind, data, index }: Entry): string {
  const configuration = kind === 'configuration' ? decodeConfiguration(data, index) : null;
  return configuration === null ? text(data) : `[${shape(configuration)}]`;
}

export function story(log: readonly Entry[]): string {
  return log.map((entry) => `${entry.term}:${told(entry)}`).join(' ');
}

export const ofKind =
  (kind: Message['kind']) =>
  (message: Message): boolean =>
    message.kind === kind;

/** Encodes a snapshot of the test state machine, whose state is the list of applied entries. */
export function encodeMachine(applied: readonly Entry[]): Uint8Array {
  return bytes(JSON.stringify(applied.map(({ data, ...rest }) => ({ ...rest, data: [...data] }))));
}

export function decodeMachine(data: Uint8Array): Entry[] {
  if (data.byteLength === 0) return [];
  const applied = JSON.parse(text(data)) as (Omit<Entry, 'data'> & { readonly data: readonly number[] })[];
  return applied.map((entry) => ({ ...entry, data: Uint8Array.from(entry.data) }));
}

type DiskTask =
  | { readonly kind: 'write'; readonly write: Write }
  | { readonly kind: 'stage'; readonly part: StagedPart };

const snapshotKey = ({ index, term, id }: Snapshot): string => `${index} ${term} ${id}`;

/** The simulated disk of one replica: its durable state and its pending writes. */
class Disk {
  state: PersistentState;
  /** Pending write batches and snapshot chunks, oldest first. */
  readonly tasks: DiskTask[] = [];
  /** The two most recent snapshots, newest last (K9: the previous snapshot is retained). */
  readonly #kept: { readonly key: string; readonly data: Uint8Array }[] = [];
  readonly #staged: Map<string, Uint8Array> = new Map();

  constructor(state: PersistentState) {
    this.state = state;
  }

  /** The pending write batches. */
  get queue(): Write[] {
    return this.tasks.flatMap((task) => (task.kind === 'write' ? [task.write] : []));
  }

  perform(write: Write): void {
    if (write.snapshot !== null) this.#promote(write.snapshot);
    const { start, truncateFrom } = write;
    const from = truncateFrom ?? Number.POSITIVE_INFINITY;
    const kept = this.state.entries.filter(({ index }) => index > (start?.index ?? 0) && index < from);
    this.state = {
      start: start ?? this.state.start,
      hardState: write.hardState ?? this.state.hardState,
      entries: [...kept, ...write.entries],
      snapshot: write.snapshot ?? this.state.snapshot ?? null,
    };
  }

  /** Stages a snapshot chunk. A chunk with offset 0 restarts the snapshot. */
  stage({ snapshot, offset, data }: StagedPart): void {
    const before = offset === 0 ? new Uint8Array(0) : (this.#staged.get(snapshotKey(snapshot)) ?? new Uint8Array(0));
    if (before.byteLength !== offset) throw new Error(`a part from ${offset} on does not follow ${before.byteLength}`);
    this.#staged.set(snapshotKey(snapshot), Uint8Array.of(...before, ...data));
  }

  #promote(snapshot: Snapshot): void {
    const key = snapshotKey(snapshot);
    const data = this.#staged.get(key);
    if (data?.byteLength !== snapshot.bytes) throw new Error(`the snapshot ${key} is not whole`);
    this.#kept.push({ key, data });
    this.#kept.splice(0, this.#kept.length - 2);
    this.#staged.delete(key);
  }

  /** Returns the bytes of a retained snapshot, or undefined if it was deleted. */
  read(snapshot: Snapshot): Uint8Array | undefined {
    return this.#kept.find(({ key }) => key === snapshotKey(snapshot))?.data;
  }

  /** Simulates a crash: discards pending writes and staged snapshot chunks. */
  crash(): void {
    this.tasks.length = 0;
    this.#staged.clear();
  }
}

export class Member {
  readonly id: NodeId;
  readonly disk: Disk;
  raft: Raft;
  applied: Entry[] = [];
  slowDisk = false;
  /** If true, committed entries and snapshots are not applied until the test calls `apply`. */
  slowMachine = false;
  readonly committed: Entry[] = [];
  /** Reads that were served. Failed reads are in `failedReads`. */
  readonly reads: ReadyRead[] = [];
  readonly failedReads: FailedRead[] = [];
  /** The index of the snapshot from which the state machine was last restored. */
  #restored: Index;

  readonly #start: (state: PersistentState) => Raft;

  constructor(id: NodeId, state: PersistentState, start: (state: PersistentState) => Raft) {
    this.id = id;
    this.disk = new Disk(state);
    this.#start = start;
    this.#restored = state.snapshot?.index ?? 0;
    this.raft = start(state);
  }

  get status(): RaftStatus {
    return this.raft.status();
  }

  get entries(): Entry[] {
    const { startIndex, lastIndex } = this.raft;
    const log: Entry[] = [];
    for (let i = startIndex + 1; i <= lastIndex; i++) {
      const entry = this.raft.entryAt(i);
      if (entry !== undefined) log.push(entry);
    }
    return log;
  }

  get log(): string {
    return story(this.entries);
  }

  get commands(): string[] {
    return this.applied.filter((entry) => entry.kind === 'command').map((entry) => text(entry.data));
  }

  /** Completes the oldest pending write batch, and the snapshot chunks queued before it. */
  flush(): void {
    for (let task = this.disk.tasks.shift(); task !== undefined; task = this.disk.tasks.shift()) {
      this.#complete(task);
      if (task.kind === 'write') return;
    }
    throw new Error(`${this.id} has nothing to write`);
  }

  /** Completes all pending disk tasks. */
  flushAll(): void {
    for (let task = this.disk.tasks.shift(); task !== undefined; task = this.disk.tasks.shift()) this.#complete(task);
  }

  /** Completes the oldest pending disk task: a write batch or a snapshot chunk. */
  flushOne(): void {
    const task = this.disk.tasks.shift();
    if (task !== undefined) this.#complete(task);
  }

  #complete(task: DiskTask): void {
    if (task.kind === 'stage') {
      this.disk.stage(task.part);
      this.raft.partStaged(task.part);
      return;
    }
    const { write } = task;
    this.disk.perform(write);
    this.raft.persisted(write);
    if (!this.slowMachine) this.#restore();
  }

  /** Restores the state machine from the newest snapshot, if that snapshot is ahead of the applied index. */
  #restore(): void {
    const { snapshot = null } = this.disk.state;
    if (snapshot === null || snapshot.index <= this.raft.appliedIndex) return;
    this.applied = decodeMachine(this.disk.read(snapshot) ?? new Uint8Array(0));
    this.#restored = snapshot.index;
    this.raft.applied(snapshot.index);
  }

  /** Processes a `Ready`, and returns its messages for the caller to send. */
  carryOut({
    write,
    messages,
    committed,
    reads,
    failedReads,
    snapshotParts,
    snapshotReads,
  }: Ready): readonly Message[] {
    for (const part of snapshotParts) this.disk.tasks.push({ kind: 'stage', part });
    if (write !== null) this.disk.tasks.push({ kind: 'write', write });
    if (!this.slowDisk) this.flushAll();
    this.committed.push(...committed);
    if (!this.slowMachine) this.apply();
    this.reads.push(...reads);
    this.failedReads.push(...failedReads);
    for (const read of snapshotReads) this.#read(read);
    return messages;
  }

  #read(read: SnapshotRead): void {
    const data = this.disk.read(read.snapshot);
    if (data === undefined) this.raft.reportSnapshot(read.to, 'failed');
    else this.raft.partRead(read, data.subarray(read.offset, read.offset + read.length));
  }

  get snapshotPoint(): LogStart {
    const point = this.raft.snapshotPoint();
    if (point === null) throw new Error(`${this.id} has a snapshot that waits to be applied`);
    return point;
  }

  /** Takes a snapshot of the applied state. The write of the next `Ready` makes it the current snapshot. */
  takeSnapshot(id = `by ${this.id}`): Snapshot {
    const point = this.snapshotPoint;
    const data = encodeMachine(this.applied);
    const snapshot: Snapshot = { ...point, id, bytes: data.byteLength, checksum: 0 };
    this.disk.stage({ snapshot, offset: 0, data });
    this.raft.snapshotTaken(snapshot);
    return snapshot;
  }

  /** Whether the state machine has entries or a snapshot to apply. */
  get isBehind(): boolean {
    return this.committed.length > 0 || (this.disk.state.snapshot?.index ?? 0) > this.raft.appliedIndex;
  }

  /** Applies the committed entries, or the first `count` of them. */
  apply(count?: number): void {
    this.#restore();
    const batch = this.committed.splice(0, count ?? Infinity);
    const last = batch.at(-1);
    // Skip entries that the restored snapshot already includes.
    this.applied.push(...batch.filter(({ index }) => index > this.#restored));
    if (last !== undefined && last.index > this.raft.appliedIndex) this.raft.applied(last.index);
  }

  /** Simulates a crash and restarts the replica from its durable state. */
  restart(): void {
    this.disk.crash();
    this.committed.length = 0;
    const { snapshot = null } = this.disk.state;
    this.applied = snapshot === null ? [] : decodeMachine(this.disk.read(snapshot) ?? new Uint8Array(0));
    this.#restored = snapshot?.index ?? 0;
    this.raft = this.#start(this.disk.state);
  }
}

export interface ClusterInit {
  readonly members?: readonly string[];
  readonly options?: Partial<RaftOptions>;
  /** Per-member overrides of `options`. */
  readonly optionsOf?: Readonly<Record<string, Partial<RaftOptions>>>;
  readonly rules?: Rules;
  readonly seed?: number;
  /** The initial configuration. By default all members are voters. */
  readonly configuration?: Partial<Record<'voters' | 'outgoing' | 'learners', readonly string[]>>;
  readonly drawElectionTimeout?: RaftInit['drawElectionTimeout'];
  /** What the links of every member report. */
  readonly links?: RaftInit['links'];
  /** Which members ask for commit offers, and broken rules for them. */
  readonly offers?: Pick<RaftInit, 'offerRequests' | 'offerRules'>;
  /** Replaces the call of `raft.ready()`, for tests that inspect each `Ready`. */
  readonly take?: (raft: Raft, name: string) => Ready | null;
  /** If true, the members emit no trace events. */
  readonly isSilent?: boolean;
  /** If false, the trace omits details such as the evaluations of rules, which is much faster. */
  readonly traceDetails?: boolean;
  /** The initial disk state by member name. Members that are not listed start with an empty log. */
  readonly disks?: Readonly<Record<string, { readonly log?: string } & Partial<HardState>>>;
}

export class Cluster {
  readonly trace: TraceEvent[] = [];
  /** Messages that were sent but not yet delivered. */
  readonly wire: Message[] = [];
  readonly #members: Map<string, Member> = new Map();
  readonly #init: ClusterInit;
  /** The configuration before the first membership change. */
  readonly firstConfiguration: Configuration;
  readonly #cut: Set<string> = new Set();
  readonly #take: (raft: Raft, name: string) => Ready | null;

  constructor(init: ClusterInit = {}) {
    const { members = ['a', 'b', 'c'], disks = {}, configuration = {} } = init;
    this.#init = init;
    this.#take = init.take ?? ((raft) => raft.ready());
    const founding = emptyState(members.map(node));
    const empty = {
      ...founding,
      start: { ...founding.start, configuration: { ...founding.start.configuration, ...(configuration as object) } },
    };
    this.firstConfiguration = empty.start.configuration;
    for (const name of members) {
      const { log = '', ...hardState } = disks[name] ?? {};
      this.join(name, { ...empty, hardState: { ...empty.hardState, ...hardState }, entries: entries(log) });
    }
  }

  get members(): ReadonlyMap<string, Member> {
    return this.#members;
  }

  /** Starts a new replica. By default it does not know the group's configuration yet. */
  join(name: string, state: PersistentState = emptyState([])): Member {
    const { options = {}, optionsOf = {}, rules, seed = 1, drawElectionTimeout, links, isSilent = false } = this.#init;
    const place = this.#members.size;
    let runs = 0;
    const start = (persistent: PersistentState): Raft =>
      newRaft({
        id: node(name),
        persistent,
        random: seededRandom(seed + place + 1000 * runs++),
        options: { ...options, ...optionsOf[name] },
        ...(!isSilent && { trace: (event: TraceEvent) => this.trace.push(event) }),
        traceDetails: this.#init.traceDetails ?? true,
        ...(rules && { rules }),
        ...(links && { links }),
        ...this.#init.offers,
        ...(drawElectionTimeout && { drawElectionTimeout }),
      });
    const member = new Member(node(name), state, start);
    this.#members.set(name, member);
    return member;
  }

  /** Returns whether a member is a server, which keeps its vote when it shuts down. */
  isServer(name: string): boolean {
    const { options, optionsOf } = this.#init;
    return (optionsOf?.[name]?.leavesVote ?? options?.leavesVote) === false;
  }

  member(name: string): Member {
    const found = this.members.get(name);
    if (found === undefined) throw new Error(`no member ${name}`);
    return found;
  }

  get leader(): string | undefined {
    const leaders = [...this.members.values()].filter(({ raft }) => raft.role === 'leader');
    return leaders.sort((a, b) => b.raft.term - a.raft.term)[0]?.id;
  }

  /**
   * Processes every `Ready` of a member: queues messages, writes (immediately unless `slowDisk`) and applies entries.
   */
  work(name: string): void {
    const member = this.member(name);
    const take = (): Ready | null => this.#take(member.raft, name);
    for (let ready = take(); ready !== null; ready = take()) {
      this.wire.push(...member.carryOut(ready));
    }
  }

  /** Makes a member take a snapshot, persist it and compact its log. Returns the snapshot. */
  compact(name: string, id?: string): Snapshot {
    const member = this.member(name);
    const snapshot = member.takeSnapshot(id);
    this.work(name);
    member.raft.compact();
    this.work(name);
    return snapshot;
  }

  /** Drops all future messages between two members, in one direction or in both. */
  cut(from: string, to: string, direction: 'one-way' | 'both-ways' = 'both-ways'): void {
    this.#cut.add(`${from}>${to}`);
    if (direction === 'both-ways') this.#cut.add(`${to}>${from}`);
  }

  isolate(name: string): void {
    for (const other of this.members.keys()) if (other !== name) this.cut(name, other);
  }

  heal(): void {
    this.#cut.clear();
  }

  /** Ends all faults: heals partitions, lets disks and state machines catch up, and runs 60 ticks. */
  recover(): void {
    this.heal();
    for (const member of this.members.values()) {
      member.slowDisk = member.slowMachine = false;
      member.flushAll();
      member.apply();
    }
    this.tick(60);
  }

  /** Removes the matching messages from `wire` and returns them without delivering them. */
  take(matches: (message: Message) => boolean = () => true): Message[] {
    const taken = this.wire.filter(matches);
    const rest = this.wire.filter((message) => !matches(message));
    this.wire.splice(0, this.wire.length, ...rest);
    return taken;
  }

  deliver(...messages: readonly Message[]): void {
    for (const message of messages) {
      if (this.#cut.has(`${message.from}>${message.to}`) || !this.#members.has(message.to)) continue;
      this.member(message.to).raft.step(message);
      this.work(message.to);
    }
  }

  /** Delivers messages, including the resulting responses, until `wire` is empty. */
  settle(): void {
    for (const name of this.members.keys()) this.work(name);
    for (let rounds = 0; this.wire.length > 0; rounds++) {
      if (rounds > 1000) throw new Error('the cluster does not come to rest');
      this.deliver(...this.take());
    }
  }

  /** Ticks the named members (all by default), and delivers all messages after each tick. */
  tick(ticks: number, ...names: readonly string[]): void {
    for (let i = 0; i < ticks; i++) {
      for (const name of names.length > 0 ? names : this.members.keys()) this.member(name).raft.tick();
      this.settle();
    }
  }

  campaign(name: string): void {
    this.member(name).raft.campaign();
    this.settle();
  }

  /** Runs an election for a replica. The messages that it then sends as leader are not delivered. */
  elect(name: string): void {
    this.member(name).raft.campaign();
    this.work(name);
    for (const kind of ['RequestPreVote', 'RequestPreVoteResponse', 'RequestVote', 'RequestVoteResponse'] as const) {
      this.deliver(...this.take(ofKind(kind)));
    }
  }

  /** Proposes commands and delivers all resulting messages. */
  replicate(name: string, ...commands: readonly string[]): void {
    this.propose(name, ...commands);
    this.settle();
  }

  /** Makes the writes of a member wait until the test completes them, and returns the member. */
  withSlowDisk(name: string): Member {
    const member = this.member(name);
    member.slowDisk = true;
    return member;
  }

  /** Starts a read and returns its context id. */
  read(name: string): number {
    const result = this.member(name).raft.readIndex();
    if (!result.accepted) throw new Error(`${name} refused: ${result.reason}`);
    return result.context;
  }

  propose(name: string, ...commands: readonly string[]): void {
    const result = this.member(name).raft.propose(commands.map(bytes));
    if (!result.accepted) throw new Error(`${name} refused: ${result.reason}`);
  }

  /** Proposes a membership change written as `voter d, learner e, remove a`, and returns its log index. */
  change(name: string, story: string, transition: Transition = 'auto', ifVersion: Index | null = null): Index {
    const result = this.member(name).raft.proposeMembership(steps(story), { transition, ifVersion });
    if (!result.accepted) throw new Error(`${name} refused: ${result.reason}`);
    return result.index;
  }

  /** Returns the active configuration of a member, formatted by `shape`. */
  shape(name: string): string {
    return shape(this.member(name).raft.configuration);
  }

  /** Summarizes the role, term, commit index and log of each member, for table-like expectations. */
  picture(): Record<string, string> {
    return Object.fromEntries(
      [...this.members].map(([name, member]) => {
        const { role, term, commit } = member.status;
        return [name, `${role} of ${term}, commit ${commit}, log ${member.log}`];
      }),
    );
  }
}

/** Creates a cluster in which the named member has just been elected. */
export function ledBy(name: string, init: ClusterInit = {}): Cluster {
  const cluster = new Cluster(init);
  cluster.campaign(name);
  return cluster;
}

/** Creates a cluster in which the first member has just been elected. */
export const led = (init: ClusterInit = {}): Cluster => ledBy(init.members?.[0] ?? 'a', init);
