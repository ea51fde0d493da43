/**
 * Pulls the newest committed state from the connected browsers with write access before the server recovers a group, so
 * that the recovery includes their entries. Committed entries can be pulled without a leader (F5). The catch-up ends
 * when each of these browsers has responded that it has no further entries, and the fetched entries are on disk.
 * Timeouts only limit the wait for a page that does not connect or respond.
 */
import type { NodeId } from '../../../core/types.ts';
import type { AdmittedLink } from '../../../host/group-links.ts';
import type { GroupReplica } from '../../../host/group-replica.ts';
import type { MemberMessage } from '../../../transport/messages.ts';

export type AnyReplica = GroupReplica;

/** How long after the last progress the catch-up waits for further pages, if all pages in the topic are connected. */
const quietMs = 2000;
/**
 * How long without progress ends the catch-up, if a page in the topic is not connected. The wait is bounded because
 * that page may be a new device, which only a leader can admit.
 */
const connectingMs = 6000;
/**
 * How long without progress ends the catch-up, if a peer has announced more than we have received. That peer may be a
 * reader, whose entries are not accepted (F4).
 */
const stalledMs = 20_000;
/** How long without progress a browser with write access gets to respond, so that it cannot block a recovery. */
const responseMs = 60_000;
/** How long without progress a request may remain unanswered before the next browser is asked. */
const retryMs = 2000;
/** The most time that one poll counts. A longer gap means that the server was stalled, and could receive nothing. */
const maxStepMs = 1500;

const announcedBy = ({ admission }: AdmittedLink): number => admission.point?.commit ?? 0;

/** Returns the connected replicas with write access, starting with the one that has announced the most entries. */
export function writersOf({ connections: { links, access } }: AnyReplica): readonly NodeId[] {
  return [...links]
    .filter(({ admission }) => access.kindOf(admission) === 'full')
    .sort((one, other) => announcedBy(other) - announcedBy(one))
    .map(({ admission }) => admission.member);
}

export class RecoveryCatchUp {
  /** The replicas that have yet to respond, in the order of the next requests, and how long each has been awaited. */
  readonly #awaited = new Map<NodeId, number>();
  /** The replicas that have no further entries. */
  readonly #exhausted = new Set<NodeId>();
  #request: { readonly to: NodeId; readonly idleMs: number } | null = null;
  #progress = '';
  /** The time since the last progress, without stalls of the server. */
  #idleMs = 0;
  #polledAt = Number.POSITIVE_INFINITY;

  /** Waits for these replicas too, even if they are not connected yet. */
  expect(members: Iterable<NodeId>): void {
    for (const id of members) if (!this.#exhausted.has(id) && !this.#awaited.has(id)) this.#awaited.set(id, 0);
  }

  /**
   * Fetches from the next peer if that is due. Call it at least once per second.
   * @param clients the number of pages and backends in the group's topic
   * @returns whether the replica has caught up as far as possible
   */
  poll(replica: AnyReplica, clients: number, now: number): boolean {
    const { member, connections } = replica;
    const { commit, loading, download } = member.status();
    const links = [...connections.links];
    const writers = new Set(writersOf(replica));
    replica.onReceived = (message) => this.#received(replica, message);
    // A large response on a slow link makes progress before it is complete.
    const source = links.find(({ admission }) => admission.member === this.#request?.to)?.link.progress?.();
    const arriving = source?.isReceiving === true ? source.receivedBulkBytes : 0;
    this.#countTime(`${commit} ${member.savedCommit} ${loading} ${download?.receivedBytes} ${arriving}`, now);
    this.expect(writers);
    for (const { admission } of links) if (!writers.has(admission.member)) this.#awaited.delete(admission.member);
    if (this.#request === null || this.#idleMs - this.#request.idleMs >= retryMs) this.#fetchNext(replica);

    const isConnecting = links.length < clients;
    const isAwaited = ([id, waitedMs]: [NodeId, number]): boolean =>
      waitedMs < (writers.has(id) || isConnecting ? responseMs : connectingMs);
    if (member.savedCommit < commit || [...this.#awaited].some(isAwaited)) return false;
    const isBehind = loading !== null || links.some((link) => announcedBy(link) > commit);
    return this.#idleMs >= (isBehind ? stalledMs : isConnecting ? connectingMs : quietMs);
  }

  #countTime(progress: string, now: number): void {
    const stepMs = Math.min(Math.max(0, now - this.#polledAt), maxStepMs);
    this.#polledAt = now;
    if (progress === this.#progress) {
      this.#idleMs += stepMs;
      for (const [id, waitedMs] of this.#awaited) this.#awaited.set(id, waitedMs + stepMs);
      return;
    }
    this.#progress = progress;
    this.#idleMs = 0;
    this.#request &&= { ...this.#request, idleMs: 0 };
  }

  #fetchNext(replica: AnyReplica): void {
    // Another source would restart the snapshot transfer.
    if (replica.member.status().loading !== null) return;
    const writers = new Set(writersOf(replica));
    const next = [...this.#awaited].find(([id]) => writers.has(id));
    this.#request = next === undefined ? null : { to: next[0], idleMs: this.#idleMs };
    if (next === undefined) return;
    // Move it to the end, so that an unresponsive page does not keep the others from being asked.
    this.#awaited.delete(next[0]);
    this.#awaited.set(...next);
    replica.member.fetchFrom(next[0]);
  }

  #received(replica: AnyReplica, message: MemberMessage): void {
    const { from } = message;
    const isAsked = from === this.#request?.to;
    if (message.kind === 'CommittedEntries') {
      // A source whose send budget is spent also responds without entries.
      const link = [...replica.connections.links].find(({ admission }) => admission.member === from);
      if (message.entries.length > 0 || link === undefined || message.prevIndex < announcedBy(link)) return;
    } else if (message.kind === 'Fetch') {
      // A browser that is still joining does not respond, but its own request shows how much it has.
      if (message.commit > replica.member.status().commit) return;
    } else if (message.kind !== 'FetchRefused' || !isAsked) return;
    this.#exhausted.add(from);
    this.#awaited.delete(from);
    if (isAsked) this.#fetchNext(replica);
  }
}
