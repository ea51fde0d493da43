/**
 * Opens an end-to-end encrypted link to another host of a custom transport, and then carries that link. The offer and
 * the answer each have an ephemeral public key, as for a link to a server (`socket/message-cipher.ts`). The answering
 * side waits for the first message, because the offering side cannot decrypt anything before the answer has arrived.
 */
import type { LinkPath } from '../link.ts';
import type { Connection } from '../network/connection.ts';
import { NetworkLink } from '../network/network-link.ts';
import type { AttemptFailure, AttemptInit, AttemptListener, LinkAttempt } from '../signaling/link-attempt.ts';
import type { ConnectionSignal, TabOffer } from '../signaling/signals.ts';
import { LinkKey, type MessageCipher } from '../socket/message-cipher.ts';
import type { Payload } from './packets.ts';

/** Starts the `channel` of a `TabOffer` that requests a link over a custom transport. The public key follows. */
export const offerPrefix = 'custom:';

export interface RoutedAttemptInit extends AttemptInit {
  /** The `channel` of the remote host's offer. Not used by the offering side. */
  readonly offer: string;
  readonly send: (payload: Payload) => void;
  /** Called once, when the attempt has failed or its link has ended. */
  readonly released: () => void;
}

const path: LinkPath = { kind: 'custom', local: null, remote: null, rttMs: null };

export class RoutedAttempt implements LinkAttempt {
  readonly kind = 'direct';
  readonly stage = 'signaling';
  readonly number: number;
  readonly initiator: boolean;
  readonly #init: RoutedAttemptInit;
  readonly #listener: AttemptListener;
  readonly #key = LinkKey.make();
  readonly #stopTimer: () => void;
  #cipher: MessageCipher | null = null;
  #link: NetworkLink | null = null;
  #isOver = false;

  constructor(init: RoutedAttemptInit, listener: AttemptListener) {
    const { number, initiator, offer, clock, timeouts } = init;
    this.number = number;
    this.initiator = initiator;
    this.#init = init;
    this.#listener = listener;
    const detail = `the peer did not respond over the custom transport within ${timeouts.signaling} ms`;
    this.#stopTimer = clock.after(timeouts.signaling, () => this.end(detail, 'no-signaling'));
    this.#withKey(async (key) => {
      if (!initiator) this.#cipher = await key.cipherWith('server', offer.slice(offerPrefix.length));
      if (this.#isOver) return;
      listener.signal(
        initiator
          ? { type: 'tab-offer', channel: offerPrefix + key.publicKey }
          : { type: 'socket-answer', key: key.publicKey, url: '' },
      );
    });
  }

  #withKey(action: (key: LinkKey) => Promise<void>): void {
    this.#key.then(action).catch((error: unknown) => this.end(`the key exchange failed: ${String(error)}`));
  }

  signal(signal: ConnectionSignal | TabOffer): void {
    if (!this.initiator || signal.type !== 'socket-answer') return;
    this.#withKey(async (key) => {
      const cipher = await key.cipherWith('page', signal.key);
      if (this.#isOver || this.#cipher !== null) return;
      this.#cipher = cipher;
      // An empty message opens the other end.
      this.#init.send({ kind: 'data', link: this.number, bytes: cipher.encrypt(new Uint8Array()) });
      this.#open(cipher);
    });
  }

  /** Handles an encrypted message of the link. */
  received(encrypted: Uint8Array): void {
    if (this.#isOver || this.#cipher === null) return;
    let message: Uint8Array;
    try {
      message = this.#cipher.open(encrypted);
    } catch {
      this.end('a message failed decryption: the channel has lost, reordered or modified messages');
      return;
    }
    if (this.#link === null) this.#open(this.#cipher);
    else this.#link.handleMessage(message);
  }

  #open(cipher: MessageCipher): void {
    this.#stopTimer();
    const { send, clock } = this.#init;
    const connection: Connection = {
      facts: { isReachable: true, binding: cipher.binding, path: () => Promise.resolve(path) },
      signal: () => undefined,
      destroy: () => this.#release(),
    };
    const channel = {
      send: (message: Uint8Array): void => {
        if (this.#isOver) throw new Error('the link has ended');
        send({ kind: 'data', link: this.number, bytes: cipher.encrypt(message) });
      },
    };
    const link = new NetworkLink({ connection, channels: { control: channel, bulk: channel }, clock });
    this.#link = link;
    link.listen(this.#listener.opened(link));
  }

  /** Fails the attempt or its link. Only the encrypted close message of the link counts as a graceful departure. */
  end(detail: string, reason: AttemptFailure['reason'] = 'channels-failed'): void {
    if (this.#isOver) return;
    this.#release();
    if (this.#link === null) this.#listener.failed({ reason, detail });
    else this.#link.ended({ reason: 'failed', detail });
  }

  abandon(): void {
    if (this.#link === null) this.#release();
  }

  #release(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#stopTimer();
    this.#init.send({ kind: 'reset', link: this.number });
    this.#init.released();
  }
}
