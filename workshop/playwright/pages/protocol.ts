/** What the kit and the pages under test say to each other. */
import type { NodeId } from '../../../src/core/types.ts';
import type { Outcome, RaftErrorCode } from '../../../src/errors.ts';
import type { Group } from '../../../src/group/group.ts';
import type { GroupMetrics } from '../../../src/group/metrics.ts';
import type { CommandOptions } from '../../../src/group/proposing.ts';
import type { GroupStatus } from '../../../src/group/status.ts';
import type { HostId } from '../../../src/ids.ts';
import type { AppliedState } from '../../testing/cluster.ts';
import type { LinkFaults } from '../../testing/faulty-link.ts';

/** The name of the function that a page calls when its host opens. The kit answers with the faults in force. */
export const announceName = 'flotillaTestingAnnounce';

/** The faults that apply to one page. */
export interface PageFaults {
  /** The network faults, keyed by the id of the remote host. */
  readonly links: Readonly<Record<HostId, LinkFaults>>;
  /** Whether the page is disconnected from all other hosts, including servers. */
  readonly isIsolated?: boolean;
  /** The offset added to the page's wall clock, in milliseconds. */
  readonly clockMs: number;
  /** The random seed for simulated packet loss. */
  readonly seed: number;
}

export type MembersCall = 'promote' | 'demote' | 'remove' | 'transferLeadership';

/** Calls of the group that a page has opened last. */
export interface GroupCalls {
  propose(command: unknown, options: Omit<CommandOptions, 'signal'>): unknown;
  read(options: { readonly timeoutMs?: number }): unknown;
  view(): AppliedState<unknown>;
  status(): GroupStatus;
  metrics(): GroupMetrics;
  change(call: MembersCall, id: NodeId, options: { readonly timeoutMs: number }): void;
  /** Runs a function that the test has written. */
  run(act: (group: Group<unknown, unknown, unknown>, given: unknown) => unknown, given: unknown): unknown;
}

/** An error of the library does not survive the way out of the page, but its fields do. */
export type Answer<Value> =
  | { readonly value: Value }
  | { readonly error: { readonly code: RaftErrorCode; readonly message: string; readonly outcome: Outcome } };

/** Identifies the group that a page has opened. */
export interface OpenedGroup {
  /** The page's `group.invite`. */
  readonly invite: string;
  /** The page's `group.memberId`. */
  readonly memberId: NodeId;
}

/** What the hook in a page offers to the kit. */
export interface PageAgent {
  setFaults(faults: PageFaults): void;
  /** Resolves when the page has opened a group. */
  opened(): Promise<OpenedGroup>;
  call<Name extends keyof GroupCalls>(
    name: Name,
    ...given: Parameters<GroupCalls[Name]>
  ): Promise<Answer<ReturnType<GroupCalls[Name]>>>;
  /** The steps of the member that it still has, from number `from` on, but not more than a few hundred at a time. */
  traceFrom(from: number): TracePart;
}

export interface TracePart {
  /** In the format of `npm run simulate -- --trace`. `at` is in milliseconds since 1970. */
  readonly lines: readonly string[];
  /** The number of the step after these. */
  readonly next: number;
  /** How many steps the member has made so far. */
  readonly total: number;
}
