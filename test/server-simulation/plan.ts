/** The configuration of a run, drawn from its seed. */
import type { TimingOptions } from '../../src/member/timing-option.ts';
import type { Dice } from '../../toolkit/world/dice.ts';

export const hourMs = 3_600_000;
export const dayMs: number = 24 * hourMs;

export interface GroupPlan {
  readonly name: string;
  /** The namespace on the server that hosts it, as in `/g/NAME`. */
  readonly serverName: string;
  /** The first machine version that has `may`; null for a group without access control. */
  readonly accessControlFrom: 1 | 2 | null;
  /** Whether pages open it by its namespace. */
  readonly isRoom: boolean;
  /** Whether pages pass `outbox: true`. Otherwise they pass nothing. */
  readonly hasOutbox: boolean;
  /** Whether version 2 defines `migrateCommand` and `revertCommand`. */
  readonly migratesCommands: boolean;
  /** Entries between two snapshots. */
  readonly snapshotEntries: number;
  /** Whether the backend copies its change feed into a table. */
  readonly hasFeed: boolean;
  /** Whether the backend creates and owns it. Otherwise a page does. */
  readonly isCreatedByBackend: boolean;
  /** Whether the application's users open it with their accounts. Guests still follow invites. */
  readonly hasAccounts?: true;
  readonly minDurableCopies?: number;
  readonly compression?: true;
  readonly newcomersSkipLog?: false;
  /** Whether its machine keeps the state in a database of each browser. */
  readonly isPersistent?: true;
  /** The first machine version that has `due`. */
  readonly dueFrom?: 1 | 2;
}

export interface ServerPlan {
  readonly closeAfterMs: number;
  readonly forgetAfterMs: number | null;
  readonly maxGroupBytes: number;
  readonly backupEveryMs: number;
  readonly backupsKept: number;
  /** Whether the server keeps its vote across SIGTERM. Undefined for the default, which depends on the group. */
  readonly keepsVote: boolean;
  /** The number of processes that share a database. Omitted for one process on a directory. */
  readonly processes?: number;
  readonly timing?: TimingOptions | undefined;
  readonly maxFeedBytes?: number;
  readonly serverTime?: boolean;
  /** The number of other namespaces' pages that are in the queue of each process when it starts. */
  readonly crowd?: number;
  /** Set if its namespaces hibernate, as at the edge. */
  readonly hibernateAfterMs?: number;
  /** Whether they do so as in Node instead, where the process retains their claims and sockets. */
  readonly hibernatesInNode?: true;
  readonly compaction?: { readonly entries: number; readonly trailingEntries: number };
}

export interface Plan {
  readonly groups: readonly GroupPlan[];
  readonly server: ServerPlan;
  /** Whether the server is part of an application, with namespaces and a backend. */
  readonly hasBackend: boolean;
  readonly browsers: number;
  /** The share of browsers that can reach other browsers. */
  readonly webRtcShare: number;
  /** Whether the first browser, which founds the groups, has a wrong clock until the first checkpoint. */
  readonly isFirstClockWrong: boolean;
  /** Each round ends with a checkpoint. */
  readonly rounds: number;
  readonly stepsPerRound: number;
  /** A round with a focus has this many of its sequences, or one more. */
  readonly minSequences: number;
  /** Whether each browser draws its own `timing`. */
  readonly hasMixedTiming?: boolean;
  /** Whether the server's store can be rolled back, and browsers can lose their storage or force a recovery. */
  readonly hasDisasters?: true;
  /** Whether the server has the option `machines`. */
  readonly hasMachines?: boolean;
}

/** Seeds from here on have namespaces and a backend. Those below run `flotilla serve` at its root address. */
export const firstBackendSeed = 4_000_000_000;

/** Seeds from here on also have accounts. */
export const firstAccountSeed = 4_100_000_000;

/** Seeds from here on have several server processes, and a third of them have accounts. */
export const firstClusterSeed = 4_200_000_000;

/** Seeds from here on hibernate. One in four has accounts. */
export const firstHibernationSeed = 4_250_000_000;

