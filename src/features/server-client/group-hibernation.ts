/**
 * One group's side of hibernation in a page: tells whether the group is idle, wakes the server when the group needs it,
 * and reports the group as available for as long as that can be expected to work.
 */
import { hasQuorum } from '../../group/replica.ts';
import type { GroupStatus, HibernationStatus } from '../../group/status.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import type { GroupFeature } from '../../host/feature.ts';
import type { AdmittedLink } from '../../host/group-links.ts';
import { ConnectionHibernation, type HibernatingGroup } from './connection-hibernation.ts';

type State =
  | { readonly kind: 'awake' }
  /** `before` is the last status with a link to the server. */
  | { readonly kind: 'hibernating'; readonly before: GroupStatus }
  | { readonly kind: 'waking'; readonly before: GroupStatus; readonly stopTimer: () => void };

/** What hibernation needs from presence. */
export interface RelayUse {
  /** Whether the server relays a value to this tab. Only a running server can renew or remove that value. */
  readonly usesRelay: boolean;
  /** Keeps the relayed values while the server hibernates. */
  holdRelayed(): void;
  /** Ends `holdRelayed`. A value that the server does not renew then expires. */
  releaseRelayed(): void;
}

/** How long a server gets to wake up before the status shows that it is missing. */
const wakeTimeoutMs = 3000;

export class GroupHibernation implements GroupFeature, HibernatingGroup {
  readonly #context: FeatureContext;
  readonly #ended: () => void;
  readonly #relay: RelayUse | undefined;
  #connection: ConnectionHibernation | null = null;
  #state: State = { kind: 'awake' };
  /** Whether a call was made since the last `pollIdle`. */
  #wasUsed = false;
  /** This tab's presence value at the last `pollIdle`. */
  #presence: unknown = null;
  /** Whether a page had no link to this one when the server began to hibernate. */
  #lacksPeer = false;
  /** The resolvers of the pending calls of `onDemandForLeader`. */
  readonly #waiting: (() => void)[] = [];

  /** @param ended called when the server has woken up, or has failed to */
  constructor(context: FeatureContext, ended: () => void, relay?: RelayUse) {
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
        if (this.#lacksPeer) this.#connection?.wake();
      });
  }

  get topic(): string {
    return this.#context.credentials.topic;
  }

  /** Whether the server hibernates, or is waking up in time. */
  get isHibernating(): boolean {
    return this.#state.kind !== 'awake';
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

  pollIdle(): boolean {
    const { group, attachment } = this.#context;
    // The server has seen the calls before its poll. One that follows the consent may not have reached it (Z4).
    const wasUsed = this.#wasUsed && this.isHibernating;
    // A page without a link may be about to subscribe to the new value.
    const hasNewValue = this.#presence !== group.presence.self && this.#hasUnlinkedPeer;
    // A page beyond the link limit (N8) has neighbours, which wake the server when it leaves.
    const lacksOnlyOmitted = this.#hasUnlinkedPeer && attachment.hasUnlinkedPeer?.('wanted') === false;
    const needsRelay = hasNewValue || (this.#relay?.usesRelay === true && !lacksOnlyOmitted);
    this.#wasUsed = false;
    this.#presence = group.presence.self;
    const { problem = 'peers-unreachable' } = attachment.signaling;
    const status = this.#state.kind === 'awake' ? group.status() : this.#state.before;
    // A server that stays awake does not shorten the wait for its clock.
    const canCommit = status.cause === undefined || status.cause.kind === 'clock-behind';
    const isHealthy = canCommit && status.server?.isHosted !== false && problem === 'peers-unreachable';
    return isHealthy && !wasUsed && !this.#needsLeader && !needsRelay;
  }

  get #hasUnlinkedPeer(): boolean {
    const { attachment } = this.#context;
    return attachment.hasUnlinkedPeer?.() ?? attachment.signaling.problem === 'peers-unreachable';
  }

  serverHibernates(): void {
    const { group } = this.#context;
    if (this.#state.kind === 'waking') this.#state.stopTimer();
    this.#state = { kind: 'hibernating', before: group.status() };
    this.#lacksPeer = this.#hasUnlinkedPeer;
    this.#relay?.holdRelayed();
    group.control.changed();
  }

  serverWakes(): void {
    if (this.#state.kind !== 'hibernating') return;
    const stopTimer = this.#context.platform.clock.after(wakeTimeoutMs, () => this.#end());
    this.#state = { kind: 'waking', before: this.#state.before, stopTimer };
  }

  #end(): void {
    const state = this.#state;
    if (state.kind === 'awake') return;
    if (state.kind === 'waking') state.stopTimer();
    this.#state = { kind: 'awake' };
    this.#relay?.releaseRelayed();
    for (const resolve of this.#waiting.splice(0)) resolve();
    this.#context.platform.clock.defer(this.#ended);
    this.#context.group.control.changed();
  }

  onGroupChanged(): void {
    if (this.#state.kind === 'hibernating' && this.#needsLeader) this.#connection?.wake();
    if (this.#state.kind !== 'waking' || !hasQuorum(this.#context.replicas.networked)) return;
    // A replica that follows another page can still report the leader from before.
    const { links } = this.#context.attachment.connections;
    if ([...links].some(({ link }) => link.isServerLink === true)) this.#end();
  }

  /**
   * Wakes the server when a link to another page has failed, because a new link needs its signaling, and when a page
   * has left whose presence others may hold from the relay.
   */
  onPeerDisconnected({ link }: AdmittedLink): void {
    if (link.isServerLink !== true && (!link.hasLeft || this.#lacksPeer)) this.#connection?.wake();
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
    return { beforeHibernation: state.kind === 'awake' ? undefined : state.before };
  }
}
