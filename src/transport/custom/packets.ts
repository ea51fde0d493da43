/**
 * The packets that routers exchange over a channel. Each is a MessagePack array that starts with its kind. Receivers
 * ignore unknown kinds and trailing fields. See docs/internals/wire-format.md.
 */
import type { FoundingWish } from '../../../signaling-server/protocol.ts';
import { FieldReader } from '../../encoding/field-reader.ts';
import { decode, encode } from '../../encoding/msgpack.ts';

/** The signaling topics of a host, each with the host's wish for the bootstrap token. */
export type Topics = readonly (readonly [topic: string, wish: FoundingWish | null])[];

/** A host that a router can reach. */
export interface PacketRoute {
  /** The id of the host's instance. */
  readonly host: string;
  /** The routers on the way, from the one that announces the route to the one of the host. */
  readonly path: readonly string[];
  readonly topics: Topics;
}

/** What one host sends to another. */
export type Payload =
  /** An encrypted signaling message. */
  | { readonly kind: 'signal'; readonly topic: string; readonly text: string }
  /** An encrypted message of the link that was opened by the attempt with the number `link`. */
  | { readonly kind: 'data'; readonly link: number; readonly bytes: Uint8Array }
  /** The sender does not have this link. */
  | { readonly kind: 'reset'; readonly link: number };

export interface Envelope {
  readonly from: string;
  readonly to: string;
  /** How many routers have forwarded the envelope. */
  readonly hops: number;
  readonly payload: Payload;
}

export type Packet =
  /** Replaces the sender's routes. */
  | { readonly kind: 'routes'; readonly version: number; readonly routes: readonly PacketRoute[] }
  /** Shows that the sender is alive, and which version of its routes is current. */
  | { readonly kind: 'beacon'; readonly version: number }
  /** Requests the routes of the router `via`, or of all routers if that is empty. */
  | { readonly kind: 'ask'; readonly via: string }
  /** The sender leaves the channel. */
  | { readonly kind: 'bye' }
  /** An envelope that the router `via` must deliver or forward. */
  | { readonly kind: 'envelope'; readonly via: string; readonly envelope: Envelope };

/** The maximum number of hosts that a router tracks, and of elements in any list of a packet. */
export const maxHosts = 1024;

const maxDepth = 5;
const isName = (text: string): text is string => text.length <= 128;
const isText = (text: string): text is string => text.length <= 64 * 1024;

function payloadFields(payload: Payload): readonly unknown[] {
  if (payload.kind === 'signal') return [payload.kind, payload.topic, payload.text];
  return payload.kind === 'data' ? [payload.kind, payload.link, payload.bytes] : [payload.kind, payload.link];
}

function fieldsOf(packet: Packet): readonly unknown[] {
  switch (packet.kind) {
    case 'routes':
      return [packet.version, packet.routes.map(({ host, path, topics }) => [host, path, topics])];
    case 'beacon':
      return [packet.version];
    case 'ask':
      return [packet.via];
    case 'bye':
      return [];
    case 'envelope': {
      const { from, to, hops, payload } = packet.envelope;
      return [packet.via, from, to, hops, ...payloadFields(payload)];
    }
  }
}

export const encodePacket = (packet: Packet): Uint8Array => encode([packet.kind, ...fieldsOf(packet)]);

function readRoute(fields: FieldReader): PacketRoute {
  const host = fields.text(isName);
  const path = fields.list((list) => list.text(isName));
  const readTopic = (topic: FieldReader): Topics[number] => [
    topic.text(isName),
    topic.textOrNull(isName) as FoundingWish | null,
  ];
  return { host, path, topics: fields.list((list) => list.record(readTopic)) };
}

function readPayload(fields: FieldReader): Payload | null {
  const kind = fields.text(isName);
  if (kind === 'signal') return { kind, topic: fields.text(isName), text: fields.text(isText) };
  if (kind === 'data') return { kind, link: fields.integer(), bytes: fields.bytes() };
  return kind === 'reset' ? { kind, link: fields.integer() } : null;
}

/**
 * Decodes a packet. Returns null for an unknown kind.
 * @throws Error if the packet is malformed
 */
export function decodePacket(bytes: Uint8Array): Packet | null {
  const fields = new FieldReader(decode(bytes, maxDepth, maxHosts));
  const kind = fields.text(isName);
  switch (kind) {
    case 'routes':
      return { kind, version: fields.integer(), routes: fields.list((list) => list.record(readRoute)) };
    case 'beacon':
      return { kind, version: fields.integer() };
    case 'ask':
      return { kind, via: fields.text(isName) };
    case 'bye':
      return { kind };
    case 'envelope': {
      const via = fields.text(isName);
      const from = fields.text(isName);
      const to = fields.text(isName);
      const hops = fields.integer();
      const payload = readPayload(fields);
      return payload && { kind, via, envelope: { from, to, hops, payload } };
    }
    default:
      return null;
  }
}
