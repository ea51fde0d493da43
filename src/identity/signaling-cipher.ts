/**
 * Encrypts and authenticates signaling messages (AES-256-GCM) with a key that only invite holders have. A signaling
 * server or relaying host sees only their size and topic. All holders share that key, so each host also signs its
 * messages to prevent impersonation.
 *
 * To prevent replay, even across restarts, each message contains the sender's and the receiver's instance id (`run`)
 * and a sequence number. A greeting has no receiver, because its sender knows no peer yet. It can therefore be
 * replayed, and proves nothing until its sender responds.
 */
import { fromBase64Url, toBase64Url } from '../encoding/base64url.ts';
import { FieldReader } from '../encoding/field-reader.ts';
import { decode, encode } from '../encoding/msgpack.ts';
import type { HostId } from '../ids.ts';
import { bufferBytes } from '../realms.ts';
import type { Credentials } from './derived-keys.ts';
import { bufferSource, publicKeyBytes, randomBytes, signatureBytes, verify } from './crypto.ts';
import { subtle } from './subtle.ts';
import { hostIdOf, type HostSigner } from './host-keys.ts';

const cipherVersion = 2;
const ivBytes = 12;
const maxRunLength = 64;
/** The size of the replay window: messages on different routes may be reordered by up to this many sequence numbers. */
const windowSize = 256;
/**
 * The maximum number of senders with a replay window. A message from an evicted sender can be replayed once, but the
 * resulting handshake fails.
 */
const maxSenders = 256;

export interface HostRun {
  readonly host: HostId;
  readonly run: string;
}

export interface Decrypted {
  readonly from: HostRun;
  /** The receiver's instance id, or null for a greeting. */
  readonly to: string | null;
  readonly text: string;
}

/** Why a message was dropped. */
export type DecryptionFault = 'not-sealed' | 'replayed' | 'for-another';

const isRun = (text: string): text is string => text.length > 0 && text.length <= maxRunLength;
const isText = (text: string): text is string => text.length <= 1_000_000;

/**
 * Creates the sequence number generator for one instance of a host. All its groups share it, also across reconnects.
 */
export function messageCounter(): () => number {
  let count = 0;
  return () => ++count;
}

export class SignalingCipher {
  readonly #signer: HostSigner;
  readonly #run: string;
  readonly #topic: string;
  readonly #key: CryptoKey;
  readonly #additional: Uint8Array<ArrayBuffer>;
  readonly #nextNumber: () => number;
  readonly #windows = new Map<string, ReplayWindow>();

  /**
   * @param run the unique id of this instance of our host
   * @param nextNumber this instance's `messageCounter`. It must be shared, because peers also remember the numbers that
   *   an earlier `SignalingCipher` used.
   */
  constructor(
    { sealingKey, topic }: Pick<Credentials, 'sealingKey' | 'topic'>,
    signer: HostSigner,
    run: string,
    nextNumber: () => number,
  ) {
    this.#nextNumber = nextNumber;
    this.#signer = signer;
    this.#run = run;
    this.#topic = topic;
    this.#key = sealingKey;
    this.#additional = bufferSource(encode(['flotilla signaling', topic]));
  }

  /**
   * Signs and encrypts a signaling message.
   * @param to the receiver's instance id, or null for a greeting
   */
  async encrypt(to: string | null, text: string): Promise<string> {
    const iv = bufferSource(randomBytes(ivBytes));
    const signedFields = [this.#run, to, this.#nextNumber(), text] as const;
    const signature = await this.#signer.sign(this.#statement(...signedFields));
    const plain = bufferSource(encode([...signedFields, this.#signer.publicKey, signature]));
    const algorithm = { name: 'AES-GCM', iv, additionalData: this.#additional };
    const encrypted = bufferBytes(await subtle.encrypt(algorithm, this.#key, plain));
    const message = new Uint8Array(1 + ivBytes + encrypted.byteLength);
    message[0] = cipherVersion;
    message.set(iv, 1);
    message.set(encrypted, 1 + ivBytes);
    return toBase64Url(message);
  }

  /** Encodes the bytes that a message's signature covers. */
  #statement(run: string, to: string | null, number: number, text: string): Uint8Array {
    return encode(['flotilla signal', this.#topic, run, to, number, text]);
  }

  async decrypt(encrypted: string): Promise<Decrypted | DecryptionFault> {
    try {
      const message = fromBase64Url(encrypted);
      if (message[0] !== cipherVersion) return 'not-sealed';
      const iv = bufferSource(message.subarray(1, 1 + ivBytes));
      const algorithm = { name: 'AES-GCM', iv, additionalData: this.#additional };
      const plain = await subtle.decrypt(algorithm, this.#key, bufferSource(message.subarray(1 + ivBytes)));
      const fields = new FieldReader(decode(bufferBytes(plain), 1));
      const run = fields.text(isRun);
      const to = fields.textOrNull(isRun);
      const number = fields.integer(1);
      const text = fields.text(isText);
      if (run === this.#run || (to !== null && to !== this.#run)) return 'for-another';
      const publicKey = fields.bytes(publicKeyBytes);
      const signature = fields.bytes(signatureBytes);
      if (!(await verify(publicKey, signature, this.#statement(run, to, number, text)))) return 'not-sealed';
      const host = await hostIdOf(bufferSource(publicKey));
      return this.#window(`${host} ${run}`).admit(number) ? { from: { host, run }, to, text } : 'replayed';
    } catch {
      return 'not-sealed';
    }
  }

  #window(sender: string): ReplayWindow {
    const known = this.#windows.get(sender) ?? new ReplayWindow();
    // Reinsert the sender to keep the map in LRU order, so that the least recently active sender is evicted first.
    this.#windows.delete(sender);
    this.#windows.set(sender, known);
    const [oldest] = this.#windows.keys();
    if (this.#windows.size > maxSenders && oldest !== undefined) this.#windows.delete(oldest);
    return known;
  }
}

/**
 * A sliding replay window for one sender. Accepts each sequence number once, and rejects any that is `windowSize` or
 * more below the highest.
 */
export class ReplayWindow {
  #highest = 0;
  readonly #seen = new Set<number>();

  admit(number: number): boolean {
    if (number <= this.#highest - windowSize || this.#seen.has(number)) return false;
    this.#seen.add(number);
    if (number > this.#highest) {
      this.#highest = number;
      for (const seen of this.#seen) if (seen <= number - windowSize) this.#seen.delete(seen);
    }
    return true;
  }
}
