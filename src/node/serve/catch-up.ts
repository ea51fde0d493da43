/**
 * Pulls the newest committed state from the connected browsers with write access before the server recovers a group, so
 * that the recovery includes their entries. It gives up when it makes no more progress. Committed entries can be pulled
 * without a leader (F5).
 */
import type { AdmittedLink } from '../../host/group-links.ts';
import type { GroupReplica } from '../../host/group-replica.ts';

export type AnyReplica = GroupReplica;

/** How long without progress ends the catch-up, if every page in the group's topic is connected. */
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
/** The number of peers to fetch from even if they announce nothing new: their persisted commit index may lag. */
const minSources = 3;

const announcedBy = ({ admission }: AdmittedLink): number => admission.point?.commit ?? 0;

export class CatchUp {
  readonly #fetchedFrom = new WeakSet<AdmittedLink['link']>();
  #sources = 0;
  #progress = '';
  #progressAt = Number.POSITIVE_INFINITY;

  /**
   * Fetches from the next peer if that is due. Call it about once per second.
   * @param visitors the number of pages in the group's topic
   * @returns whether the replica has caught up as far as possible
   */
  poll({ member, connections: peers }: AnyReplica, visitors: number, now: number): boolean {
    const { commit, loading } = member.status();
    const links = [...peers.links].sort((one, other) => announcedBy(other) - announcedBy(one));
    const progress = `${commit} ${loading} ${this.#sources}`;
    if (progress !== this.#progress) {
      this.#progress = progress;
      this.#progressAt = now;
      return false;
    }
    const next = links.find(({ link, admission }) => admission.kind === 'full' && !this.#fetchedFrom.has(link));
    if (next !== undefined && loading === null && (this.#sources < minSources || announcedBy(next) > commit)) {
      this.#fetchedFrom.add(next.link);
      this.#progress = `${commit} ${loading} ${++this.#sources}`;
      this.#progressAt = now;
      member.fetchFrom(next.admission.member);
      return false;
    }
    const isBehind = loading !== null || links.some((link) => announcedBy(link) > commit);
    return now - this.#progressAt >= (isBehind ? stalledMs : links.length < visitors ? connectingMs : quietMs);
  }
}
