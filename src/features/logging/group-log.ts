/**
 * Writes the events of one open group to its `logger`. A page loads this file while the group opens, before it
 * attaches to the links, so that no event is lost.
 */
import type { Snapshot } from '../../core/types.ts';
import { connectionCause } from '../../group/find-cause.ts';
import type { GroupStatus } from '../../group/status.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import type { GroupFeature } from '../../host/feature.ts';
import type { AdmittedLink } from '../../host/group-links.ts';
import type { GroupReplica } from '../../host/group-replica.ts';
import { type Emit, type EventFields, originOf, writeEvent } from '../../host/log-events.ts';
import type { Logger } from '../../host/logger.ts';
import { refusalReasons } from '../../identity/refusals.ts';
import { RateLimit } from '../../transport/rate-limit.ts';
import type { AdmissionDenial, RefusalNotice, SignalingState, WebRtcProblems } from '../../transport/transport.ts';
import { causeFields, logStatusChange } from './status-events.ts';

/** The rate limit for `link.refused`, which hosts outside the group can cause. */
const refusals = { burst: 20, perSecond: 1 };

/** How often the log looks for a new snapshot, which does not change the status. */
const snapshotCheckMs = 1000;

/** Starts to log a group's events, beginning with its current status. Replaces a different logger of that group. */
export function attachLogger(context: FeatureContext, logger: Logger): void {
  const { features } = context;
  const previous = features.find((feature) => feature instanceof GroupLog);
  if (previous?.logger === logger) return;
  previous?.detach();
  // The log is the first feature, so that an event precedes its consequences.
  features.splice(0, previous === undefined ? 0 : 1, new GroupLog(context, logger));
}

class GroupLog implements GroupFeature {
  readonly logger: Logger;
  readonly #context: FeatureContext;
  readonly #refusals: RateLimit;
  readonly #cleanups: (() => void)[];
  /** The refusals that the rate limit has dropped since the last logged one. */
  #suppressed = 0;
  #status: GroupStatus | null = null;
  #replica: GroupReplica | null = null;
  #snapshots = { latest: null as Snapshot | null, taken: 0, installed: 0 };
  #damage: Error | null = null;
  #signaling: SignalingState | null = null;
  /** Identifies the connection problem that was logged last. */
  #problem = '';
  #webRtc: WebRtcProblems = {};
  /** Each new connection repeats a TURN error, so it is logged only once. */
  readonly #turnErrors = new Set<string>();

