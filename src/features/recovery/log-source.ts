/**
 * Sends this host's stored log to a member that recovers the group (I10). It reads the store and not the replica,
 * because a secondary tab lacks the uncommitted entries, and a resynchronizing replica has none of a stale store's.
 */
import { emptyState } from '../../core/initial-state.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import type { FeatureMessage, GroupFeature } from '../../host/feature.ts';
import type { AdmittedLink } from '../../host/group-links.ts';
import type { CommittedState } from '../../storage/cross-tab-database.ts';
import { storeOf } from '../../storage/database.ts';
import { noSnapshot } from '../../storage/new-member.ts';
import type { LogPart, LogRequest } from '../../transport/messages.ts';
import type { PeerLink } from '../../transport/transport.ts';
import { encodeEntries, encodeOutline, endOf, outlineOf, partBytes } from './log-parts.ts';
import { generationOfLog } from '../../host/log-generation.ts';
import { relationOf } from '../../identity/group-generation.ts';
import { copyLogOf } from './running-log.ts';

export class LogSource implements GroupFeature {
  readonly #context: FeatureContext;
  /** For each link, the log whose outline was sent last. All further parts come from it. */
  readonly #outlined = new WeakMap<PeerLink, CommittedState>();
  /** The links with a request in progress. The requester repeats a request that gets no response. */
  readonly #busy = new WeakSet<PeerLink>();

  constructor(context: FeatureContext) {
    this.#context = context;
  }

  onMessage(message: FeatureMessage, { link }: AdmittedLink): boolean {
    if (message.kind === 'LogRequest' && !this.#busy.has(link)) void this.#respond(message, link);
    return true;
  }

  async #respond(request: LogRequest, link: PeerLink): Promise<void> {
    this.#busy.add(link);
    try {
      const part = await this.#partFor(request, link);
      const { member, connections } = this.#context.replicas.networked;
      if (connections.links.get(link) === undefined) return;
      connections.links.sendOver(link, { kind: 'LogPart', from: member.id, to: request.from, ...part }, 'bulk');
    } catch {
      // A failed read must not look like an empty log. The next request starts again with an outline.
      this.#outlined.delete(link);
    } finally {
      this.#busy.delete(link);
    }
  }

  async #partFor({ part, at }: LogRequest, link: PeerLink): Promise<Pick<LogPart, 'part' | 'at' | 'data'>> {
    const outlined = this.#outlined.get(link);
    if (outlined !== undefined && part === 'entries') return { part, at, data: encodeEntries(outlined.state, at) };
    if (outlined !== undefined && part === 'snapshot') return { part, at, data: await outlined.read(at, partBytes) };
    const log = (await this.#readStore()) ?? { state: emptyState([]), read: noSnapshot };
    const prover = this.#context.features.find((feature) => feature.proveInvite !== undefined);
    // A log without a snapshot has the signed `join` itself.
    const invite = log.state.snapshot ? await prover?.proveInvite?.() : undefined;
    this.#outlined.set(link, log);
    return { part: 'outline', at: 0, data: encodeOutline({ ...outlineOf(log.state), invite }) };
  }

  /** Returns null if an earlier recovery has left the store behind. */
  async #readStore(): Promise<CommittedState | null> {
    const { database } = this.#context.platform;
    const record = await database.group(this.#context.record.group);
    if (record === null || relationOf(generationOfLog(record), record.generation ?? []) !== 'same') return null;
    // An application's own `Database` cannot be read while its member runs, and a backend stores no log.
    const stored = await database.wholeLog?.(storeOf(record));
    return stored && endOf(outlineOf(stored.state)).index > 0
      ? stored
      : copyLogOf(this.#context.replicas.visible.member);
  }
}
