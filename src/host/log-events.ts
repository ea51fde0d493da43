/**
 * The events of the `logger` option, and the one function through which they reach a logger. Messages are constants,
 * and callers pass only ids, numbers and codes: error messages and text from peers can quote secrets and commands.
 * docs/guides/observability.md lists the events.
 */
import type { LogFields, Logger } from './logger.ts';

/** The level and message of each event. */
export const logEvents = {
  'group.opened': ['info', 'opened the group'],
  'group.waiting': ['info', 'commands are waiting'],
  'group.stalled': ['warn', 'the group has a quorum but makes no progress'],
  'group.ready': ['info', 'commands can be committed'],
  'group.replica-replaced': ['info', 'another replica has taken over in this tab'],
  'group.conflict': ['warn', 'a second history of the group exists'],
  'group.due-failed': ['error', 'scheduled commands have stopped'],
  'group.due-backlog': ['warn', 'catching up on a backlog of scheduled commands'],
  'group.clock-behind': ['warn', "the group time stands still until the server's clock reaches it"],
  'group.replay-differed': [
    'warn',
    'the replay reached another state: check `initial`, edits of the reducer, the time zone and the locale',
  ],
  'group.diverged': [
    'warn',
    "the state differs from the group's: run `checkMachine`, and look for a random comparator, a module's variable, an edited reducer, or the time zone or the locale with `utc: false`",
  ],
  'group.halted': ['error', 'stopped applying commands'],
  'group.resumed': ['info', 'resumed applying commands'],
  'group.stopped': ['error', 'the member has stopped'],
  'group.closed': ['info', 'closed the group'],
  'room.waiting': ['info', 'looking for the group of a room'],
  'election.pre-vote': ['debug', 'requesting pre-votes'],
  'election.started': ['info', 'started an election'],
  'election.won': ['info', 'became the leader'],
  'election.stepped-down': ['info', 'stepped down as the leader'],
  'election.leader-changed': ['info', 'the group has a leader'],
  'election.leader-lost': ['info', 'lost contact with the leader'],
  'election.quorum-lost': ['warn', 'the group has lost its quorum'],
  'election.quorum-reached': ['info', 'the group has a quorum'],
  'membership.joined': ['info', 'the group has admitted this member'],
  'membership.added': ['info', 'a member was added'],
  'membership.changed': ['info', 'the kind of a member has changed'],
  'membership.removed': ['info', 'a member was removed'],
  'link.opened': ['info', 'connected to a peer'],
  'link.closed': ['info', 'disconnected from a peer'],
  'link.refused': ['warn', 'a link was refused'],
  'link.unreachable': ['warn', 'a peer is online but unreachable'],
  'link.turn-failed': ['warn', 'a TURN server has not provided a relay'],
  'link.ice-servers-failed': ['warn', 'the `iceServers` function has not provided a valid list'],
  'link.webrtc-failed': ['warn', 'a WebRTC connection cannot be created'],
  'signaling.connecting': ['debug', 'connecting to the signaling server'],
  'signaling.connected': ['info', 'connected to the signaling server'],
  'signaling.disconnected': ['warn', 'disconnected from the signaling server'],
  'signaling.failed': ['warn', 'signaling is unavailable'],
  'storage.opened': ['info', 'opened the store'],
  'storage.snapshot-taken': ['info', 'took a snapshot'],
  'storage.snapshot-installed': ['info', 'installed a snapshot from a peer'],
  'storage.snapshot-failed': ['error', 'the machine cannot serialize its state'],
  'storage.snapshot-unreadable': ['error', 'the stored snapshot cannot be read'],
  'storage.degraded': ['warn', 'data cannot be persisted'],
  'storage.recovered': ['info', 'data is persisted again'],
  'storage.failed': ['error', 'the store has failed'],
  'server.hibernating': ['debug', 'the server hibernates'],
  'server.problem': ['warn', 'the server needs attention'],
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
