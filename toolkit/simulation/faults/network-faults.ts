/** Network faults: loss, delay, reordering, duplication and partitions. */
import type { SimPath } from '../cluster/delivery.ts';
import { type AnyProcess, type FaultActions, type FaultContext, shuffled, when } from './fault-context.ts';

/** Picks two different processes at random; null if there are fewer than two. */
function pickPair({ group, choose }: FaultContext): readonly [AnyProcess, AnyProcess] | null {
  const all = group.processes.filter(({ isGone }) => !isGone);
  const one = all[choose(Math.max(1, all.length))];
  const other = all.filter((process) => process !== one)[choose(Math.max(1, all.length - 1))];
  return one !== undefined && other !== undefined ? [one, other] : null;
}

/** Overrides properties of `paths` for the duration of the fault. */
export function change(context: FaultContext, paths: readonly SimPath[], changes: Partial<SimPath>): void {
  const before = paths.map((path) => ({ ...path }));
  for (const path of paths) Object.assign(path, changes);
  context.later(() => {
    paths.forEach((path, i) => {
      for (const key of Object.keys(changes)) Object.assign(path, { [key]: before[i]?.[key as keyof SimPath] });
    });
  });
}

/** Cuts every path for which `isCut` holds, for the duration of the fault. */
export function cut(context: FaultContext, isCut: (from: AnyProcess, to: AnyProcess) => boolean): void {
  const { group, later } = context;
  const paths: SimPath[] = [];
  for (const from of group.processes) {
    for (const to of group.processes) {
      if (from === to || !isCut(from, to)) continue;
      group.network.cut(from.name, to.name);
      paths.push(group.network.path(from.name, to.name));
    }
  }
  later(() => {
    for (const path of paths) path.isCut = false;
    group.network.healed();
  });
}

/** The maximum duration of the `deaf-proposer` fault in milliseconds, even if the member's session has not expired. */
const maxDeafMs = 20_000;

/**
 * Drops all messages to a follower from the moment its command takes effect, until its session has expired and it needs
 * a snapshot to catch up. Affects one member at a time: two of three would stall the group, and no session would
 * expire.
 */
function deafen(context: FaultContext): AnyProcess | null {
  const { group, after } = context;
  const isKnown = ({ session }: AnyProcess): boolean =>
    session !== null && (group.leader?.sessions.last(session) ?? 0) > 0;
  return when(
    context,
    context.pick('follower'),
    (process) => process.isAwaitingOutcome && isKnown(process) && !group.network.paths.some(({ isCut }) => isCut),
    (deaf) => {
      const undo: (() => void)[] = [];
      cut({ ...context, later: (end) => undo.push(end) }, (_, to) => to === deaf);
      const end = group.queue.now + maxDeafMs;
      const look = (): void => {
        const isBehind = (group.leader?.raft?.startIndex ?? 0) > (deaf.raft?.lastIndex ?? 0);
        if ((isBehind && !isKnown(deaf)) || group.queue.now >= end) for (const each of undo) each();
        else after(50, look);
      };
      look();
    },
  );
}

function isolate(context: FaultContext, alone: AnyProcess | null): AnyProcess | null {
  if (alone === null) return null;
  cut(context, (from, to) => from === alone || to === alone);
  return alone;
}

function partition(context: FaultContext): 'group' {
  const { processes, leader } = context.group;
  const size = 1 + context.choose(Math.max(1, Math.floor((processes.length - 1) / 2)));
  const minority = new Set(context.choose(3) === 0 ? leaderAndLearners(context) : shuffled(context).slice(0, size));
  cut(context, (from, to) => minority.has(from) !== minority.has(to));
  if (leader !== null && minority.has(leader)) overtake(context, leader, minority);
  return 'group';
}

/** Isolates the leader. In two of three cases its learners stay on its side of the partition. */
function isolateLeader(context: FaultContext): AnyProcess | null {
  const leader = context.pick('leader');
  if (leader === null) return null;
  const side = new Set(context.choose(3) > 0 ? leaderAndLearners(context) : [leader]);
  cut(context, (from, to) => side.has(from) !== side.has(to));
  overtake(context, leader, side);
  return leader;
}

/**
 * Makes the other side of a partition elect a new leader as early as possible, and then reads from the old leader,
 * which does not know yet that it was replaced. This is the worst case for linearizable reads.
 * @param then called after that read has started
 */
