/**
 * Checks L7: a group sends no more messages than necessary. After the faults have ended, the count of each message kind
 * is compared with its causes: each entry and each new commit index goes to each member once; one heartbeat round goes
 * out per interval and per read; an idle member sends nothing else.
 */
import type { AnyProcess } from '../faults/fault-context.ts';
import { healedDelayMs } from '../faults/faults.ts';
import { observerProcesses, type LivenessGroup, longestElectionMs, members } from './liveness.ts';
import type { CountedKind, MessageCounts } from './watcher.ts';

/** The number of operations that clients have started. */
export interface ClientLoad {
  readonly operations: number;
}

/** Upper bounds on the events that justify messages during a counting period. */
interface Causes {
  /** The number of members other than the leader. */
  readonly others: number;
  readonly processes: number;
  /** The number of peers that each process may send to, including crashed ones that it has not yet noticed. */
  readonly peers: number;
  readonly ticks: number;
  /** The number of entries that some member still had to receive. */
  readonly entries: number;
  /** The number of receipts that some member still had to apply. Each may void the receipt of another member. */
  readonly receipts: number;
  readonly reads: number;
  readonly operations: number;
  /** The number of heartbeat responses. Each may trigger a probe to a member with unacknowledged entries. */
  readonly answers: number;
  /** The number of appends, each of which causes one acknowledgement or rejection. */
  readonly appends: number;
  /** The number of snapshot chunks, each of which may be acknowledged like an append. */
  readonly parts: number;
  /** The number of snapshot chunks sent to subscribers, which acknowledge each with a `Fetch`. */
  readonly fetchedParts: number;
  /** The number of late or replayed messages. Each causes a response, which may cause one more message. */
  readonly late: number;
  /** The number of appends that a link refused. Each may have carried a commit index, which the leader then resends. */
  readonly refused: number;
  /** The number of members that lacked the commit index when counting began. Flow control may have delayed it. */
  readonly unnotified: number;
  /** The number of snapshots taken. */
  readonly snapshots: number;
  /** The number of removed members that may not know it yet. They learn of it only by contacting a member (M12). */
  readonly strangers: number;
  /** The number of running non-members, which pull entries from other replicas. */
  readonly outsiders: number;
  /** The number of previously committed entries that observers lacked. Each may need its own response. */
  readonly fetched: number;
}

type Groups = Readonly<
  Record<string, { readonly kinds: readonly CountedKind[]; readonly most: (of: Causes) => number }>
>;

/** Messages are counted until this many entries are committed, and for at least one election timeout. */
const entriesCounted = 10;
/** The maximum number of counting periods. A leader change invalidates a count, which is then repeated. */
const attempts = 4;
/** A checkpoint can follow the last command by 10 s, and its member then reports a new saved commit index. */
const idleAttempts = 8;

export function checkTraffic(healed: LivenessGroup, load: ClientLoad): void {
  const { group } = healed;
  // A blocked event loop can outlast the faults. Its process then responds to messages whose causes are not counted.
  const busyMs = Math.max(...group.processes.map(({ clock }) => clock.busyMs));
  if (busyMs > 0) group.pass(busyMs);
  for (let attempt = 0; attempt < attempts; attempt++) {
    const term = group.leader?.raft?.term;
    // Wait until no member is catching up.
    group.until(() => members(healed).every((member) => isStreaming(healed, member)), 20 * group.electionMs);
    const wrong = count(healed, load, () => {
      const { committed } = group.watcher.invariants;
      group.pass(group.electionMs);
      group.until(() => group.watcher.invariants.committed >= committed + entriesCounted, 20 * group.electionMs);
    });
    if (wrong === null) return;
    if (group.leader?.raft?.term === term) group.fail('L7', `under load: ${wrong}`);
  }
}

/** Checks L7 for an idle group. Retries a few times, because members may need a while to become idle. */
export function checkIdleTraffic(healed: LivenessGroup): void {
  const { group } = healed;
  const nothing: ClientLoad = { operations: 0 };
  // A member that campaigns repeatedly does so at least once per maximum election timeout.
  const pause = longestElectionMs(healed);
  let wrong: string | null = null;
  for (let attempt = 0; attempt < idleAttempts; attempt++) {
    group.pass(2 * heartbeatMs(healed));
    wrong = count(healed, nothing, () => group.pass(pause));
    if (wrong === null) return;
  }
  group.fail('L7', `while idle: ${wrong ?? ''}`);
}

