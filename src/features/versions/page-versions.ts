/**
 * Tells a page the machine versions of the pages to which it has no link (U8), for `VersionWatch`.
 *
 * A log-only member is linked to every page, and reports their versions while one is ahead of another or of the group.
 * A page believes a report for as long as that link lasts, and through a hibernation, which any arriving page ends.
 */
import { votersOf } from '../../core/configuration.ts';
import type { Configuration, NodeId } from '../../core/types.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import type { FeatureMessage, GroupFeature } from '../../host/feature.ts';
import type { AdmittedLink } from '../../host/group-links.ts';
import { haveSameHost } from '../../ids.ts';
import { isLogOnly } from '../../machine/log/log-command.ts';
import { differenceOf } from '../../machine/data/plain-difference.ts';
import { type LinkedVoter, maxLinkedVoters, type PageVersions } from '../../transport/messages.ts';
import type { Admission } from '../../transport/transport.ts';

type Report = Pick<PageVersions, 'newest' | 'voters'>;

const nobodyAhead: Report = { newest: 0, voters: [] };

/** The side of a log-only member. */
export class VersionAnnouncer implements GroupFeature {
  readonly #context: FeatureContext;
  #sent = nobodyAhead;
  /**
   * What `#sent` was computed for, besides the links. Each command changes the group, and must not visit every page.
   */
  #basis: { readonly configuration: Configuration; readonly groupVersion: number | null } | null = null;

  constructor(context: FeatureContext) {
    this.#context = context;
  }

  onPeerConnected(peer: AdmittedLink): void {
    if (!this.#announce() && this.#sent.newest > 0) this.#send(peer);
  }

  onPeerDisconnected(): void {
    if (this.#sent.newest > 0) this.#announce();
  }

  onGroupChanged(): void {
    const { configuration, machineVersion } = this.#context.replicas.networked.member;
    if (this.#basis?.configuration !== configuration || this.#basis.groupVersion !== machineVersion) this.#announce();
  }

  /** Returns whether the report has changed, and has therefore been sent to every peer. */
  #announce(): boolean {
    const { member, connections } = this.#context.replicas.networked;
    const { configuration, machineVersion: groupVersion } = member;
    this.#basis = { configuration, groupVersion };
    const report = this.#report(configuration, groupVersion);
    if (differenceOf(this.#sent, report) === null) return false;
    this.#sent = report;
    for (const peer of connections.links) this.#send(peer);
    return true;
  }

  #report(configuration: Configuration, groupVersion: number | null): Report {
    const { links } = this.#context.replicas.networked.connections;
    const versions = new Set<number>();
    for (const { admission } of links) if (this.#isPage(admission)) versions.add(admission.machineVersion);
    const newest = Math.max(0, ...versions);
    if (newest <= Math.min(groupVersion ?? newest, ...versions)) return nobodyAhead;
    const voters = votersOf(configuration)
      .flatMap((id) => links.newestTo(id)?.admission ?? [])
      .filter((admission) => this.#isPage(admission))
      .map(({ member, tab, machineVersion }) => ({ member, tab, machineVersion }));
    return { newest, voters: voters.slice(0, maxLinkedVoters) };
  }

  /** A backend is invisible to pages, and a reload would not get its code. */
  #isPage({ tab, machineVersion }: Admission): boolean {
    return !isLogOnly(machineVersion) && !haveSameHost(tab, this.#context.tab);
  }

  #send({ link, admission }: AdmittedLink): void {
    const { member, connections, isReadOnly } = this.#context.replicas.networked;
    if (isReadOnly || !this.#isPage(admission)) return;
    const message = { kind: 'PageVersions', from: member.id, to: admission.member, ...this.#sent } as const;
    connections.links.sendOver(link, message, 'control');
  }
}

/** The side of a page. */
export class AnnouncedVersions implements GroupFeature {
  readonly #context: FeatureContext;
  /** The last report of each log-only member. It ends with that member's next link. */
  readonly #reports = new Map<NodeId, Report>();

  constructor(context: FeatureContext) {
    this.#context = context;
  }

  /** The highest version that is announced; 0 if there is none. */
  get newest(): number {
    return Math.max(0, ...this.#current.map(({ newest }) => newest));
  }

  /** Returns a voter if it is announced as online. */
  voter(id: NodeId): LinkedVoter | undefined {
    return this.#current.flatMap(({ voters }) => voters).find(({ member }) => member === id);
  }

  get #current(): Report[] {
    const { replicas, group } = this.#context;
    const isCurrent = (sender: NodeId): boolean =>
      replicas.networked.connections.links.newestTo(sender) !== undefined ||
      group.control.owner.status().beforeHibernation !== undefined;
    return [...this.#reports].flatMap(([sender, report]) => (isCurrent(sender) ? [report] : []));
  }

  onPeerConnected({ admission }: AdmittedLink): void {
    this.#reports.delete(admission.member);
  }

  onMessage(message: FeatureMessage, { admission }: AdmittedLink): boolean {
    if (message.kind !== 'PageVersions' || !isLogOnly(admission.machineVersion)) return true;
    this.#reports.set(admission.member, message);
    this.#context.group.control.changed();
    return true;
  }
}
