/**
 * Most faults need several particular steps in a row, which a uniform choice rarely makes. So most seeds have a focus:
 * settings under which a part of the system matters, and sequences of steps that put stress on it.
 */
import type { GroupPlan, Plan, ServerPlan } from './plan.ts';
import { dayMs, smallGroupBytes } from './plan.ts';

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
  | 'outbox';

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
};

/** Seeds take these in turn, so every batch of this size has each focus. Null: all steps are random. */
export const focusCycle: readonly (FocusName | null)[] = [
  ...(Object.keys(focuses) as FocusName[]),
  ...Array.from({ length: 5 }, () => null),
];

export const focusOf = (seed: number): FocusName | null => focusCycle[seed % focusCycle.length] ?? null;

/** The first seeds from 1 on that have a focus. */
export function seedsWith(focus: FocusName | null, count: number): number[] {
  const seeds: number[] = [];
  for (let seed = 1; seeds.length < count; seed++) if (focusOf(seed) === focus) seeds.push(seed);
  return seeds;
}

export function withFocus(plan: Plan, { server, group, browsers }: Focus): Plan {
  const groups = plan.groups.map((each) => ({ ...each, ...group }));
  return { ...plan, ...browsers, groups, server: { ...plan.server, ...server } };
}
