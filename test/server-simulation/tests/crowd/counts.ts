/** What a `Crowd` counts for each page, and arithmetic on those counts. */

/**
 * The interval of `proposeEverySecond`. A heartbeat that crosses an append makes the leader probe, and at exactly one
 * second that would hit all commands or none. This way, 20 commands meet every phase of the heartbeats once.
 */
export const commandIntervalMs = 1010;

export interface Volume {
  messages: number;
  bytes: number;
}

export interface Counts {
  /** Data channel messages. A batch of frames is one message. */
  readonly sent: Volume;
  readonly received: Volume;
  /** WebSocket messages: signaling, and the link to a server. */
  readonly socketSent: Volume;
  readonly socketReceived: Volume;
  /** The frames in `sent`, by message kind. Each frame of a batch counts, so they add up to more than `sent`. */
  readonly sentByKind: Record<string, Volume>;
  /** Storage transactions that a browser syncs: log, hard state, snapshots, outbox and the group record. */
  syncedWrites: number;
  /** Storage transactions that hold only hints, and are not synced. */
  relaxedWrites: number;
  /** WebRTC connections that have opened. Both ends count a connection. */
  connectionsOpened: number;
}

const directions = ['sent', 'received', 'socketSent', 'socketReceived'] as const;

export const noVolume = (): Volume => ({ messages: 0, bytes: 0 });

export const noCounts = (): Counts => ({
  sent: noVolume(),
  received: noVolume(),
  socketSent: noVolume(),
  socketReceived: noVolume(),
  sentByKind: {},
  syncedWrites: 0,
  relaxedWrites: 0,
  connectionsOpened: 0,
});

function addVolume(sum: Volume, { messages, bytes }: Volume, sign: number): void {
  sum.messages += sign * messages;
  sum.bytes += sign * bytes;
}

function add(sum: Counts, counts: Counts, sign: number): void {
  for (const direction of directions) addVolume(sum[direction], counts[direction], sign);
  for (const [kind, volume] of Object.entries(counts.sentByKind)) {
    addVolume((sum.sentByKind[kind] ??= noVolume()), volume, sign);
  }
  sum.syncedWrites += sign * counts.syncedWrites;
  sum.relaxedWrites += sign * counts.relaxedWrites;
  sum.connectionsOpened += sign * counts.connectionsOpened;
}

export function sumOf(all: readonly Counts[]): Counts {
  const sum = noCounts();
  for (const counts of all) add(sum, counts, 1);
  return sum;
}

export function difference(after: Counts, before: Counts): Counts {
  const result = sumOf([after]);
  add(result, before, -1);
  const kinds = Object.entries(result.sentByKind).filter(([, { messages }]) => messages > 0);
  return { ...result, sentByKind: Object.fromEntries(kinds) };
}