function heartbeatMs({ group }: LivenessGroup): number {
  return group.tickMs * Math.max(...group.timings.map(({ heartbeatTicks }) => heartbeatTicks));
}

/** Returns whether a member is caught up and receives entries as they are proposed. */
function isStreaming({ group }: LivenessGroup, { id, raft }: AnyProcess): boolean {
  const leader = group.leader?.raft;
  if (leader === undefined || leader === null || raft === null) return false;
  if (raft === leader) return true;
  const progress = leader.progressOf(id);
  return progress?.state === 'replicate' && progress.match >= leader.commit;
}

/** Counts messages while `pass` advances time. Returns a description of the first excess, or null if there is none. */
function count(healed: LivenessGroup, load: ClientLoad, pass: () => void): string | null {
  const { group, plan } = healed;
  const { watcher, network, queue } = group;
  const running = new Set(group.processes.filter(({ isRunning }) => isRunning));
  const counts: MessageCounts = new Map();
  const before = {
    at: queue.now,
    members: members(healed).length,
    operations: load.operations + watcher.dueCommands,
    late: network.late,
    refused: watcher.refusedAppends,
    unnotified: unnotifiedMembers(healed),
    snapshots: watcher.probes.get('snapshot-taken') ?? 0,
  };
  const begun = { entries: watcher.bounds.replicated, receipts: watcher.bounds.receipts, reads: watcher.reads.begun };
  const behind = entriesBehind(healed);
  const { committed } = watcher.invariants;
  const fetched = observerProcesses(healed).reduce(
    (sum, { raft }) => sum + Math.max(0, committed - (raft?.commit ?? 0)),
    0,
  );
  watcher.counts = counts;
  // Messages in flight now have earlier causes, so causes are counted for a little longer than messages.
  group.pass(2 * healedDelayMs(group) + plan.disk.maxDelay);
  const earlier: MessageCounts = new Map(counts);
  pass();
  watcher.counts = null;
  for (const process of group.processes) if (process.isRunning) running.add(process);
  // Each client may have had an operation in flight.
  const underWay = load.operations === 0 ? 0 : plan.clients;
  const causes: Causes = {
    // A member may have left meanwhile, or joined.
    others: Math.max(before.members, members(healed).length) - 1,
    processes: running.size,
    peers: group.processes.length - 1,
    ticks: Math.ceil((queue.now - before.at) / group.tickMs) + 1,
    entries: watcher.bounds.replicated - begun.entries + behind,
    receipts: watcher.bounds.receipts - begun.receipts + behind,
    reads: watcher.reads.begun - begun.reads + underWay,
    operations: load.operations + watcher.dueCommands - before.operations + underWay,
    answers: counts.get('HeartbeatResponse') ?? 0,
    appends: counts.get('AppendEntries') ?? 0,
    parts: counts.get('InstallSnapshot') ?? 0,
    fetchedParts: counts.get('CommittedSnapshot') ?? 0,
    late: network.late - before.late,
    refused: watcher.refusedAppends - before.refused,
    unnotified: before.unnotified,
    snapshots: (watcher.probes.get('snapshot-taken') ?? 0) - before.snapshots,
    outsiders: running.size - members(healed).length,
    fetched,
    strangers: strangers(healed, running, load.operations === 0),
  };
  for (const [name, { kinds, most }] of Object.entries(groupsOf(healed))) {
    const sent = kinds.reduce((sum, kind) => sum + (counts.get(kind) ?? 0) - (earlier.get(kind) ?? 0), 0);
    const allowed = most(causes);
    if (sent > allowed) return `${sent} ${name}, where ${allowed} are enough for ${JSON.stringify(causes)}`;
  }
  return null;
}

/** Counts the running non-members. In an idle group, excludes those that must have learned of their removal by now. */
function strangers(healed: LivenessGroup, running: ReadonlySet<AnyProcess>, isAtRest: boolean): number {
  const known = new Set(members(healed));
  return [...running].filter((process) => !known.has(process) && !(isAtRest && canBeTold(healed, process))).length;
}

/**
 * Returns whether a removed process knows a running voter, which reports the removal in reply to a vote request (M12).
 */
function canBeTold({ group }: LivenessGroup, { id, raft }: AnyProcess): boolean {
  const { voters = [], outgoing = [] } = raft?.configuration ?? {};
  return [...voters, ...outgoing].some((voter) => voter !== id && group.process(voter)?.isRunning === true);
}

