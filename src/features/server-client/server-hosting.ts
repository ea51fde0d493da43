/**
 * Keeps a group registered with the `flotilla serve` server in its address, and reports the result in
 * `status().server`.
 */
import type { NodeId } from '../../core/types.ts';
import type { HostingStatus } from '../../group/status.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import type { GroupFeature } from '../../host/feature.ts';
import { haveSameHost } from '../../ids.ts';
import { isLogOnly } from '../../machine/log/log-command.ts';
import type { GroupHibernation } from './group-hibernation.ts';
import { replacedServer } from './hosting-refusal.ts';
import { registerWithServer } from './server-registration.ts';

/** Supplies the server's invite in an access-controlled group. */
export interface ServerInvites {
  /**
   * Resolves with the link for the server; with a status if the server is already connected, or an owner has to
   * register the group first; or with null if the group's ordinary invite admits the server.
   */
  forServer(): Promise<string | HostingStatus | null>;
  /** Whether the last result of `forServer` granted no role, and the page has caught up since. */
  readonly isOutdated: boolean;
  /** See `Connectivity.awaitsBrowsers`. */
  readonly awaitsBrowsers: boolean;
}

/** The interval at which a page asks a reachable server why its member is missing from the group. */
const recheckMs = 5000;
/** How long a server counts as busy after this page has left its queue. A refusal goes unnoticed meanwhile. */
const busyMs = 10_000;
/** How long the first registration waits to learn the group's leader, which may make it unnecessary. */
const leaderWaitMs = 5000;

export class ServerHosting implements GroupFeature {
  readonly #context: FeatureContext;
  readonly #serverKey: string;
  readonly #invites: ServerInvites | null;
  readonly #hibernation: Pick<GroupHibernation, 'isHibernating'>;
  #server: HostingStatus = { isHosted: false, problem: null };
  /** The status when `pause` stopped the requests; null unless they are stopped. */
  #paused: HostingStatus | null = null;
  #wasConnected = false;
  #hasLostSignaling = false;
  #busyUntil = Number.NEGATIVE_INFINITY;
  #cancelRegistration: () => void = () => undefined;
  #stopRechecking: () => void = () => undefined;
  /** The wait for a leader that precedes the first registration; null before it starts. */
  #leaderWait: Promise<void> | null = null;
  /** Ends that wait; null unless it is pending. */
  #endLeaderWait: (() => void) | null = null;

  /** @param serverKey the public key in the server's address */
  constructor(
    context: FeatureContext,
    serverKey: string,
    invites: ServerInvites | null,
    hibernation: Pick<GroupHibernation, 'isHibernating'>,
  ) {
    this.#hibernation = hibernation;
    this.#context = context;
    this.#serverKey = serverKey;
    this.#invites = invites;
  }

