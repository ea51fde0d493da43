/**
 * One group's side of hibernation in a page: tells whether the group is idle, wakes the server when the group needs it,
 * and reports the group as available for as long as that can be expected to work.
 */
import type { Cause } from '../../group/cause.ts';
import { isDirectLinkProblem } from '../../group/find-cause.ts';
import { hasQuorum } from '../../group/replica.ts';
import type { GroupStatus, HibernationStatus } from '../../group/status.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import type { GroupFeature } from '../../host/feature.ts';
import type { AdmittedLink } from '../../host/group-links.ts';
import { isLogOnly } from '../../machine/log/log-command.ts';
import type { LowShareNotice } from '../../transport/transport.ts';
import { ConnectionHibernation, type HibernatingGroup } from './connection-hibernation.ts';

type State =
  | { readonly kind: 'awake' }
  /** `before` is the last status with a link to the server. */
  | { readonly kind: 'hibernating'; readonly before: GroupStatus }
  | { readonly kind: 'waking'; readonly before: GroupStatus; readonly stopTimer: () => void }
  /** The server hibernates, but has played no part in the group. No call waits for it, and the status is unchanged. */
  | { readonly kind: 'unserved'; readonly before: GroupStatus };

/** What hibernation needs from presence. */
export interface RelayUse {
  /** Whether the server relays a value to this tab. Only a running server can renew or remove that value. */
  readonly usesRelay: boolean;
  /** Whether `holdRelayed` has kept a value. */
  readonly holdsRelayed: boolean;
  /** Keeps the relayed values while the server hibernates. */
  holdRelayed(): void;
  /** Ends `holdRelayed`. A value that the server does not renew then expires. */
  releaseRelayed(): void;
}

/** How long a server gets to wake up before the status shows that it is missing. */
const wakeTimeoutMs = 3000;
/** Longer than a server takes to link to a group that was too large, and to measure it again (K13). */
const remeasureMs = 90_000;

/** The causes that last until somebody arrives or the operator acts, either of which wakes the server. */
const lastingCauses: readonly Cause['kind'][] = [
  'not-hosted',
  'not-admitted',
  'server-unreachable',
  'peers-unreachable',
  'no-members-online',
  'no-quorum',
  'too-few-copies',
  'due-waiting',
  'seal-waiting',
  'stale-data',
  'awaits-recovery',
];

const isLedByServer = ({ member: { members, leader } }: GroupStatus): boolean =>
  members.some(({ id, machineVersion }) => id === leader && isLogOnly(machineVersion));

export class GroupHibernation implements GroupFeature, HibernatingGroup {
  readonly #context: FeatureContext;
  readonly #ended: () => void;
  readonly #began: () => void;
  readonly #relay: RelayUse | undefined;
  #connection: ConnectionHibernation | null = null;
  #state: State = { kind: 'awake' };
  /** Whether a call was made since the last `pollIdle`. */
  #wasUsed = false;
  /** This tab's presence value at the last `pollIdle`. */
  #presence: unknown = null;
  /** Whether a page had no link to this one when the server began to hibernate. */
  #lacksPeer = false;
  /** The latest state without a link to the server, and when it has changed; null if no such link has ended. */
  #sinceLink: { readonly state: unknown; readonly changedAt: number } | null = null;
  /** Cancels the wake-up that a critical share has postponed; null if there is none. */
  #stopPostponedWake: (() => void) | null = null;
  /** The resolvers of the pending calls of `onDemandForLeader`. */
  readonly #waiting: (() => void)[] = [];

  /**
   * @param ended called when the server has woken up, or has failed to
   * @param began called when the server hibernates, before the link to it ends
   */
  constructor(context: FeatureContext, ended: () => void, relay?: RelayUse, began: () => void = () => undefined) {
    this.#began = began;
    this.#relay = relay;
    this.#context = context;
    this.#ended = ended;
  }

