/**
 * Models a mobile network on the loopback interface. Chromium's own throttling has no handshakes and no slow start, and
 * the WAN rig needs root. The model has no DNS and no packet loss.
 */
import { createSocket, type Socket as UdpSocket } from 'node:dgram';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { AccessLink } from '../../scripts/shared/wan/access-link.ts';

export const roundTripMs = 150;
const downKbitPerSecond = 1600;
const upKbitPerSecond = 750;

const segmentBytes = 1460;
const headerBytes = 58;
/** TCP's initial congestion window (RFC 6928). */
const initialWindow = 10 * segmentBytes;
/** A little more than the bandwidth-delay product, which keeps the link busy and its queue short. */
const largestWindow = (1.25 * downKbitPerSecond * roundTripMs) / 8;

function linkOf(kbitPerSecond: number): AccessLink {
  const after = (ms: number, run: () => void): void => void setTimeout(run, ms);
  // Nothing here would retransmit a dropped segment, so the queue has no limit.
  const link = new AccessLink({ now: () => performance.now(), after, random: Math.random }, Infinity);
  link.conditions = { delayMs: roundTripMs / 2, loss: 0, kbitPerSecond };
  return link;
}

/** The server's end of a TCP connection. A write completes when the congestion window has admitted all of it. */
class SlowConnection extends Duplex {
  readonly #browser: Socket;
  readonly #down: AccessLink;
  #window = initialWindow;
  #unacknowledged = 0;
  #blockedWrite: (() => void) | null = null;

  constructor(browser: Socket, up: AccessLink, down: AccessLink) {
    super();
    this.#browser = browser;
    this.#down = down;
    const handshake = sleep(roundTripMs);
    const upload = (bytes: number, arrive: () => void): void =>
      void handshake.then(() => up.carry(bytes + headerBytes, arrive));
    browser.on('data', (data) => upload(data.length, () => this.push(data)));
    browser.on('error', () => undefined).on('close', () => upload(0, () => this.destroy()));
    this.on('close', () => down.carry(headerBytes, () => browser.destroy()));
  }

  override _read(): void {
    // Data is pushed when it arrives.
  }

  override _write(data: Buffer, encoding: BufferEncoding, done: () => void): void {
    for (let offset = 0; offset < data.length; offset += segmentBytes) {
      if (this.#unacknowledged >= this.#window) {
        this.#blockedWrite = () => this._write(data.subarray(offset), encoding, done);
        return;
      }
      this.#send(data.subarray(offset, offset + segmentBytes));
    }
    done();
  }

  #send(segment: Buffer): void {
    this.#unacknowledged += segment.length;
    this.#down.carry(segment.length + headerBytes, () => {
      this.#browser.write(segment);
      setTimeout(() => this.#acknowledge(segment.length), roundTripMs / 2);
    });
  }

  #acknowledge(bytes: number): void {
    this.#unacknowledged -= bytes;
    this.#window = Math.min(this.#window + bytes, largestWindow);
    const resume = this.#blockedWrite;
    this.#blockedWrite = null;
    resume?.();
  }
}

export class MobileNetwork {
  readonly #up = linkOf(upKbitPerSecond);
  readonly #down = linkOf(downKbitPerSecond);
  readonly #sockets: Socket[] = [];
  readonly #relays = new Map<number, UdpSocket>();

  /** Returns the stream that a server uses in place of the browser's socket. */
  carry(browser: Socket): Duplex {
    this.#sockets.push(browser);
    return new SlowConnection(browser, this.#up, this.#down);
  }

  /** Forwards a UDP port of 127.0.0.2 to the same port of 127.0.0.1. `probe.ts` directs WebRTC there. */
  relay(port: number): void {
    if (this.#relays.has(port)) return;
    const relay = createSocket('udp4', (packet, sender) => {
      // The packet leaves from the sender's relay, so that the response is delayed too.
      const deliver = (): void => this.#relays.get(sender.port)?.send(packet, port, '127.0.0.1');
      if (sender.address === '127.0.0.1') this.#down.carry(packet.length + headerBytes, deliver);
    });
    this.#relays.set(port, relay.bind(port, '127.0.0.2'));
  }

  close(): void {
    for (const socket of this.#sockets) socket.destroy();
    for (const relay of this.#relays.values()) relay.close();
    this.#relays.clear();
  }
}