  status(): { readonly server: HostingStatus } {
    if (this.#paused !== null) return { server: this.#paused };
    return { server: this.#server.isHosted && this.#awaitsFormerServer ? replacedServer : this.#server };
  }

  /** Whether the group waits for a server's vote, and the server at its address has another host key. */
  get #awaitsFormerServer(): boolean {
    const { member, lastSeen } = this.#context.replicas.networked;
    if (member.hasQuorum) return false;
    const current = [...this.#context.attachment.connections.links].find(({ link }) => link.isServerLink === true);
    if (current === undefined) return false;
    const { voters } = member.configuration;
    if (voters.some((id) => haveSameHost(id, current.admission.member))) return false;
    return voters.some((id) => lastSeen.wasServer(id) && !member.components.peers.isConnected(id));
  }

  onSignalingChanged(): void {
    const { attachment } = this.#context;
    const register = (): void => void this.#register().catch(() => undefined);
    const isReconnect = this.#hasLostSignaling && this.#server.isHosted;
    this.#hasLostSignaling = attachment.signaling.signaling !== 'connected';
    if (!isReconnect || this.#hasLostSignaling || this.#context.replicas.isStopped()) {
      register();
      return;
    }
    // A server that still hosts the group links to this page. After a failover, the requests of all pages would
    // compete with those links for the server's processor.
    this.#registerLater();
  }

  onDequeued(): void {
    this.#busyUntil = this.#context.platform.clock.now() + busyMs;
  }

  /** Whether a busy server's member is in the group's topic. A request would only delay its link or its election. */
  get #isServerSlow(): boolean {
    const { attachment, platform } = this.#context;
    const { problem } = attachment.signaling;
    const isPresent = this.#isConnected || problem === 'peers-connecting' || problem === 'server-unreachable';
    return this.#server.isHosted && isPresent && platform.clock.now() < this.#busyUntil;
  }

  #registerLater(): void {
    this.#stopRechecking();
    this.#stopRechecking = this.#context.platform.clock.after(
      recheckMs,
      () => void this.#register(!this.#isLedByServer).catch(() => undefined),
    );
  }

  /** Retries a refused registration at once, because the call may have brought a new token. */
  onOptionsMerged(): void {
    if (this.#server.problem !== null) this.onSignalingChanged();
  }

  onMemberChanged(): void {
    if (this.#endLeaderWait !== null && this.#leader !== null) this.#endLeaderWait();
    // Register again, as after a reconnect: the server may be waiting for an invite that admits it.
    if (this.#invites?.isOutdated === true) this.onSignalingChanged();
  }

  onPeerConnected(): void {
    this.#reconcileLink();
  }

  onPeerDisconnected(): void {
    this.#reconcileLink();
  }

  onDetached(): void {
    this.#cancelRegistration();
    this.#stopRechecking();
    this.#endLeaderWait?.();
  }

  /** A host that closes does not detach its groups. */
  close(): void {
    this.onDetached();
  }

  get #isConnected(): boolean {
    const { links } = this.#context.attachment.connections;
    return [...links].some(({ admission }) => isLogOnly(admission.machineVersion));
  }

  get #leader(): NodeId | null {
    return this.#context.replicas.networked.member.status().leader;
  }

  /** Whether the leader is the server itself, as opposed to a page or another log-only member. */
  get #isLedByServer(): boolean {
    const leader = this.#leader;
    const { links } = this.#context.attachment.connections;
    return [...links].some(({ link, admission }) => link.isServerLink === true && admission.member === leader);
  }

  /** Stops repeating the registration, which would wake a hibernating server for the same answer. */
  pause(): void {
    const { server } = this.status();
    if (server.isHosted && this.#isConnected && this.#context.replicas.networked.member.hasQuorum) return;
    this.#paused = server;
    this.#cancelRegistration();
    this.#stopRechecking();
  }

  /** Called when a hibernation has ended. Whatever has woken the server may have made room for the group. */
  resume(): void {
    const wasPaused = this.#paused !== null;
    this.#paused = null;
    this.#reconcileLink();
    if (wasPaused && this.#context.attachment.isAttached) this.#register(true).catch(() => undefined);
  }

  /** Repeats the registration when the link to the server closes, or when it opens after a failed registration. */
  #reconcileLink(): void {
    if (this.#wasConnected === this.#isConnected || this.#hibernation.isHibernating || this.#paused !== null) return;
    this.#wasConnected = !this.#wasConnected;
    const isDue = !this.#wasConnected || this.#server.problem !== null;
    if (isDue && this.#context.attachment.isAttached) this.#register().catch(() => undefined);
  }

  /**
   * Repeats a successful registration while the server's member is missing. The server may learn only later that it
   * cannot host the group: a page reveals that its store was rolled back, or its invite turns out to be revoked.
   */
  #recheckUntilLinked(): void {
    const { platform, group } = this.#context;
    this.#stopRechecking();
    if (!this.#server.isHosted) return;
    this.#stopRechecking = platform.clock.every(recheckMs, () => {
      const { quorum, cause } = group.status();
      if (quorum.reached && (this.#isConnected || this.#hibernation.isHibernating)) this.#stopRechecking();
      else if (quorum.reached || cause?.kind === 'server-unreachable' || cause?.kind === 'not-admitted')
        this.#register(true).catch(() => undefined);
    });
  }

  /**
   * Registers the group with its server. Repeated when the page reconnects or loses its link to the server, which may
   * have lost the group or stopped hosting it.
   * @param isForced whether to register even if the server is connected and has accepted the group
   */
  async #register(isForced = false): Promise<void> {
    const { record, platform, attachment, group, options } = this.#context;
    if (attachment.signaling.signaling !== 'connected') return;
    if (!isForced && this.#server.isHosted && this.#isConnected) return;
    if (this.#isServerSlow) {
      this.#registerLater();
      return;
    }
    this.#stopRechecking();
    const changed = (server: HostingStatus): void => {
      this.#server = server;
      this.#recheckUntilLinked();
      group.control.changed();
    };
    const invite = (await this.#invites?.forServer()) ?? (await this.#ordinaryInvite());
    this.#cancelRegistration();
    if (!attachment.isAttached || this.#context.replicas.isStopped()) return;
    if (typeof invite !== 'string') changed(invite);
    else {
      const address = record.signaling ?? '';
      const { clock, fetch } = platform;
      this.#cancelRegistration = registerWithServer(address, this.#serverKey, invite, clock, changed, options, fetch);
    }
  }

  /**
   * Resolves with the group's ordinary invite, or with a status if the server leads the group when this page opens it.
   * Such a server evidently hosts the group, and the request would only cost it a connection and a key agreement.
   */
  async #ordinaryInvite(): Promise<string | HostingStatus> {
    const isFirst = (): boolean => !this.#server.isHosted && this.#server.problem === null;
    if (isFirst() && this.#leader === null) await (this.#leaderWait ??= this.#awaitLeader());
    return isFirst() && this.#isLedByServer ? { isHosted: true, problem: null } : this.#context.group.invite;
  }

  #awaitLeader(): Promise<void> {
    return new Promise((resolve) => {
      const stopTimer = this.#context.platform.clock.every(leaderWaitMs, () => this.#endLeaderWait?.());
      this.#endLeaderWait = () => {
        this.#endLeaderWait = null;
        stopTimer();
        resolve();
      };
    });
  }
}
