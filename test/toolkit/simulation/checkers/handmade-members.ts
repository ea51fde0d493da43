/** Hand-made members and disks for the checker tests, in states that a correct member never reaches. */
import { bootstrapConfiguration } from '../../../../src/core/configuration.ts';
import type { Raft } from '../../../../src/core/raft.ts';
import type { TraceEvent } from '../../../../src/core/trace.ts';
import type { Configuration, Entry, HardState, Index, Term } from '../../../../src/core/types.ts';
import { type MemberProcessView, MemberRun } from '../../../../toolkit/simulation/cluster/member-run.ts';
import { nodeId } from '../../../../toolkit/simulation/cluster/network.ts';
import type { DiskView } from '../../../../toolkit/world/sim-disk.ts';

export const noMembers: Configuration = bootstrapConfiguration([]);

export const threeVoters: Configuration = { ...noMembers, voters: ['n1', 'n2', 'n3'].map(nodeId) };

export function entryOf(index: Index, term: Term, text = ''): Entry {
  return { index, term, kind: 'command', data: new TextEncoder().encode(text) };
}

const nothingAtHome: MemberProcessView = {
  pendingCommands: 0,
  pendingCommandBytes: 0,
  sessions: { size: 0, outcomeBytes: 0 },
  table: null,
  clock: { now: () => 0 },
  isKeepingSnapshot: false,
  isAwaitingReceipt: false,
  bytesBeingRead: 0,
  linked: new Set(),
  isServer: false,
};

export interface Picture {
  readonly terms?: readonly Term[];
  readonly commit?: Index;
  readonly applied?: Index;
  readonly configuration?: Configuration;
  readonly kinds?: readonly Entry['kind'][];
  /** Any other properties that the checker reads. */
  readonly raft?: Readonly<Record<string, unknown>>;
  readonly home?: Partial<MemberProcessView>;
}

/** A member whose log has entries of these terms, from index 1. */
export function runOf(
  name: string,
  { terms = [], commit = 0, applied = 0, configuration, kinds, raft: shown, home }: Picture,
): MemberRun {
  const raft = {
    commit,
    appliedIndex: applied,
    lastIndex: terms.length,
    configuration: configuration ?? threeVoters,
    entryAt: (index: Index) => {
      const term = terms[index - 1];
      return term === undefined ? undefined : { ...entryOf(index, term), kind: kinds?.[index - 1] ?? 'command' };
    },
    startIndex: 0,
    status: () => ({ startIndex: 0, progress: new Map(), subscribers: new Map() }),
    snapshot: null,
    ...shown,
  };
  return new MemberRun(nodeId(name), raft as unknown as Raft, { ...nothingAtHome, ...home });
}

export function diskOf(terms: readonly Term[], hardState: Partial<HardState> = {}): DiskView {
  return {
    hardState: { term: 0, vote: null, commit: 0, ...hardState },
    start: { index: 0, term: 0, configuration: threeVoters },
    lastIndex: terms.length,
    termAt: (index) => (index === 0 ? 0 : terms[index - 1]),
  };
}

export function eventOf(
  run: MemberRun,
  detail: { readonly name: TraceEvent['name'] } & Readonly<Record<string, unknown>>,
  term: Term,
  role: 'leader' | 'follower' = 'leader',
): TraceEvent {
  const { commit, lastIndex: last } = run.raft;
  const state: HardState = { term, vote: null, commit };
  return { node: run.id, role, state, last, conf: [[], []], learners: [], ...detail } as unknown as TraceEvent;
}
