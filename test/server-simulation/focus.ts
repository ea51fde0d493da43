/**
 * Most faults need several particular steps in a row, which a uniform choice rarely makes. So most seeds have a focus:
 * settings under which a part of the system matters, and sequences of steps that put stress on it.
 */
import type { GroupPlan, Plan, ServerPlan } from './plan.ts';
import {
  dayMs,
  firstAccountSeed,
  firstBackendSeed,
  firstClusterSeed,
  firstHibernationSeed,
  firstMixedSeed,
  smallGroupBytes,
} from './plan.ts';

export interface Focus {
  readonly server?: Partial<ServerPlan>;
  readonly group?: Partial<GroupPlan>;
  readonly browsers?: Partial<Pick<Plan, 'webRtcShare' | 'isFirstClockWrong'>>;
  /** Names of steps. A run skips some, and inserts random steps between them. */
  readonly sequences: readonly (readonly string[])[];
}

export type FocusName =
  | 'loading'
  | 'size'
  | 'expiry'
  | 'shutdown'
  | 'votes'
  | 'rollback'
  | 'lost disk'
  | 'clocks'
  | 'builds'
  | 'outbox'
  | 'hibernation'
  | 'second copy'
  | 'lost browser'
  | BackendFocusName
  | AccountFocusName
  | ClusterFocusName;

const backendFocusNames = ['idle names', 'deletion', 'feed', 'backend'] as const;
type BackendFocusName = (typeof backendFocusNames)[number];

const accountFocusNames = ['shared browser', 'stale authorize', 'restored accounts'] as const;
type AccountFocusName = (typeof accountFocusNames)[number];

const clusterFocusNames = ['split brain', 'failover', 'database'] as const;
type ClusterFocusName = (typeof clusterFocusNames)[number];

