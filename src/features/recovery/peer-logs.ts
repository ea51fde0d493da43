/**
 * Asks the connected peers where their stored logs end, before a browser forces a recovery (I10). Status reports do not
 * suffice: learners send none to each other, and a replica that resynchronizes does not report its store.
 */
import type { NodeId } from '../../core/types.ts';
import { RaftError } from '../../errors.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import type { AdmittedLink } from '../../host/group-links.ts';
import { haveSameHost } from '../../ids.ts';
import type { LogPart } from '../../transport/messages.ts';
import type { PeerLink } from '../../transport/transport.ts';
import { supports } from '../../transport/wire-minors.ts';
import { decodeOutline, endOf, type LogPosition } from './log-parts.ts';

const responseMs = 10_000;

export class PeerLogs {
  readonly #context: FeatureContext;
  readonly #requests = new Set<{ readonly link: PeerLink; readonly settle: (outline: Uint8Array | null) => void }>();

  constructor(context: FeatureContext) {
    this.#context = context;
  }

  /**
   * Returns a connected member with write access whose stored log is more up to date than ours (E3).
   * @throws RaftError NOT_RECOVERABLE if one does not respond, because it may have such a log
   */
  async moreUpToDate(): Promise<NodeId | undefined> {
    const { networked, visible } = this.#context.replicas;
    const { links, access } = networked.connections;
    const peers = [...links]
      .filter(({ link }) => supports(link, 'wholeLogs'))
      .filter(
        ({ admission }) => access.kindOf(admission) === 'full' && !haveSameHost(admission.member, networked.member.id),
      );
    const ends = await Promise.all(peers.map((peer) => this.#endAt(peer)));
    const { lastTerm, lastIndex } = visible.member.components.raft;
    const position = ends.findIndex(({ term, index }) => (term - lastTerm || index - lastIndex) > 0);
    return peers[position]?.admission.member;
  }

  async #endAt({ link, admission: { member: to } }: AdmittedLink): Promise<LogPosition> {
    const { platform, replicas } = this.#context;
    const { member, connections } = replicas.networked;
    const outline = await new Promise<Uint8Array | null>((resolve) => {
      const settle = (data: Uint8Array | null): void => {
        stopTimer();
        this.#requests.delete(request);
        resolve(data);
      };
      const request = { link, settle };
      const stopTimer = platform.clock.after(responseMs, () => settle(null));
      this.#requests.add(request);
      connections.links.sendOver(link, { kind: 'LogRequest', from: member.id, to, part: 'outline', at: 0 }, 'control');
    });
    replicas.checkOpen();
    if (outline === null && connections.links.get(link) === undefined) return { index: 0, term: 0 };
    try {
      return endOf(decodeOutline(outline ?? new Uint8Array(0)));
    } catch (cause) {
      const message = `connected member ${to} has not reported its data: retry, or close its page`;
      const userMessage = 'Another device is not responding. Try again, or close this page there.';
      throw new RaftError('NOT_RECOVERABLE', message, { cause, userMessage });
    }
  }

  receive({ part, data }: LogPart, from: PeerLink): void {
    for (const { link, settle } of this.#requests) if (link === from && part === 'outline') settle(data);
  }

  /** Ends the wait for a peer that has disconnected, or for all peers. */
  cancel(closed?: PeerLink): void {
    for (const { link, settle } of this.#requests) if (link === (closed ?? link)) settle(null);
  }
}