  start(): void {
    const { group } = this.#context;
    // Presence travels between pages directly, so it needs the server only if a link is missing.
    group.presence
      .select(({ self }) => self)
      .subscribe(() => {
        if (this.#lacksPeer) this.#wakeForPresence();
      });
  }

  get #lowShare(): LowShareNotice | null {
    return this.#context.attachment.signalingControl?.lowShare ?? null;
  }

  /** U7: a server that is awake costs each page its heartbeats, so the rest of a critical share is left to commands. */
  #wakeForPresence(): void {
    const share = this.#lowShare;
    const wake = (): void => this.#connection?.wake();
    if (share?.isCritical !== true) wake();
    else if (this.#state.kind === 'hibernating')
      this.#stopPostponedWake ??= this.#context.platform.clock.after(share.forMs, wake);
  }

  get topic(): string {
    return this.#context.credentials.topic;
  }

  /** Whether the group lacks its server because that hibernates, or is waking up in time. */
  get isHibernating(): boolean {
    return this.#state.kind === 'hibernating' || this.#state.kind === 'waking';
  }

  onDemandForLeader(): Promise<void> | undefined {
    this.#wasUsed = true;
    this.#connection?.wake();
    return this.isHibernating ? new Promise((resolve) => this.#waiting.push(resolve)) : undefined;
  }

  /** Whether something in this tab depends on a leader. A job of `runInOneTab` runs only while there is one. */
  get #needsLeader(): boolean {
    const { group, replicas } = this.#context;
    const { member, hasJoined, isReadOnly } = replicas.networked;
    // C7: a diverged member gets the group's state through the leader. A reader cannot request it.
    if (!isReadOnly && member.components.snapshots.copies.isAwaited) return true;
    if (member.due.isImminent) return true;
    return group.control.calls.size + group.control.oneTabJobs.size + member.proposals.length > 0 || !hasJoined;
  }

  /**
   * Returns whether a running server can do nothing for this tab: it has refused the group, the tab has halted, or the
   * group waits for somebody. Its unfinished work then keeps no server awake. A new call still wakes it.
   */
  #isStranded({ cause, server }: GroupStatus): boolean {
    if (cause !== undefined && lastingCauses.includes(cause.kind)) return true;
    return Boolean(server?.problem) || Boolean(this.#context.replicas.networked.member.halted);
  }

  get #hasServerLink(): boolean {
    return [...this.#context.attachment.connections.links].some(({ link }) => link.isServerLink === true);
  }

  pollIdle(): boolean {
    const { group, attachment, platform } = this.#context;
    // The server has seen the calls before its poll. One that follows the consent may not have reached it (Z4).
    const wasUsed = this.#wasUsed && this.#state.kind !== 'awake';
    const needsRelay = this.#needsRelay;
    this.#wasUsed = false;
    this.#presence = group.presence.self;
    const { problem } = attachment.signaling;
    const needsSignaling = problem !== undefined && !isDirectLinkProblem(problem);
    const status = this.#state.kind === 'awake' ? group.status() : this.#state.before;
    // A server that stays awake does not shorten the wait for its clock.
    const canCommit = status.cause === undefined || status.cause.kind === 'clock-behind';
    const isIdle = canCommit && status.server?.isHosted !== false && !this.#needsLeader;
    // The latest commands may have made a group small enough for the server.
    const mayFitNow = platform.clock.now() - (this.#sinceLink?.changedAt ?? -Infinity) < remeasureMs;
    const isStranded = this.#isStranded(status) && !mayFitNow;
    return (isIdle || isStranded) && !needsSignaling && !wasUsed && !needsRelay;
  }

  get #needsRelay(): boolean {
    const { group, attachment } = this.#context;
    const share = this.#lowShare;
    // A page without a link may be about to subscribe to the new value.
    const hasNewValue = this.#presence !== group.presence.self && this.#hasUnlinkedPeer;
    if (hasNewValue && share?.isCritical !== true) return true;
    // A page beyond the link limit (N8) has neighbours, which wake the server when it leaves.
    const lacksOnlyOmitted = this.#hasUnlinkedPeer && attachment.hasUnlinkedPeer?.('wanted') === false;
    // U7: a server that reports a low share also reports departures.
    return this.#relay?.usesRelay === true && !lacksOnlyOmitted && share === null;
  }