/** Returns the number of entries that the slowest member has not acknowledged. */
function entriesBehind({ group }: LivenessGroup): number {
  const leader = group.leader?.raft ?? null;
  if (leader === null) return 0;
  const matches = [...leader.status().progress.values()].map(({ match }) => match);
  return leader.lastIndex - Math.min(leader.lastIndex, ...matches);
}

/** Counts the members that have not received the leader's commit index. */
function unnotifiedMembers(healed: LivenessGroup): number {
  const commit = healed.group.leader?.raft?.commit ?? 0;
  return members(healed).filter(({ raft }) => raft !== null && raft.commit < commit).length;
}

function groupsOf({ group }: LivenessGroup): Groups {
  const { electionTicks } = group.limits.raft;
  const heartbeatTicks = Math.min(...group.timings.map((timing) => timing.heartbeatTicks));
  const rounds = ({ ticks, reads }: Causes): number => Math.ceil(ticks / heartbeatTicks) + reads;
  const heartbeats = (of: Causes): number => of.others * rounds(of) + of.late;
  // A heartbeat's answer makes the leader send a probe to a member that has not acknowledged all entries.
  const appends = (of: Causes): number => {
    const questions = of.entries > 0 ? of.answers : 0;
    return of.others * of.entries + questions + 2 * of.late;
  };
  const unasked = ({ late, strangers: some, processes }: Causes): number => late + 2 * some * processes;
  // When a busy leader refuses commands, the member sends them again after two ticks.
  const refusals = ({ processes, ticks, operations }: Causes): number => (operations === 0 ? 0 : processes * ticks);
  return {
    heartbeats: { kinds: ['Heartbeat'], most: heartbeats },
    'heartbeat responses': { kinds: ['HeartbeatResponse'], most: heartbeats },
    appends: { kinds: ['AppendEntries'], most: appends },
    'commit notifications': {
      kinds: ['News'],
      most: (of) => of.others * of.entries + of.late + of.refused + of.unnotified,
    },
    acknowledgements: { kinds: ['AppendEntriesResponse'], most: (of) => of.appends + of.parts + of.late },
    'ReadIndex requests': { kinds: ['ReadIndex'], most: ({ reads, late }) => reads + late },
    'ReadIndex responses': { kinds: ['ReadIndexResponse'], most: ({ reads, late }) => reads + late },
    proposals: {
      kinds: ['Propose'],
      most: (of) => {
        const repetitions = of.operations === 0 ? 0 : of.processes * Math.ceil(of.ticks / electionTicks);
        return of.operations + repetitions + refusals(of) + of.late;
      },
    },
    // An author sends one after each result, and again after another's. A leader sends its own to every voter (C41).
    receipts: {
      kinds: ['Receipt'],
      most: (of) => Math.max(1, of.others) * (of.operations + of.receipts) + of.processes * of.receipts + of.late,
    },
    refusals: { kinds: ['ProposeRefused'], most: (of) => refusals(of) + of.late },
    // Each process reports its state to all others once a tick, if it has changed.
    reports: {
      kinds: ['Report'],
      most: ({ processes, peers, ticks, operations }) => (operations === 0 ? 0 : processes * peers * ticks),
    },
    // A member that has not acknowledged the entries of a new snapshot needs that snapshot, if the log no longer has
    // them.
    'snapshot chunks': {
      kinds: ['InstallSnapshot', 'InstallSnapshotResponse'],
      most: (of) => (of.snapshots > 0 ? Number.POSITIVE_INFINITY : unasked(of)),
    },
    // One request and one response per batch of entries, and per election timeout when there are no entries.
    'fetch messages': {
      kinds: ['Fetch', 'FetchRefused', 'CommittedEntries'],
      most: ({ outsiders, fetched, fetchedParts, snapshots, entries, ticks, late }) => {
        const batches = Math.max(0, outsiders) * (entries + 2 * Math.ceil(ticks / electionTicks) + 2);
        // As for a member, only a new snapshot justifies a transfer.
        const acknowledgements = snapshots > 0 ? fetchedParts : 0;
        return 2 * (batches + fetched + late) + acknowledgements;
      },
    },
    votes: {
      kinds: ['RequestVote', 'RequestVoteResponse', 'RequestPreVote', 'RequestPreVoteResponse', 'TimeoutNow'],
      most: unasked,
    },
  };
}