export function overtake(
  context: FaultContext,
  old: AnyProcess,
  side: ReadonlySet<AnyProcess>,
  then: () => void = () => undefined,
): void {
  const { group, after } = context;
  const candidate = shuffled(context).find((process) => !side.has(process) && isVoterOf(old, process));
  after(1.1 * group.electionMs, () => candidate?.run(() => candidate.member?.campaign()));
  const hasSuccessor = (): boolean => {
    const { leader } = group;
    const { raft } = leader ?? {};
    return leader !== old && raft?.entryAt(raft.commit)?.term === raft?.term;
  };
  when(context, old, hasSuccessor, () => {
    old.run(() => old.member?.stopped === null && old.member.read(() => undefined));
    then();
  });
}

function isVoterOf({ raft }: AnyProcess, { id }: AnyProcess): boolean {
  return raft?.configuration.voters.includes(id) === true;
}

/** Returns the leader and all non-voters. A buggy leader might mistake them for a quorum. */
function leaderAndLearners({ group }: FaultContext): readonly AnyProcess[] {
  const { leader, processes } = group;
  const { voters, outgoing } = leader?.raft?.configuration ?? { voters: [], outgoing: [] };
  return processes.filter((process) => process === leader || ![...voters, ...outgoing].includes(process.id));
}

/**
 * Injects a partial partition: either a bridge (one member reaches two halves that cannot reach each other), or a ring
 * (each member reaches only its neighbours).
 */
function partialPartition(context: FaultContext): 'group' | null {
  const order = shuffled(context);
  if (order.length < 3) return null;
  const place = new Map(order.map((process, i) => [process, i]));
  const placeOf = (process: AnyProcess): number => place.get(process) ?? 0;
  const isRing = context.choose(2) === 0;
  const count = order.length;
  cut(context, (from, to) => {
    const a = placeOf(from);
    const b = placeOf(to);
    if (isRing) return ![1, count - 1].includes(Math.abs(a - b));
    return a !== 0 && b !== 0 && a % 2 !== b % 2;
  });
  return 'group';
}

/** Cuts and restores a link every half second or so, for the duration of the fault. */
function flap(context: FaultContext): AnyProcess | null {
  const pair = pickPair(context);
  if (pair === null) return null;
  const [one, other] = pair;
  const { group, fault, after } = context;
  for (let at = 0; at < fault.duration; at += 500) {
    after(at, () => group.network.cut(one.name, other.name));
    after(at + 250, () => {
      group.network.path(one.name, other.name).isCut = false;
      group.network.healed();
    });
  }
  return one;
}

function swizzle(context: FaultContext): 'group' {
  const { group, fault, after } = context;
  const clogged = shuffled(context).slice(0, Math.max(1, Math.floor(group.processes.length / 2)));
  const back = shuffled(context).filter((process) => clogged.includes(process));
  const step = fault.duration / (2 * clogged.length);
  clogged.forEach((process, i) => {
    after(i * step, () => group.network.isolate(process.name));
  });
  back.forEach((process, i) => {
    after(fault.duration / 2 + i * step, () => {
      for (const path of group.network.around(process.name)) path.isCut = false;
      group.network.healed();
    });
  });
  return 'group';
}

export const networkFaults: FaultActions = {
  loss: (context) => {
    change(context, context.group.network.paths, { loss: 50 + context.choose(400) });
    return 'group';
  },
  delay: (context) => {
    const maxDelay = 50 + context.choose(1_500);
    change(context, context.group.network.paths, { maxDelay, heavyTail: context.choose(300) });
    return 'group';
  },
  reorder: (context) => {
    change(context, context.group.network.paths, { reorders: true, maxDelay: 50 + context.choose(300) });
    return 'group';
  },
  duplicate: (context) => {
    change(context, context.group.network.paths, { duplication: 50 + context.choose(300), replay: context.choose(30) });
    return 'group';
  },
  'one-way': (context) => {
    const pair = pickPair(context);
    if (pair === null) return null;
    cut(context, (from, to) => from === pair[0] && to === pair[1]);
    return pair[0];
  },
  partition,
  'partial-partition': partialPartition,
  'isolate-leader': isolateLeader,
  campaign: (context) => {
    const process = context.pick('follower');
    if (process === null) return null;
    if (context.choose(3) > 0) isolate(context, context.pick('leader'));
    process.run(() => process.member?.campaign());
    return process;
  },
  'isolate-follower': (context) => isolate(context, context.pick('follower')),
  'deaf-proposer': deafen,
  flapping: flap,
  swizzle,
  'full-queue': (context) => {
    const pair = pickPair(context);
    if (pair === null) return null;
    change(context, [context.group.network.path(pair[0].name, pair[1].name)], { isFull: true });
    return pair[0];
  },
  'reopened-channel': (context) => {
    const pair = pickPair(context);
    if (pair === null) return null;
    context.group.network.reopen(pair[0].name, pair[1].name);
    return pair[0];
  },
};