export const focuses: Readonly<Record<FocusName, Focus>> = {
  loading: {
    server: { closeAfterMs: 1000 },
    group: { isRoom: true },
    sequences: [
      ['unload', 'slow disk', 'newcomer', 'stall', 'wait'],
      ['unload', 'read errors', 'newcomer', 'wait'],
    ],
  },
  size: {
    server: { closeAfterMs: 1000, maxGroupBytes: smallGroupBytes },
    browsers: { webRtcShare: 1 },
    sequences: [['founder returns', 'settle', 'upload', 'upload', 'upload', 'unload']],
  },
  expiry: {
    server: { closeAfterMs: 1000, forgetAfterMs: 30 * dayMs },
    sequences: [['founder returns', 'settle', 'write and close', 'days pass']],
  },
  shutdown: {
    server: { keepsVote: true },
    sequences: [
      ['founder returns', 'settle', 'write and close', 'power loss', 'newcomer', 'settle', 'read everywhere'],
      ['founder returns', 'settle', 'SIGTERM', 'close all tabs'],
      ['founder returns', 'settle', 'SIGTERM', 'write', 'close all tabs'],
    ],
  },
  votes: {
    server: { keepsVote: false },
    browsers: { webRtcShare: 1 },
    group: { accessControlFrom: 1 },
    sequences: [
      ['founder returns', 'newcomer', 'settle', 'reload a voter', 'settle', 'restrict a voter', 'keep writing'],
      [
        'founder returns',
        'newcomer',
        'settle',
        'reload a voter',
        'settle',
        'SIGTERM',
        'restrict a voter',
        'keep writing',
      ],
      [
        'founder returns',
        'newcomer',
        'settle',
        'reload a voter',
        'settle',
        'SIGTERM',
        'restrict a voter',
        'close all tabs',
      ],
      ['founder returns', 'settle', 'SIGTERM', 'wait', 'close all tabs', 'wait', 'recover a group', 'wait'],
    ],
  },
  rollback: {
    server: { backupEveryMs: dayMs },
    group: { accessControlFrom: 1 },
    sequences: [
      ['founder returns', 'newcomer', 'settle', 'remove a person', 'settle', 'restore a group'],
      [
        'founder returns',
        'newcomer',
        'settle',
        'set a role',
        'share a link',
        'revoke an invite',
        'settle',
        'restore a group',
        'newcomer',
      ],
    ],
  },
  'lost disk': {
    group: { isRoom: true },
    sequences: [
      ['founder returns', 'settle', 'write', 'write', 'lose the disk', 'settle', 'read everywhere'],
      ['founder returns', 'settle', 'wait', 'close all tabs', 'lose the disk', 'newcomer', 'settle'],
    ],
  },
  clocks: {
    group: { accessControlFrom: 1, isRoom: false },
    browsers: { isFirstClockWrong: true },
    sequences: [
      [
        'founder returns',
        'newcomer',
        'settle',
        'share a link',
        'wrong clock',
        'invite',
        'follow a link',
        'share a link',
      ],
    ],
  },
  builds: {
    // A newcomer that replays the log with a changed reducer needs the group's state from the server.
    group: { newcomersSkipLog: false },
    sequences: [
      ['founder returns', 'settle', 'load a failing migration', 'keep writing', 'read everywhere'],
      ['founder returns', 'settle', 'load a changed reducer', 'write'],
      ['go offline', 'keep writing', 'deploy version 2', 'newcomer', 'write and close', 'come back', 'write'],
    ],
  },
  outbox: {
    group: { hasOutbox: true },
    sequences: [
      [
        'founder returns',
        'settle',
        'go offline',
        'keep writing',
        'close all tabs',
        'founder returns',
        'settle',
        'read everywhere',
      ],
    ],
  },
  hibernation: {
    // Frequent backups would open the namespaces, and hide a page that fails to wake its server.
    server: { backupEveryMs: dayMs },
    sequences: [
      ['founder returns', 'newcomer', 'settle', 'wake by a write', 'wake by a read', 'wake by the backend'],
      ['founder returns', 'newcomer', 'settle', 'wake by a read', 'wake by a write', 'hibernate', 'close all tabs'],
      ['founder returns', 'newcomer', 'settle', 'wake by a write', 'hibernate', 'power loss', 'write', 'wait'],
      ['founder returns', 'settle', 'hibernate', 'go offline', 'write', 'hibernate', 'newcomer', 'keep writing'],
    ],
  },
  'second copy': {
    sequences: [
      ['founder returns', 'settle', 'copy the store', 'write', 'write', 'roll the store back', 'settle'],
      ['settle', 'copy the store', 'newcomer', 'settle', 'write and close', 'roll the store back', 'come back', 'wait'],
      ['founder returns', 'settle', 'remove a person', 'remove an account', 'wait', 'roll the store back', 'come back'],
      ['founder returns', 'settle', 'lose a fresh write', 'read in the backend', 'settle'],
      ['close all tabs', 'newcomer', 'settle', 'lose a fresh write', 'write in the backend', 'settle'],
    ],
  },
  'lost browser': {
    sequences: [
      ['newcomer', 'settle', 'write', 'clear a browser', 'write', 'settle'],
      ['newcomer', 'settle', 'SIGTERM', 'write', 'clear a browser', 'come back', 'wait'],
      ['founder returns', 'newcomer', 'settle', 'keep writing', 'recover in a browser', 'wait', 'write', 'settle'],
    ],
  },
  'idle names': {
    server: { closeAfterMs: 1000, backupEveryMs: 4000, forgetAfterMs: 30 * dayMs },
    group: { serverName: 'team' },
    sequences: [
      ['founder returns', 'settle', 'write and close', 'release the names', 'wait', 'lose the disk', 'newcomer'],
      ['founder returns', 'settle', 'write and close', 'release the names', 'power loss', 'newcomer', 'settle'],
      ['founder returns', 'settle', 'write and close', 'days pass'],
    ],
  },
  deletion: {
    sequences: [
      ['founder returns', 'settle', 'write', 'delete a group', 'reload', 'write', 'wait'],
      ['founder returns', 'settle', 'keep writing', 'delete a group', 'power loss', 'come back', 'wait'],
    ],
  },
  backend: {
    group: { isRoom: false },
    sequences: [
      ['write in the backend', 'power loss', 'wait', 'read in the backend', 'come back', 'write'],
      ['founder returns', 'settle', 'read in the backend', 'write', 'write', 'read in the backend'],
      ['release the names', 'write in the backend', 'write in the backend', 'SIGTERM', 'wait', 'read in the backend'],
      ['write in the backend', 'restore a group', 'write in the backend', 'founder returns', 'read in the backend'],
    ],
  },
  feed: {
    server: { compaction: { entries: 6, trailingEntries: 2 }, keepsVote: true },
    group: { hasFeed: true },
    sequences: [
      ['founder returns', 'settle', 'stall the table', 'keep writing', 'keep writing', 'wait', 'crash', 'settle'],
      ['founder returns', 'settle', 'stall the table', 'write', 'write', 'wait', 'close all tabs', 'crash'],
      ['founder returns', 'settle', 'stall the table', 'keep writing', 'keep writing', 'wait', 'release the names'],
      ['founder returns', 'settle', 'keep writing', 'wait', 'restore a group', 'settle', 'write'],
    ],
  },
  'shared browser': {
    group: { hasOutbox: true },
    sequences: [
      ['settle', 'switch the user', 'write', 'settle', 'switch the user', 'keep writing'],
      ['settle', 'come back', 'freeze a tab', 'switch the user', 'write', 'write', 'read everywhere'],
      ['settle', 'SIGTERM', 'switch the user', 'sign in on a new browser', 'write', 'wait'],
      ['settle', 'keep writing', 'switch the user', 'restore a group', 'write', 'settle'],
    ],
  },
  'stale authorize': {
    sequences: [
      ['settle', 'remove an account', 'settle', 'reload the accounts', 'settle', 'read everywhere'],
      ['settle', 'demote an account', 'settle', 'reload the accounts', 'settle', 'read everywhere'],
      [
        'settle',
        'end the connections of a user',
        'authorize another role',
        'reload the accounts',
        'settle',
        'read everywhere',
      ],
      ['go offline', 'write', 'remove an account', 'crash', 'wait', 'readmit an account', 'reload the accounts'],
    ],
  },
  'restored accounts': {
    sequences: [
      [
        'settle',
        'remove an account',
        'demote an account',
        'settle',
        'restore a group',
        'wait',
        'reload the accounts',
        'settle',
        'read everywhere',
      ],
      [
        'settle',
        'remove an account',
        'demote an account',
        'wait',
        'lose the disk',
        'wait',
        'reload the accounts',
        'settle',
        'read everywhere',
      ],
      ['settle', 'demote an account', 'SIGTERM', 'wait', 'close all tabs', 'wait', 'recover a group', 'come back'],
    ],
  },
  'split brain': {
    server: { backupEveryMs: dayMs },
    group: { isRoom: false, isCreatedByBackend: true },
    sequences: [
      ['close all tabs', 'wait', 'read in the backend', 'split the brain', 'founder returns'],
      ['founder returns', 'newcomer', 'settle', 'split the brain', 'write', 'read everywhere'],
      ['founder returns', 'keep writing', 'freeze a process', 'write in the backend', 'wait', 'read everywhere'],
    ],
  },
  failover: {
    group: { hasFeed: true },
    sequences: [
      ['founder returns', 'settle', 'write', 'settle', 'fail over'],
      ['newcomer', 'settle', 'keep writing', 'fail over'],
      ['founder returns', 'keep writing', 'rolling deploy', 'write in the backend', 'read everywhere'],
      ['founder returns', 'settle', 'stall the table', 'keep writing', 'wait', 'close all tabs', 'kill a process'],
    ],
  },
  database: {
    server: { closeAfterMs: 1000 },
    sequences: [
      ['flaky database', 'founder returns', 'keep writing', 'stop a process', 'write in the backend', 'newcomer'],
      ['founder returns', 'keep writing', 'restart the database', 'kill a process', 'write in the backend', 'wait'],
      ['unload', 'flaky database', 'write in the backend', 'newcomer', 'restore a group', 'freeze a process', 'write'],
    ],
  },
};

