/** The types exchanged between the Playwright fixture and the test hook in each page. */
import type { Index, NodeId } from '../../../src/core/types.ts';
import type { Outcome, RaftErrorCode } from '../../../src/errors.ts';
import type { Group } from '../../../src/group/group.ts';
import type { GroupMetrics } from '../../../src/group/metrics.ts';
import type { CommandOptions } from '../../../src/group/proposing.ts';
import type { GroupStatus } from '../../../src/group/status.ts';
import type { GroupId, HostId } from '../../../src/ids.ts';
import type { AppliedState } from '../../testing/cluster.ts';
import type { LinkFaults } from '../../testing/faulty-link.ts';

/** The name of the binding that a page calls when its host opens. The fixture responds with the active faults. */
export const announceName = 'flotillaTestingAnnounce';

/** The name of the binding through which each document reports its groups, whenever they change. */
export const reportName = 'flotillaTestingReport';

/** The name of the binding through which each document sends the next part of its trace. */
export const traceName = 'flotillaTestingTrace';

/** The faults that apply to one page. */
export interface PageFaults {
  /** The network faults, keyed by the id of the remote host. */
  readonly links: Readonly<Record<HostId, LinkFaults>>;
  /** The network faults on the page's links to servers. */
  readonly server?: LinkFaults;
  /** Whether the page is disconnected from all other hosts, including servers. */
  readonly isIsolated?: boolean;
  /** The offset added to the page's wall clock, in milliseconds. */
  readonly clockMs: number;
  /** The random seed for simulated packet loss. */
  readonly seed: number;
}

export type MembersCall = 'promote' | 'demote' | 'remove' | 'transferLeadership';

/** The calls that the fixture can make on a group of a page. */
export interface GroupCalls {
  propose(command: unknown, options: Omit<CommandOptions, 'signal'>): unknown;
  read(options: { readonly timeoutMs?: number }): unknown;
  view(): AppliedState<unknown>;
  status(): GroupStatus;
  metrics(): GroupMetrics;
  logExcerpt(from: number | null): unknown;
  change(call: MembersCall, id: NodeId, options: { readonly timeoutMs: number }): void;
  /** Runs a function supplied by the test, passing it the group and `given`. */
  run(act: (group: Group<unknown, unknown, unknown>, given: unknown) => unknown, given: unknown): unknown;
}

/**
 * The result of a call in a page. A `RaftError` is returned as plain fields, because Playwright cannot serialize it.
 */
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

/** What a document reports about each group that it has opened. */
export interface ReportedGroup extends OpenedGroup {
  readonly id: GroupId;
  /** The name of its machine. */
  readonly machine: string;
  /** In milliseconds since the Unix epoch. */
  readonly openedAt: number;
  readonly isClosed: boolean;
}

/** The interface that the test hook in a page exposes to the fixture. */
export interface PageAgent {
  /** Returns whether the browser has frozen this document. */
  isFrozen(): boolean;
  setFaults(faults: PageFaults): void;
  call<Name extends keyof GroupCalls>(
    group: GroupId,
    name: Name,
    ...given: Parameters<GroupCalls[Name]>
  ): Promise<Answer<ReturnType<GroupCalls[Name]>>>;
  /**
   * Returns the next part of the trace.
   * @param received the number of events that the fixture has of each document
   */
  traceFrom(received: Readonly<Record<string, number>>): TracePart;
}

/** Consecutive events of one document. Its lists are strings, which Playwright transfers much faster than arrays. */
export interface TracePart {
  /** Identifies the document, whose events are numbered from 0. */
  readonly document: string;
  readonly first: number;
  /** The number of the first event after `lines`. */
  readonly next: number;
  /** The total number of events that the document has emitted, including evicted ones. */
  readonly total: number;
  /** JSON lines in the format of `npm run simulate -- --trace`. `at` is in milliseconds since the Unix epoch. */
  readonly lines: string;
  /** A `CommandRange[]` as JSON, with the commands that were applied since the previous part. */
  readonly commands: string;
}

/** All commands in a part of a group's log. */
export interface CommandRange {
  readonly group: GroupId;
  readonly from: Index;
  readonly through: Index;
  readonly commands: readonly TracedCommand[];
}

/** A committed command and its outcome, as short texts. */
export interface TracedCommand {
  /** When the page recorded it, in milliseconds since the Unix epoch. */
  readonly at: number;
  readonly index: Index;
  readonly proposer: NodeId;
  readonly command: string;
  readonly outcome: string;
}
