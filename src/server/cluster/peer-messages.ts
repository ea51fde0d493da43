/**
 * The messages between the processes of one server, and their encryption. They travel over the application's public
 * port, so each is encrypted and authenticated with a key that is derived from the server key and the target process.
 * `docs/internals/wire-format.md` describes them.
 */
import { decode, encode } from '../../encoding/msgpack.ts';
import { type Outcome, RaftError, type RaftErrorCode } from '../../errors.ts';
import type { ServerKey } from '../../features/server-client/server-public-key.ts';
import { bufferSource, derive, type Key, randomBytes } from '../../identity/crypto.ts';
import { subtle } from '../../identity/subtle.ts';
import type { PageAuthorization } from '../hosting/connections/page-connections.ts';
import { messageOf } from '../hosting/catalog/server-settings.ts';
import type { ClaimOptions } from '../namespaces/namespace-store.ts';
import type { CallKind } from '../namespaces/owner-calls.ts';
import type { Attempt } from '../namespaces/attempt.ts';

/** The signaling connection of an authorized page. */
export interface SignalingRequest {
  /** The page's IP address. */
  readonly address: string;
  readonly authorization: PageAuthorization;
}

/** A WebSocket that is forwarded to the owner of a namespace. */
export type SocketRequest =
  | (SignalingRequest & { readonly kind: 'signaling' })
  | { readonly kind: 'link'; readonly ticket: string }
  | { readonly kind: 'backend' };

/** The namespace that a request is for. The target claims it if no process owns it, except for a link. */
export interface Destination extends ClaimOptions {
  readonly name: string;
}

/** The part of a request that is verified before its body is read. */
export type RequestHead = { readonly id: string; readonly bodyBytes: number } & (
  | /** Asks for a challenge. */ { readonly kind: 'hello' }
  | /** See `LeasePeers`. */ { readonly kind: 'lease'; readonly challenge: string; readonly process: string }
  | (Destination & { readonly challenge: string } & (
        | SocketRequest
        | { readonly kind: 'call'; readonly call: CallKind }
      ))
);

export interface EncodedError {
  readonly kind: 'error';
  /** Null if the error is not a `RaftError`. */
  readonly code: RaftErrorCode | null;
  readonly message: string;
  readonly outcome: Outcome;
  readonly forPeople: string;
}

export type Answer = Attempt<unknown> | EncodedError;

export function encodeError(error: unknown): EncodedError {
  const known = error instanceof RaftError ? error : null;
  const { code = null, outcome = 'unknown', userMessage = '' } = known ?? {};
  return { kind: 'error', code, message: messageOf(error), outcome, forPeople: userMessage };
}

export const decodeError = ({ code, message, outcome, forPeople }: EncodedError): Error =>
  code === null ? new Error(message) : new RaftError(code, message, { outcome, userMessage: forPeople });

/** What a message is. It is authenticated, so a message cannot be used for another purpose or another request. */
type Purpose = 'head' | `${'body' | 'answer'} ${string}`;

const utf8 = new TextEncoder();
const ivBytes = 12;

/** Encrypts the requests to one process, and its answers. */
export class PeerCipher {
  readonly #key: Promise<Key>;

  constructor({ privateKey }: ServerKey, target: string) {
    this.#key = derive(utf8.encode(privateKey), utf8.encode(target), 'flotilla peer 1', 32).then((bytes) =>
      subtle.importKey('raw', bufferSource(bytes), 'AES-GCM', false, ['encrypt', 'decrypt']),
    );
  }

  async encrypt(purpose: Purpose, value: unknown): Promise<Uint8Array> {
    const iv = randomBytes(ivBytes);
    const plain = bufferSource(encode(value));
    const encrypted = await subtle.encrypt(parametersOf(iv, purpose), await this.#key, plain);
    const message = new Uint8Array(ivBytes + encrypted.byteLength);
    message.set(iv);
    message.set(new Uint8Array(encrypted), ivBytes);
    return message;
  }

  /** Rejects unless a process with the server key has encrypted the message, for this target and purpose. */
  async open(purpose: Purpose, message: Uint8Array): Promise<unknown> {
    const iv = message.subarray(0, ivBytes);
    const encrypted = bufferSource(message.subarray(ivBytes));
    return decode(new Uint8Array(await subtle.decrypt(parametersOf(iv, purpose), await this.#key, encrypted)));
  }
}

const parametersOf = (iv: Uint8Array, purpose: Purpose) =>
  ({ name: 'AES-GCM', iv: bufferSource(iv), additionalData: utf8.encode(purpose) }) as const;
