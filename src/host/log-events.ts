/**
 * The events of the `logger` option, and the one function through which they reach a logger. Messages are constants,
 * and callers pass only ids, numbers and codes: error messages and text from peers can quote secrets and commands.
 */
import type { LogFields, Logger } from './logger.ts';

/** The level and message of each event. The comments are the rows of the table in docs/guides/observability.md. */
export const logEvents = {
  /**
   * This member asks whether it could win an election.
   * @fields term
   */
  'election.pre-vote': ['debug', 'requesting pre-votes'],
  /**
   * This member is a candidate. A sole voter skips this event when it opens.
   * @fields term
   */
  'election.started': ['info', 'started an election'],
  /**
   * This member has become the leader.
   * @fields term
   */
  'election.won': ['info', 'became the leader'],
  /**
   * This member has stopped leading `term`.
   * @fields term
   */
  'election.stepped-down': ['info', 'stepped down as the leader'],
  /**
   * This member has learned of a leader, which may be itself.
   * @fields leader, term
   */
  'election.leader-changed': ['info', 'the group has a leader'],
  /**
   * This member knows no leader.
   * @fields leader, term
   */
  'election.leader-lost': ['info', 'lost contact with the leader'],
  /**
   * The group can commit.
   * @fields term
   */
  'election.quorum-reached': ['info', 'the group has a quorum'],
  /**
   * The group cannot commit. A failover causes this briefly.
   * @fields term, missingVoters
   */
  'election.quorum-lost': ['warn', 'the group has lost its quorum'],
  /** The group has admitted this member. */
  'membership.joined': ['info', 'the group has admitted this member'],
  /**
   * A member was added. A member that joins logs the existing ones too.
   * @fields peer, kind
   */
  'membership.added': ['info', 'a member was added'],
  /**
   * A member was promoted or demoted.
   * @fields peer, kind, was
   */
  'membership.changed': ['info', 'the kind of a member has changed'],
  /**
   * A member was removed or banned.
   * @fields peer, was
   */
  'membership.removed': ['info', 'a member was removed'],
  /**
   * A peer has connected. `via` is `local`, `network` or `server`.
   * @fields peer, via, access
   */
  'link.opened': ['info', 'connected to a peer'],
  /**
   * A peer has disconnected, gracefully if `hasLeft` is true.
   * @fields peer, hasLeft
   */
  'link.closed': ['info', 'disconnected from a peer'],
  /**
   * An admission was [refused](docs/guides/security.md#refusal-reasons) by `us` or `them`. After a burst of 20, one per
   * second is logged, with the number skipped.
   * @fields peerHost, by, reason, suppressed
   */
  'link.refused': ['warn', 'a link was refused'],
  /** A peer is online, but there is no network path to it. */
  'link.unreachable': ['warn', 'a peer is online but unreachable'],
  /**
   * A [TURN server has failed](docs/guides/troubleshooting.md#turn-does-not-work). Logged once.
   * @fields url, code
   */
  'link.turn-failed': ['warn', 'a TURN server has not provided a relay'],
  /**
   * The `iceServers` function: `rejected`, `timeout` or `invalid`.
   * @fields reason
   */
  'link.ice-servers-failed': ['warn', 'the `iceServers` function has not provided a valid list'],
  /** `RTCPeerConnection` throws. `diagnose()` has the error. */
  'link.webrtc-failed': ['warn', 'a WebRTC connection cannot be created'],
  /**
   * The first connection to the signaling server is being made.
   * @fields origin
   */
  'signaling.connecting': ['debug', 'connecting to the signaling server'],
  /**
   * The signaling server is connected.
   * @fields origin
   */
  'signaling.connected': ['info', 'connected to the signaling server'],
  /**
   * That connection was lost, and is retried.
   * @fields origin
   */
  'signaling.disconnected': ['warn', 'disconnected from the signaling server'],
  /**
   * The server is unreachable or refuses this host. Logged once per cause, not per retry.
   * @fields origin, cause, reason
   */
  'signaling.failed': ['warn', 'signaling is unavailable'],
  /**
   * The member has started from its store. A secondary tab has no store.
   * @fields durability, term, lastIndex, snapshotIndex
   */
  'storage.opened': ['info', 'opened the store'],
  /**
   * A snapshot was written. Snapshots within one second may share an event.
   * @fields index, bytes
   */
  'storage.snapshot-taken': ['info', 'took a snapshot'],
  /**
   * A peer's snapshot has replaced the state.
   * @fields index, bytes
   */
  'storage.snapshot-installed': ['info', 'installed a snapshot from a peer'],
  /**
   * The machine cannot serialize its state, so the log grows.
   * @fields code
   */
  'storage.snapshot-failed': ['error', 'the machine cannot serialize its state'],
  /**
   * The stored snapshot is [damaged](docs/guides/recovery.md#damaged-snapshots). Check the disk.
   * @fields code
   */
  'storage.snapshot-unreadable': ['error', 'the stored snapshot cannot be read'],
  /**
   * Data cannot be persisted now. `status().storageProblem` has the reason.
   * @fields durability
   */
  'storage.degraded': ['warn', 'data cannot be persisted'],
  /**
   * Data is persisted again.
   * @fields durability
   */
  'storage.recovered': ['info', 'data is persisted again'],
  /**
   * The store has failed permanently. `reason` is the system's code, such as `EIO`, if there is one.
   * @fields code, reason
   */
  'storage.failed': ['error', 'the store has failed'],
  /**
   * The first event. `version` is that of Flotilla, and `members` is a count.
   * @fields machine, machineVersion, version, members, isSecondary
   */
  'group.opened': ['info', 'opened the group'],
  /**
   * Commands wait. `cause` is the `kind` of [`status().cause`](docs/guides/connection-status.md).
   * @fields cause, reason
   */
  'group.waiting': ['info', 'commands are waiting'],
  /**
   * The group has a quorum, but makes no progress.
   * @fields cause, reason
   */
  'group.stalled': ['warn', 'the group has a quorum but makes no progress'],
  /** Commands do not wait. */
  'group.ready': ['info', 'commands can be committed'],
  /**
   * This tab has become or stopped being the [primary](docs/guides/multi-tab.md), or has resynchronized.
   * @fields isSecondary
   */
  'group.replica-replaced': ['info', 'another replica has taken over in this tab'],
  /**
   * The `conflict` event.
   * @fields code
   */
  'group.conflict': ['warn', 'a second history of the group exists'],
  /**
   * The `halted` event: this member applies no commands.
   * @fields code
   */
  'group.halted': ['error', 'stopped applying commands'],
  /**
   * Scheduled commands have a long backlog.
   * @fields cause
   */
  'group.due-backlog': ['warn', 'catching up on a backlog of scheduled commands'],
  /**
   * The server's clock is behind the group time.
   * @fields cause, until
   */
  'group.clock-behind': ['warn', "the group time stands still until the server's clock reaches it"],
  /** This tab's state [differs from the group's](docs/errors.md#diverged). The message says what to look for. */
  'group.diverged': [
    'warn',
    "the state differs from the group's: run `checkMachine`, and look for a random comparator, a module's variable, an edited reducer, or the time zone or the locale with `utc: false`",
  ],
  /**
   * A [replay differs](docs/errors.md#the-rules-do-not-reproduce-the-saved-state).
   * @fields index
   */
  'group.replay-differed': [
    'warn',
    'the replay reached another state: check `initial`, edits of the reducer, the time zone and the locale',
  ],
  /**
   * Scheduled commands have stopped.
   * @fields code
   */
  'group.due-failed': ['error', 'scheduled commands have stopped'],
  /** A halted member applies commands again. */
  'group.resumed': ['info', 'resumed applying commands'],
  /**
   * The member has stopped with an error. The last event.
   * @fields code
   */
  'group.stopped': ['error', 'the member has stopped'],
  /** The group was closed. The last event. */
  'group.closed': ['info', 'closed the group'],
  /**
   * `openRoom` is looking for the room's group. It has no `group` or `member`.
   * @fields origin, cause, reason, url, code
   */
  'room.waiting': ['info', 'looking for the group of a room'],
  /** The group's server [hibernates](docs/server/edge.md#hibernation). */
  'server.hibernating': ['debug', 'the server hibernates'],
  /**
   * On a server: something needs an operator's attention.
   * @fields serverName, subject, problem
   */
  'server.problem': ['warn', 'the server needs attention'],
  /**
   * That problem has ended.
   * @fields serverName, subject
   */
  'server.resolved': ['info', 'a problem of the server is resolved'],
} as const;

