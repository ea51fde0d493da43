/**
 * Decides who must be updated when releases of Flotilla cannot share a group (N9), for `status()`.
 *
 * Only a host with write access or a tab of this browser counts. A reader neither votes nor supplies the log, and must
 * not be able to hide the offer of a recovery.
 *
 * A page may have no link to the voter that its server refuses. The server therefore sends each page the number of
 * such hosts. A page believes it for as long as that link lasts.
 */
import type { Mismatch } from '../../group/cause.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import type { FeatureMessage, GroupFeature } from '../../host/feature.ts';
import type { AdmittedLink } from '../../host/group-links.ts';
import { hostOf } from '../../ids.ts';
import { isLogOnly } from '../../machine/log/log-command.ts';
import type { PeerLink, VersionMismatch } from '../../transport/transport.ts';

const mismatchOf = (reason: Mismatch['cause']['reason'], mayBeNeeded = true): Mismatch => ({
  cause: { kind: 'version-mismatch', reason },
  mayBeNeeded,
});

export class MismatchWatch implements GroupFeature {
  readonly #context: FeatureContext;
  /** The links to servers that refuse a host with write access. */
  readonly #refusingServers = new Set<PeerLink>();
  /** The number that this server has sent last. */
  #sentCount = 0;

  constructor(context: FeatureContext) {
    this.#context = context;
  }

  status(): { readonly mismatch: Mismatch | undefined } {
    return { mismatch: this.#mostUrgent() };
  }

  #mostUrgent(): Mismatch | undefined {
    const { attachment, platform, replicas } = this.#context;
    const { mismatches, outdatedWriters } = attachment;
    const isOwnTab = ({ admission }: VersionMismatch): boolean => hostOf(admission.member) === platform.database.host;
    if (mismatches.some((peer) => peer.outdated === 'us' && (isOwnTab(peer) || attachment.isWriter(peer))))
      return mismatchOf('page-outdated');
    if (outdatedWriters.some(({ admission }) => isLogOnly(admission.machineVersion)))
      return mismatchOf('server-outdated');
    if (outdatedWriters.length > 0) return mismatchOf('peer-outdated');
    // One old tab among the visitors of a server concerns the others only if they wait.
    if (this.#refusingServers.size > 0 && !replicas.networked.member.hasQuorum) return mismatchOf('peer-outdated');
    return mismatches.some(isOwnTab) ? mismatchOf('peer-outdated', !replicas.isPrimary()) : undefined;
  }

  onGroupChanged(): void {
    const { attachment, machine } = this.#context;
    if (!isLogOnly(machine.version)) return;
    const count = attachment.outdatedWriters.length;
    if (count === this.#sentCount) return;
    this.#sentCount = count;
    for (const peer of attachment.connections.links) this.#send(peer);
  }

  onPeerConnected(peer: AdmittedLink): void {
    if (this.#sentCount > 0) this.#send(peer);
  }

  #send({ link, admission }: AdmittedLink): void {
    const { member, connections, isReadOnly } = this.#context.replicas.networked;
    if (isReadOnly) return;
    const message = { kind: 'OutdatedPeers', from: member.id, to: admission.member, count: this.#sentCount } as const;
    connections.links.sendOver(link, message, 'control');
  }

  onMessage(message: FeatureMessage, { link }: AdmittedLink): boolean {
    if (message.kind !== 'OutdatedPeers') return true;
    if (message.count > 0) this.#refusingServers.add(link);
    else this.#refusingServers.delete(link);
    this.#context.group.control.changed();
    return true;
  }

  onPeerDisconnected({ link }: AdmittedLink): void {
    if (this.#refusingServers.delete(link)) this.#context.group.control.changed();
  }
}