  constructor(context: FeatureContext, logger: Logger) {
    const { group, platform, record, machine, replicas, attachment } = context;
    this.logger = logger;
    this.#context = context;
    this.#refusals = new RateLimit(refusals.burst, refusals.perSecond, platform.clock.now());
    const { version, member } = group.status();
    this.#emit('group.opened', {
      machine: record.machine,
      machineVersion: machine.version,
      version,
      members: member.members.length,
      isSecondary: replicas.visible.isSecondary,
    });
    this.#cleanups = [
      group.on('status', () => this.#update()),
      group.on('conflict', ({ code }) => this.#emit('group.conflict', { code })),
      platform.memberClock.every(snapshotCheckMs, () => this.#logSnapshots()),
    ];
    for (const peer of attachment.connections.links) this.onPeerConnected(peer);
    this.#update();
    this.onGroupChanged();
  }

  detach(): void {
    for (const cleanup of this.#cleanups.splice(0)) cleanup();
  }

  /** Logs an event after the current task, so that a logger that calls the group does not interrupt a transition. */
  readonly #emit: Emit = (event, fields) => {
    const { group, platform } = this.#context;
    const all = { group: group.id, member: group.memberId, ...fields };
    platform.clock.defer(() => writeEvent(this.logger, event, all));
  };

  #update(): void {
    const before = this.#status;
    const now = this.#context.group.status();
    this.#status = now;
    this.#logReplica(now);
    this.#logSnapshots();
    if (now.stopped === null) this.#logSignaling();
    else this.detach();
    logStatusChange(this.#emit, before, now);
  }

  #logReplica({ durability, member: { term, lastIndex } }: GroupStatus): void {
    const { visible } = this.#context.replicas;
    if (visible === this.#replica) return;
    const { isSecondary, member } = visible;
    const latest = member.components.raft.snapshot;
    const { snapshotsTaken: taken, snapshotsInstalled: installed } = member.metrics().counters;
    if (this.#replica !== null) this.#emit('group.replica-replaced', { isSecondary });
    if (!isSecondary) this.#emit('storage.opened', { durability, term, lastIndex, snapshotIndex: latest?.index ?? 0 });
    this.#replica = visible;
    this.#snapshots = { latest, taken, installed };
  }

  #logDamage(): void {
    const error = this.#replica?.member.components.snapshots.damage.lastError ?? null;
    if (error !== null && error !== this.#damage) this.#emit('storage.snapshot-unreadable', { code: error.code });
    this.#damage = error;
  }

  #logSnapshots(): void {
    this.#logDamage();
    const member = this.#replica?.member;
    const latest = member?.components.raft.snapshot;
    const before = this.#snapshots;
    if (!member || !latest || latest === before.latest) return;
    const { snapshotsTaken: taken, snapshotsInstalled: installed } = member.metrics().counters;
    // The counters change only when the snapshot is durable or restored.
    if (taken === before.taken && installed === before.installed) return;
    this.#snapshots = { latest, taken, installed };
    const event = installed > before.installed ? 'storage.snapshot-installed' : 'storage.snapshot-taken';
    this.#emit(event, { index: latest.index, bytes: latest.bytes });
  }

  #logSignaling(): void {
    const { attachment, record } = this.#context;
    const { signaling } = attachment.signaling;
    const where = (): EventFields => ({ origin: originOf(record.signaling) });
    if (signaling !== this.#signaling && record.signaling !== null) {
      if (signaling === 'connected') this.#emit('signaling.connected', where());
      else if (this.#signaling === 'connected') this.#emit('signaling.disconnected', where());
      else if (signaling === 'connecting') this.#emit('signaling.connecting', where());
    }
    this.#signaling = signaling;
    const cause = connectionCause(attachment.signaling);
    // A retry does not end a problem, so a problem that outlasts it is logged once.
    if (cause?.kind === 'connecting') return;
    const problem = cause === undefined ? '' : JSON.stringify(causeFields(cause));
    if (problem === this.#problem) return;
    this.#problem = problem;
    if (cause?.kind === 'peers-unreachable') this.#emit('link.unreachable');
    else if (cause !== undefined) this.#emit('signaling.failed', { ...where(), ...causeFields(cause) });
  }

  /** Logs the problems of WebRTC, which do not change the status while direct links work. */
  onGroupChanged(): void {
    const before = this.#webRtc;
    const { webRtc = before } = this.#context.attachment.signaling;
    if (webRtc === before) return;
    this.#webRtc = webRtc;
    const { turnErrors = [], iceServersError: reason, webRtcError } = webRtc;
    for (const { url, code } of turnErrors) {
      const key = `${url} ${code}`;
      if (!this.#turnErrors.has(key)) this.#emit('link.turn-failed', { url, code });
      this.#turnErrors.add(key);
    }
    if (reason !== undefined && reason !== before.iceServersError) this.#emit('link.ice-servers-failed', { reason });
    if (webRtcError !== undefined && before.webRtcError === undefined) this.#emit('link.webrtc-failed');
  }

  onPeerConnected({ link, admission }: AdmittedLink): void {
    this.#logSignaling();
    const via = link.isServerLink === true ? 'server' : link.isSameBrowser ? 'local' : 'network';
    this.#emit('link.opened', { peer: admission.member, via, access: admission.kind });
  }

  onPeerDisconnected({ link, admission }: AdmittedLink): void {
    this.#emit('link.closed', { peer: admission.member, hasLeft: link.hasLeft });
  }

  onRefused({ peer, by, reason }: Pick<RefusalNotice, 'peer' | 'by' | 'reason'>): void {
    if (!this.#refusals.take(this.#context.platform.clock.now())) {
      this.#suppressed++;
      return;
    }
    const known = refusalReasons.includes(reason) ? reason : 'unknown';
    this.#emit('link.refused', { peerHost: peer, by, reason: known, suppressed: this.#suppressed });
    this.#suppressed = 0;
  }

  onAdmissionDenied({ reason }: AdmissionDenial): void {
    this.onRefused({ peer: null, by: 'them', reason });
  }
}