/** Seeds take these in turn, so every batch of this size has each focus. Null: all steps are random. */
export const focusCycle: readonly (FocusName | null)[] = [
  ...([
    'loading',
    'size',
    'expiry',
    'shutdown',
    'votes',
    'rollback',
    'lost disk',
    'clocks',
    'builds',
    'outbox',
  ] as const),
  ...Array.from({ length: 5 }, () => null),
];

/** The same for the seeds from `firstBackendSeed` on. */
const backendFocusCycle: readonly (FocusName | null)[] = [...focusCycle, ...backendFocusNames, ...backendFocusNames];

const disasterFocusCycle: readonly (FocusName | null)[] = ['second copy', 'lost browser', 'second copy', null];

/** The ranges of seeds, in ascending order, each with its cycle. */
export const seedRanges: readonly { readonly first: number; readonly cycle: readonly (FocusName | null)[] }[] = [
  { first: 1, cycle: focusCycle },
  { first: firstBackendSeed, cycle: backendFocusCycle },
  {
    first: firstAccountSeed,
    cycle: [...accountFocusNames, null, 'outbox', ...accountFocusNames, null, 'lost disk', null],
  },
  { first: firstClusterSeed, cycle: [...clusterFocusNames, null, null] },
  { first: firstHibernationSeed, cycle: ['hibernation', null, 'hibernation', 'feed', 'hibernation', 'outbox', null] },
  { first: firstMixedSeed, cycle: [...focusCycle, ...disasterFocusCycle, ...disasterFocusCycle] },
];

export function focusOf(seed: number): FocusName | null {
  const cycle = seedRanges.findLast(({ first }) => first <= seed)?.cycle ?? focusCycle;
  return cycle[seed % cycle.length] ?? null;
}

/** The first seeds that have a focus, in the lowest range that has it. */
export function seedsWith(focus: FocusName | null, count: number): number[] {
  const seeds: number[] = [];
  const first = seedRanges.find(({ cycle }) => cycle.includes(focus))?.first ?? 1;
  for (let seed = first; seeds.length < count; seed++) if (focusOf(seed) === focus) seeds.push(seed);
  return seeds;
}

export function withFocus(plan: Plan, { server, group, browsers }: Focus): Plan {
  const groups = plan.groups.map((each) => ({ ...each, ...group }));
  return { ...plan, ...browsers, groups, server: { ...plan.server, ...server } };
}
