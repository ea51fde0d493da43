/**
 * End-to-end encryption for a link over a WebSocket, because a proxy that terminates TLS could otherwise read and
 * modify messages. Each end generates an ephemeral ECDH key and sends the public key in an encrypted signal. This gives
 * forward secrecy: recorded traffic cannot be decrypted later, even with the invite.
 *
 * The cipher is a synchronous ChaCha20-Poly1305 rather than WebCrypto, which is asynchronous. A closing page cannot
 * wait for a promise, yet it must still send its advance vote for a successor (rule W4) and its close message. The
 * cipher is also faster for short messages: 18 µs instead of 120 µs.
 */
import { chacha20poly1305 } from '@noble/ciphers/chacha.js';
import { fromBase64Url, toBase64Url } from '../../encoding/base64url.ts';
import { bufferSource, derive } from '../../identity/crypto.ts';
import { subtle } from '../../identity/subtle.ts';
import { bufferBytes } from '../../realms.ts';
import type { ChannelBinding } from '../link.ts';

/** The side of a WebSocket link: the client that opens it (`page`), or the `server` that accepts it. */
export type SocketEnd = 'page' | 'server';

const curve = { name: 'ECDH', namedCurve: 'P-256' } as const;
const secretBits = 256;
const keyBytes = 32;
const nonceBytes = 12;

/**
 * Returns a generator of counter nonces for one direction. With these, decryption fails if a message is dropped,
 * replayed or reordered. Each call overwrites the previous nonce.
 */
function countedNonces(): () => Uint8Array {
  let count = 0;
  const nonce = new Uint8Array(nonceBytes);
  const view = new DataView(nonce.buffer);
  return () => {
    view.setUint32(nonceBytes - 8, count / 2 ** 32);
    view.setUint32(nonceBytes - 4, count++);
    return nonce;
  };
}

/** An implementation of ChaCha20-Poly1305, for one message. `decrypt` throws if the message is not authentic. */
export type LinkCipher = (
  key: Uint8Array,
  nonce: Uint8Array,
) => Record<'encrypt' | 'decrypt', (bytes: Uint8Array) => Uint8Array>;

export interface MessageCipher {
  /** The public keys of both ends. The link handshake authenticates them. */
  readonly binding: ChannelBinding;
  encrypt(message: Uint8Array): Uint8Array<ArrayBuffer>;
  /**
   * Decrypts the next incoming message.
   * @throws Error if the message was modified, or is not the next in sequence
   */
  open(encrypted: Uint8Array): Uint8Array;
}

/** One end's ephemeral ECDH key pair, used for a single link. */
export class LinkKey {
  /** The public key in base64url, as sent in a signal. */
  readonly publicKey: string;
  readonly #privateKey: CryptoKey;

  private constructor(publicKey: string, privateKey: CryptoKey) {
    this.publicKey = publicKey;
    this.#privateKey = privateKey;
  }

  static async make(): Promise<LinkKey> {
    const { publicKey, privateKey } = await subtle.generateKey(curve, false, ['deriveBits']);
    return new LinkKey(toBase64Url(bufferBytes(await subtle.exportKey('raw', publicKey))), privateKey);
  }

  /**
   * Derives the keys for both directions from this key and the remote public key, and returns the link's cipher.
   * @param end the local side of the link
   * @param theirs the remote end's public key, in base64url
   * @throws Error if the remote key is invalid
   */
  async cipherWith(end: SocketEnd, theirs: string, cipher: LinkCipher = chacha20poly1305): Promise<MessageCipher> {
    const other = await subtle.importKey('raw', bufferSource(fromBase64Url(theirs)), curve, false, []);
    const secret = bufferBytes(await subtle.deriveBits({ name: 'ECDH', public: other }, this.#privateKey, secretBits));
    const [page, server] = end === 'page' ? [this.publicKey, theirs] : [theirs, this.publicKey];
    const keys = await derive(secret, new Uint8Array(0), `flotilla socket ${page} ${server}`, 2 * keyBytes);
    const byPage = keys.subarray(0, keyBytes);
    const byServer = keys.subarray(keyBytes);
    const [out, into] = end === 'page' ? [byPage, byServer] : [byServer, byPage];
    const nextOut = countedNonces();
    const nextIn = countedNonces();
    return {
      binding: { local: `p-256 ${this.publicKey}`, remote: `p-256 ${theirs}` },
      encrypt: (message) => bufferSource(cipher(out, nextOut()).encrypt(message)),
      open: (encrypted) => cipher(into, nextIn()).decrypt(encrypted),
    };
  }
}
