/**
 * Implements `group.versions`. It only reads what the links, the member and other features know, and does so only when
 * asked, so a page that never reads it pays nothing. A change of a link or of the member already causes a `status`
 * event. A change of a name does not, so this class reports that. It also warns about an upgrade that no page makes.
 */
import { majority } from '../../core/quorum.ts';
import type { NodeId } from '../../core/types.ts';
import type { GroupStatus } from '../../group/status.ts';
import type { AwaitedOwner, AwaitedVoter, PendingUpgrade, Versions } from '../../group/versions.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import type { FeatureMessage, GroupFeature } from '../../host/feature.ts';
import { haveSameHost, type HostId, hostOf } from '../../ids.ts';
import { isLogOnly } from '../../machine/log/log-command.ts';
import { differenceOf } from '../../machine/data/plain-difference.ts';
import type { PeerStatus } from '../../member/peer-reports.ts';
import { describeUpgrade } from './describe-upgrade.ts';
import type { AnnouncedVersions } from './page-versions.ts';

/** How long the application has to call `upgrade`. */
const upgradeWarningMs = 60_000;

/** What the watch needs from the other features. */
export interface VersionSources {
  readonly announced: AnnouncedVersions;
  readonly presence: { nameOf(tab: NodeId): string | null };
  readonly users: {
    nameOf(device: HostId): string | null;
    /** See `PendingUpgrade.owners`. */
    awaitedOwners(): readonly AwaitedOwner[] | null;
  } | null;
  readonly outboxes: { strandedCommands(): number } | null;
}

export class VersionWatch implements GroupFeature {
  readonly #context: FeatureContext;
  readonly #sources: VersionSources;
  /** The last result, and the status for which it was computed; null before the first. */
  #last: { readonly status: GroupStatus; readonly versions: Versions } | null = null;
  #cancelWarning: (() => void) | null = null;

  constructor(context: FeatureContext, sources: VersionSources) {
    this.#context = context;
    this.#sources = sources;
  }

  get versions(): Versions {
    const status = this.#context.group.status();
    const last = this.#last;
    if (last?.status === status) return last.versions;
    const current: Versions = {
      newer: this.#findNewer(),
      pendingUpgrade: this.#findPendingUpgrade(status),
      strandedCommands: this.#sources.outboxes?.strandedCommands() ?? 0,
    };
    const versions = last !== null && differenceOf(last.versions, current) === null ? last.versions : current;
    this.#last = { status, versions };
    return versions;
  }

  onMessage({ kind }: FeatureMessage): boolean {
    if (kind !== 'Presence' && kind !== 'RelayedPresence') return true;
    const voters = this.#last?.versions.pendingUpgrade?.voters ?? [];
    if (voters.some(({ id, name }) => name !== this.#nameOf(id))) this.#context.group.control.changed();
    return true;
  }

  onGroupChanged(): void {
    if (this.#olderVersion() === null || this.#context.replicas.isStopped()) return;
    this.#cancelWarning ??= this.#context.platform.clock.after(upgradeWarningMs, () => this.#warnIfUpgradable());
  }

  close(): void {
    this.#cancelWarning?.();
  }

  #warnIfUpgradable(): void {
    const { group, replicas, proposals } = this.#context;
    const pending = this.versions.pendingUpgrade;
    this.#cancelWarning = null;
    if (pending?.owners !== null || pending.voters.length > 0 || pending.awaitsCreator) return;
    if (replicas.visible.isReadOnly || group.control.proposing.isUpgradeRequested) return;
    proposals.keeper.warn('the group runs an older machine version: call group.upgrade()');
  }

  /** Returns the version that the group runs, if this code has a newer one; otherwise null. */
  #olderVersion(): number | null {
    const { machine, replicas } = this.#context;
    const from = replicas.visible.member.machineVersion;
    return from === null || from >= machine.version || isLogOnly(machine.version) ? null : from;
  }

  /** Looks at the links and not at the members, because a secondary tab or an observer is no member. */
  #findNewer(): number | null {
    const { machine, replicas } = this.#context;
    let newest = this.#sources.announced.newest;
    for (const { admission } of replicas.networked.connections.links) {
      if (!isLogOnly(admission.machineVersion)) newest = Math.max(newest, admission.machineVersion);
    }
    return newest > machine.version ? newest : null;
  }

  #findPendingUpgrade(status: GroupStatus): PendingUpgrade | null {
    const from = this.#olderVersion();
    // A halted member does not know what the group runs now.
    if (from === null || status.member.halted) return null;
    const { machine, replicas } = this.#context;
    const { roles } = replicas.visible.member.policy.signing;
    const awaited = {
      voters: this.#awaitedVoters(status),
      owners: this.#sources.users?.awaitedOwners() ?? null,
      ...(!roles.mayAdd && roles.areAddedBy(machine.version) && { awaitsCreator: true as const }),
    };
    return { from, ...awaited, userMessage: describeUpgrade(awaited) };
  }

  /** The leader decides (`VersionLimit`). A tab that has no current report from it counts the voters itself. */
  #awaitedVoters({ member: { members, leader }, absent, quorum }: GroupStatus): readonly AwaitedVoter[] {
    const { machine, replicas } = this.#context;
    const { id: self } = replicas.visible.member;
    const voters = members.filter(({ kind }) => kind === 'voter').map((voter) => this.#withAnnouncement(voter));
    // A server supports every version. If it is away, it hibernates or `status().cause` says so.
    const lacksVersion = ({ id, machineVersion }: PeerStatus): boolean =>
      machineVersion === null ? !replicas.visible.lastSeen.wasServer(id) : machineVersion < machine.version;
    const lacking = voters.filter(lacksVersion);
    const report = members.find(({ id, connected }) => id === leader && connected && quorum.reached)?.report;
    const areEnough = report
      ? report.versionLimit >= machine.version
      : voters.length - lacking.length >= majority(voters.length);
    if (areEnough) return [];
    // A voter that has signed out is neither connected nor absent, and nobody can ask it to return.
    return lacking
      .filter(({ id, connected }) => connected || absent.some((other) => other.id === id))
      .map(({ id, connected }) => ({
        id,
        name: this.#nameOf(id),
        isConnected: connected,
        isSameBrowser: haveSameHost(id, self),
      }));
  }

  /** Returns a voter as a server sees it, if this tab has no link to it. */
  #withAnnouncement(voter: PeerStatus): PeerStatus {
    const announced = voter.connected ? undefined : this.#sources.announced.voter(voter.id);
    return announced === undefined ? voter : { ...voter, connected: true, machineVersion: announced.machineVersion };
  }

  #nameOf(member: NodeId): string | null {
    const { replicas, group } = this.#context;
    const { announced, presence, users } = this.#sources;
    const online = replicas.networked.connections.links.newestTo(member)?.admission ?? announced.voter(member);
    const seen = online ? presence.nameOf(online.tab) : group.status().absent.find(({ id }) => id === member)?.name;
    return seen ?? users?.nameOf(hostOf(member)) ?? null;
  }
}