/** Seeds from here on hibernate as in Node. The odd ones have several processes. */
export const firstNodeHibernationSeed = 4_270_000_000;

/** Seeds from here on have a random subset of all features and faults. */
export const firstMixedSeed = 4_280_000_000;

/** Seeds from here on have people and only a signaling server. They have no `Plan`: see `people/party.ts`. */
export const firstPeopleSeed = 4_290_000_000;

/** Seeds from here on have members whose rules differ. They have no `Plan`: see `receipts/circle.ts`. */
export const firstReceiptSeed = 4_293_000_000;

/** Seeds from here on add a server to an existing group. They have no `Plan`: see `adoption/household.ts`. */
export const firstAdoptionSeed = 4_294_000_000;

/** Seeds from here on deploy edits, forks and rollbacks. They have no `Plan`: see `releases/team.ts`. */
export const firstReleaseSeed = 4_294_400_000;

/** Seeds from here on have users who return by personal links. They have no `Plan`: see `personal-links/club.ts`. */
export const firstPersonalLinkSeed = 4_294_900_000;

export const noSizeLimit = 256e6;
export const smallGroupBytes = 60_000;

export const drawClockError = (dice: Dice): number => dice.pick([hourMs, 3 * dayMs, 400 * dayMs]) * dice.pick([-1, 1]);

/** Returns whether a group at this machine version follows the server's clock, and is never handed over (C16). */
export function staysWithServer({ keepsVote, serverTime }: ServerPlan, group: GroupPlan, version = 1): boolean {
  const followsClock = serverTime === true || (group.dueFrom ?? Infinity) <= version;
  return keepsVote && group.isCreatedByBackend && followsClock;
}

export function drawPlan(dice: Dice): Plan {
  const names = dice.chance(0.15) ? ['board', 'chat'] : ['board'];
  return {
    groups: names.map((name) => ({
      name,
      serverName: '',
      accessControlFrom: dice.pick([null, null, 1, 1, 1, 2]),
      isRoom: dice.chance(0.4),
      hasOutbox: dice.chance(0.4),
      migratesCommands: dice.chance(0.5),
      snapshotEntries: dice.pick([10_000, 10_000, 40, 12]),
      hasFeed: false,
      isCreatedByBackend: false,
    })),
    server: {
      closeAfterMs: dice.pick([1000, 1000, 3000, 3000, 30_000]),
      forgetAfterMs: dice.chance(0.25) ? 30 * dayMs : null,
      maxGroupBytes: dice.chance(0.15) ? smallGroupBytes : noSizeLimit,
      backupEveryMs: dice.pick([4000, 4000, dayMs]),
      backupsKept: dice.pick([1, 3]),
      keepsVote: dice.chance(0.6),
    },
    hasBackend: false,
    browsers: dice.between(2, 4),
    webRtcShare: 0.7,
    isFirstClockWrong: false,
    rounds: names.length === 1 && dice.chance(0.25) ? 2 : 1,
    stepsPerRound: dice.between(20, 40),
    minSequences: 2,
  };
}

/** Adds the choices of the seeds from `firstBackendSeed` on. Two groups may share a namespace. */
export function withBackend(plan: Plan, dice: Dice): Plan {
  const groups = plan.groups.map((group) => ({
    ...group,
    serverName: dice.pick(['', 'team', 'team', 'Team-2', 'Team-2']),
    hasFeed: dice.chance(0.7),
    isCreatedByBackend: dice.chance(0.6),
  }));
  const server = {
    ...plan.server,
    compaction: { entries: dice.pick([10_000, 15, 6]), trailingEntries: 2 },
    ...(dice.chance(0.15) && { maxFeedBytes: 600 }),
  };
  return { ...plan, groups, server, hasBackend: true };
}

/** Keeps one group, which the backend owns. Its pages cannot register it again, so the server never gives it up. */
export function withAccounts(plan: Plan): Plan {
  const settings = { accessControlFrom: 1, isRoom: false, isCreatedByBackend: true, hasAccounts: true } as const;
  const groups = plan.groups.slice(0, 1).map((group) => ({ ...group, ...settings, serverName: 'team' }));
  return { ...plan, groups, server: { ...plan.server, forgetAfterMs: null, maxGroupBytes: noSizeLimit } };
}