export type LogEventName = keyof typeof logEvents;

/** The fields of an event, without its name. Undefined ones are omitted. */
export type EventFields = Readonly<Record<string, LogFields[string]>>;

export type Emit = (event: LogEventName, fields?: EventFields) => void;

const maxTextLength = 1000;

/** Replaces line breaks, terminal escapes and direction marks, with which a value could forge a line of a text log. */
const printable = (text: string): string => text.slice(0, maxTextLength).replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, ' ');

/** Passes an event to a logger. Never throws, and never causes an unhandled rejection. */
export function writeEvent(logger: Logger, event: LogEventName, fields: EventFields): void {
  const [level, message] = logEvents[event];
  const values = Object.entries(fields)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => [name, typeof value === 'string' ? printable(value) : value] as const);
  try {
    // The object comes first, so that `console` finds no format string.
    Promise.resolve(logger[level]({ event, ...Object.fromEntries(values) }, message)).catch(() => undefined);
  } catch {
    // A failing logger must not affect the group, and there is nowhere to report it.
  }
}

/** Returns the scheme, host and port of an address. Its credentials, path, query and fragment may be secret. */
export function originOf(address: string | null): string | undefined {
  try {
    return new URL(address ?? '').origin;
  } catch {
    return undefined;
  }
}
