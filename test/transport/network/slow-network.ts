/**
 * Two authenticated ends of a network link, connected by a simulated TCP stream in virtual time. Both lanes share the
 * stream, as on a WebSocket.
 */
import { seededRandom } from '../../../src/core/random.ts';
import { type Lane, type LinkEnd, noBinding } from '../../../src/transport/link.ts';
import { SecureLink, type SecureLinkListener } from '../../../src/transport/mesh/secure-link.ts';
import { NetworkLink } from '../../../src/transport/network/network-link.ts';
import { VirtualClock } from '../../../toolkit/world/virtual-clock.ts';
import { credentialsOf, entryOf, group, newSigner, until } from '../mesh/peers.ts';

/** The conditions in one direction. */
export interface Conditions {
  readonly kbitPerSecond: number;
  readonly delayMs: number;
  /** The fraction of packets that are lost. Each blocks the stream until its retransmission arrives. */
  readonly loss?: number;
}

const packetBytes = 1400;
/** The headers of the encryption, the WebSocket, TLS, TCP and IP on each message. */
const headerBytes = 96;

/** One direction of the stream, with an unlimited buffer before the bottleneck. */
class Stream {
  /** Null while messages are delivered immediately. */
  conditions: Conditions | null = null;
  isCut = false;
  messages = 0;
  bytes = 0;
  deliver: (message: Uint8Array) => void = () => undefined;
  readonly #clock: VirtualClock;
  readonly #random = seededRandom(1);
  readonly #inFlight: Uint8Array[] = [];
  #freeAt = 0;
  #arrivesAt = 0;

  constructor(clock: VirtualClock) {
    this.#clock = clock;
  }

  send(message: Uint8Array): void {
    this.messages++;
    this.bytes += message.byteLength + headerBytes;
    if (this.isCut) return;
    if (this.conditions === null) {
      queueMicrotask(() => this.deliver(message));
      return;
    }
    const { kbitPerSecond, delayMs, loss = 0 } = this.conditions;
    const now = this.#clock.now();
    this.#freeAt = Math.max(now, this.#freeAt) + (8 * (message.byteLength + headerBytes)) / kbitPerSecond;
    let resendMs = 0;
    for (let offset = 0; offset < message.byteLength; offset += packetBytes)
      if (this.#random.below(10_000) < loss * 10_000) resendMs = 200 + 2 * delayMs;
    this.#arrivesAt = Math.max(this.#arrivesAt, this.#freeAt + delayMs + resendMs);
    this.#inFlight.push(message);
    this.#clock.after(this.#arrivesAt - now, () => this.deliver(this.#inFlight.shift() ?? message));
  }
}

export interface Side {
  readonly link: SecureLink;
  /** The stream on which this end sends. */
  readonly out: Stream;
  readonly received: { readonly frame: Uint8Array; readonly lane: Lane; readonly at: number }[];
  /** The value of `link.isStalled` after each change. */
  readonly stalls: boolean[];
  readonly end: () => LinkEnd | null;
}

export interface SlowNetwork {
  readonly clock: VirtualClock;
  readonly client: Side;
  readonly server: Side;
  /** Sets the conditions from the client to the server, and those in the other direction. */
  set(upstream: Conditions, downstream?: Conditions): void;
  /** Advances time until `holds` returns true. Runs microtasks after each event, because they flush batches. */
  run(holds: () => boolean, limitMs?: number): Promise<void>;
}

export interface SlowNetworkOptions {
  readonly isServerLink?: boolean;
}

export async function slowNetwork({ isServerLink = true }: SlowNetworkOptions = {}): Promise<SlowNetwork> {
  const clock = new VirtualClock();
  const up = new Stream(clock);
  const down = new Stream(clock);
  const credentials = await credentialsOf(7);
  const signers = { client: await newSigner(), server: await newSigner() };
  const open = (name: 'client' | 'server', out: Stream, into: Stream): Side => {
    const facts = { isReachable: true, binding: noBinding, path: () => Promise.reject(new Error('there is none')) };
    const connection = { facts, signal: () => undefined, destroy: () => undefined };
    const raw = new NetworkLink({ connection, channels: { control: out, bulk: out }, clock });
    into.deliver = (message) => raw.handleMessage(message);
    const [received, stalls]: [Side['received'], boolean[]] = [[], []];
    let end: LinkEnd | null = null;
    const authenticated = (): void => link.requestAdmission(group);
    const listener: SecureLinkListener = {
      authenticated,
      peerConnected: () => undefined,
      peerDisconnected: () => undefined,
      received: (_link, frame, lane) => received.push({ frame, lane, at: clock.now() }),
      linkMessageReceived: () => undefined,
      refused: () => undefined,
      closed: (_link, closed) => (end = closed),
    };
    const identity = signers[name];
    const role = name === 'client' ? 'offerer' : 'answerer';
    const entry = entryOf(credentials, identity);
    const init = { identity, role, expected: null, clock, entry: () => entry, isServerLink } as const;
    const link = new SecureLink(raw, init, listener);
    raw.listen(link);
    clock.every(500, () => {
      link.tick();
      if (link.isStalled !== (stalls.at(-1) ?? false)) stalls.push(link.isStalled);
    });
    return { link, out, received, stalls, end: () => end };
  };
  const client = open('client', up, down);
  const server = open('server', down, up);
  await until(() => client.link.shares(group) && server.link.shares(group), 'the handshake');
  return {
    clock,
    client,
    server,
    set: (upstream: Conditions, downstream: Conditions = upstream): void => {
      [up.conditions, down.conditions] = [upstream, downstream];
    },
    run: async (holds: () => boolean, limitMs = 600_000): Promise<void> => {
      const end = clock.now() + limitMs;
      await Promise.resolve();
      while (!holds()) {
        if (!clock.step(end)) throw new Error(`the condition did not hold within ${limitMs} ms`);
        await Promise.resolve();
      }
    },
  };
}