/** Expiry and the size limit do not depend on the store, and their checks assume a single process. */
export function withCluster(plan: Plan, dice: Dice): Plan {
  const limits = { forgetAfterMs: null, maxGroupBytes: noSizeLimit, keepsVote: true };
  const server = { ...plan.server, ...limits, processes: dice.between(2, 3) };
  return { ...(dice.chance(1 / 3) ? withAccounts(plan) : plan), server, rounds: 1 };
}

/** As at the edge, every group has a namespace, and the server keeps its vote. */
export function withHibernation(plan: Plan, dice: Dice): Plan {
  const groups = plan.groups.map((group) => ({ ...group, serverName: group.serverName || 'team' }));
  const server = { ...plan.server, keepsVote: true, hibernateAfterMs: dice.pick([200, 1000, 1000, 3000]) };
  return { ...plan, groups, server };
}

export function withNodeHibernation(plan: Plan, dice: Dice): Plan {
  return { ...plan, server: { ...plan.server, hibernatesInNode: true, hibernateAfterMs: dice.pick([200, 3000]) } };
}

export const drawTiming = (dice: Dice): TimingOptions | undefined =>
  dice.pick([
    undefined,
    { heartbeatIntervalMs: 100, electionTimeoutMs: 500 },
    { heartbeatIntervalMs: 500, electionTimeoutMs: 1500 },
    { heartbeatIntervalMs: 1000, electionTimeoutMs: 3000 },
  ]);

function withSomeHosting(plan: Plan, dice: Dice): Plan {
  if (dice.chance(0.3)) return plan;
  const named = withBackend(plan, dice);
  if (dice.chance(0.25)) return withCluster(named, dice);
  const hosted = dice.chance(0.3) ? withHibernation(named, dice) : named;
  return dice.chance(1 / 3) ? withAccounts(hosted) : hosted;
}

/** Adds the choices of the seeds from `firstMixedSeed` on, each independently of the others. */
export function withMixedFeatures(plan: Plan, dice: Dice): Plan {
  const hosted = withSomeHosting(plan, dice);
  const groups = hosted.groups.map((group): GroupPlan => ({
    ...group,
    ...(dice.chance(0.4) && { minDurableCopies: 2 }),
    ...(dice.chance(0.4) && { compression: true }),
    ...(dice.chance(0.3) && { isPersistent: true }),
  }));
  const hasMixedTiming = dice.chance(0.35);
  const server = { ...hosted.server, ...(hasMixedTiming && { timing: drawTiming(dice) }) };
  // Many short runs try more combinations than a few long ones.
  const length = { rounds: 1, stepsPerRound: dice.between(12, 28), minSequences: 1 };
  return { ...hosted, ...length, groups, server, hasMixedTiming, hasDisasters: true };
}

export const withSomeCrowd = (plan: Plan, dice: Dice): Plan =>
  dice.chance(0.1) ? { ...plan, server: { ...plan.server, crowd: dice.between(20, 200) } } : plan;

export function withSomeTimers(plan: Plan, dice: Dice): Plan {
  if (!dice.chance(0.3)) return plan;
  const groups = plan.groups.map((group): GroupPlan => ({ ...group, dueFrom: dice.chance(0.85) ? 1 : 2 }));
  // A handover would exempt the backend's groups from the checks of the server's clock (C16).
  const keepsVote = plan.server.keepsVote || groups.some(({ isCreatedByBackend }) => isCreatedByBackend);
  return { ...plan, groups, server: { ...plan.server, keepsVote }, hasMachines: plan.hasBackend && dice.chance(0.85) };
}

/** Leaves a group to the pages if the backend cannot create it: a room, or a group that shares its namespace. */
export function withPossibleCreators(plan: Plan): Plan {
  const isAlone = (group: GroupPlan): boolean =>
    plan.groups.every((other) => other === group || other.serverName !== group.serverName);
  const groups = plan.groups.map((group) =>
    !group.isRoom && isAlone(group) ? group : { ...group, isCreatedByBackend: false },
  );
  return { ...plan, groups };
}