  get #hasUnlinkedPeer(): boolean {
    const { attachment } = this.#context;
    return attachment.hasUnlinkedPeer?.() ?? isDirectLinkProblem(attachment.signaling.problem);
  }

  serverHibernates(): void {
    const { group } = this.#context;
    if (this.#state.kind === 'waking') this.#state.stopTimer();
    const before = group.status();
    const dependsOnLink = (): boolean => this.#hasServerLink && (before.cause !== undefined || isLedByServer(before));
    const isServed = !this.#isStranded(before) || dependsOnLink();
    this.#began();
    this.#state = { kind: isServed ? 'hibernating' : 'unserved', before };
    this.#lacksPeer = isServed && this.#hasUnlinkedPeer;
    // With a critical share, the page has consented although its latest value may be unsent.
    if (this.#lacksPeer && this.#lowShare?.isCritical === true && group.presence.self !== null) this.#wakeForPresence();
    this.#relay?.holdRelayed();
    group.control.changed();
  }

  pageDeparted(): void {
    if (this.#relay?.holdsRelayed === true) this.#connection?.wake();
  }

  serverWakes(): void {
    if (this.#state.kind === 'unserved') this.#end();
    if (this.#state.kind !== 'hibernating') return;
    const stopTimer = this.#context.platform.clock.after(wakeTimeoutMs, () => this.#end());
    this.#state = { kind: 'waking', before: this.#state.before, stopTimer };
  }

  #end(): void {
    const state = this.#state;
    if (state.kind === 'awake') return;
    if (state.kind === 'waking') state.stopTimer();
    this.#state = { kind: 'awake' };
    this.#stopPostponedWake?.();
    this.#stopPostponedWake = null;
    this.#relay?.releaseRelayed();
    for (const resolve of this.#waiting.splice(0)) resolve();
    this.#context.platform.clock.defer(this.#ended);
    this.#context.group.control.changed();
  }

  onGroupChanged(): void {
    const { group, platform } = this.#context;
    if (this.#sinceLink !== null && this.#sinceLink.state !== group.state && !this.#hasServerLink)
      this.#sinceLink = { state: group.state, changedAt: platform.clock.now() };
    const state = this.#state;
    if (state.kind === 'hibernating' && this.#needsLeader && !this.#isStranded(state.before)) this.#connection?.wake();
    if (this.#state.kind !== 'waking' || !hasQuorum(this.#context.replicas.networked)) return;
    // A replica that follows another page can still report the leader from before.
    if (this.#hasServerLink) this.#end();
  }

  /**
   * Wakes the server when a link to another page has failed, because a new link needs its signaling, and when a page
   * has left whose presence others may hold from the relay.
   */
  onPeerDisconnected({ link }: AdmittedLink): void {
    if (link.isServerLink === true) this.#sinceLink = { state: this.#context.group.state, changedAt: -Infinity };
    else if (!link.hasLeft || this.#lacksPeer) this.#connection?.wake();
  }

  /** Joins a signaling connection that another group has opened, whose state is reported before the attachment ends. */
  onAttached(): void {
    this.onSignalingChanged();
  }

  onSignalingChanged(): void {
    const { signalingControl, signaling, isAttached } = this.#context.attachment;
    if (!isAttached || !signalingControl) return;
    this.#connection = ConnectionHibernation.of(signalingControl);
    this.#connection.groups.add(this);
    if (signaling.signaling !== 'connected') this.#end();
  }

  onDetached(): void {
    this.#connection?.groups.delete(this);
    this.#connection = null;
    this.#end();
  }

  /** A host that closes does not detach its groups. */
  close(): void {
    this.onDetached();
  }

  status(): HibernationStatus {
    const state = this.#state;
    return { beforeHibernation: state.kind === 'hibernating' || state.kind === 'waking' ? state.before : undefined };
  }
}
