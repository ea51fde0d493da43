/**
 * Mutual authentication of two newly connected hosts. Each sends a hello with a fresh nonce and its public key. Each
 * then signs a transcript of both keys, both nonces, both versions, its own role, and the DTLS fingerprints of both
 * certificates. The fingerprints expose a man in the middle, who must use other certificates. The nonces prevent
 * replay, and the signature proves possession of the key.
 */
import { encode } from '../encoding/msgpack.ts';
import type { HostId } from '../ids.ts';
import { equalBytes } from '../realms.ts';
import { bufferSource, randomBytes, sha256, verify } from './crypto.ts';
import { hostIdOf, type HostSigner } from './host-keys.ts';
import { RefusalError } from './refusals.ts';

export const nonceBytes = 32;

/** The two ends sign with different roles, so that an attacker cannot reflect a host's proof back to it. */
export type HandshakeRole = 'offerer' | 'answerer';

export interface Hello {
  /** The minor version of the wire format. */
  readonly minor: number;
  readonly nonce: Uint8Array;
  readonly publicKey: Uint8Array;
}

/** The handshake values that the sender has observed, with its signature over the transcript. */
export interface HandshakeProof {
  readonly nonce: Uint8Array;
  readonly peerNonce: Uint8Array;
  /** The fingerprints of the sender's certificate and of the certificate that the sender received. */
  readonly fingerprint: string;
  readonly peerFingerprint: string;
  readonly signature: Uint8Array;
}

export interface AuthenticatedPeer {
  readonly host: HostId;
  readonly minor: number;
  /** The session id: 32 bytes that identify this connection. Both ends compute the same value. */
  readonly session: Uint8Array;
}

export interface HandshakeInit {
  readonly identity: HostSigner;
  readonly role: HandshakeRole;
  readonly major: number;
  readonly minor: number;
  /** The fingerprints of the certificates that the underlying connection uses. */
  readonly binding: { readonly local: string; readonly remote: string };
  /** The id that the peer must have, or null to accept any host. */
  readonly expected: HostId | null;
  /** Our nonce of 32 bytes. Generated at random by default. */
  readonly nonce?: Uint8Array;
}

/** One end of the connection: its hello, role and certificate fingerprint. */
interface End extends Hello {
  readonly role: HandshakeRole;
  readonly fingerprint: string;
}

/** Encodes the transcript that the end `own` signs. */
function transcript(major: number, own: End, peer: End): Uint8Array {
  const keys = [own.publicKey, peer.publicKey, own.nonce, peer.nonce, own.fingerprint, peer.fingerprint];
  return encode(['flotilla handshake', major, own.role, own.minor, peer.minor, ...keys]);
}

export class Handshake {
  readonly #init: HandshakeInit;
  readonly #nonce: Uint8Array;
  #peer: Hello | null = null;

  constructor(init: HandshakeInit) {
    this.#init = init;
    this.#nonce = init.nonce ?? randomBytes(nonceBytes);
  }

  hello(): Hello {
    return { minor: this.#init.minor, nonce: this.#nonce, publicKey: this.#init.identity.publicKey };
  }

  /**
   * Validates the peer's hello and returns our proof.
   * @throws RefusalError wrong-key, replayed-handshake, malformed
   */
  async receiveHello(hello: Hello): Promise<HandshakeProof> {
    const { identity, expected, binding } = this.#init;
    if (this.#peer !== null) throw new RefusalError('malformed', 'received a duplicate handshake hello');
    this.#peer = hello;
    if (equalBytes(hello.nonce, this.#nonce)) {
      throw new RefusalError('replayed-handshake', "the peer replayed this host's nonce");
    }
    const host = await hostIdOf(bufferSource(hello.publicKey));
    if (expected !== null && host !== expected) {
      throw new RefusalError(
        'wrong-key',
        `expected the key of host ${expected}, but the peer presented that of ${host}`,
      );
    }
    if (host === identity.id) throw new RefusalError('wrong-key', "the peer presented this host's own key");
    const signature = await identity.sign(transcript(this.#init.major, this.#ours(), this.#theirs(hello)));
    const fingerprint = binding.local;
    const peerFingerprint = binding.remote;
    return { nonce: this.#nonce, peerNonce: hello.nonce, fingerprint, peerFingerprint, signature };
  }

  #ours(): End {
    return { ...this.hello(), role: this.#init.role, fingerprint: this.#init.binding.local };
  }

  #theirs({ minor, nonce, publicKey }: Hello): End {
    const { role, binding } = this.#init;
    const otherRole = role === 'offerer' ? 'answerer' : 'offerer';
    return { minor, nonce, publicKey, role: otherRole, fingerprint: binding.remote };
  }

  /**
   * Verifies the peer's proof and returns its authenticated identity. The signature is checked against the values in
   * the proof before these are compared with our own, so that the error can name the value that differs.
   * @throws RefusalError wrong-key, replayed-handshake, swapped-fingerprint, malformed
   */
  async receiveProof(proof: HandshakeProof): Promise<AuthenticatedPeer> {
    const peer = this.#peer;
    if (peer === null) throw new RefusalError('malformed', 'received a handshake proof before the hello');
    const { role, major, binding } = this.#init;
    const ours = this.#ours();
    const theirs = this.#theirs(peer);
    const claimed = transcript(
      major,
      { ...theirs, nonce: proof.nonce, fingerprint: proof.fingerprint },
      { ...ours, nonce: proof.peerNonce, fingerprint: proof.peerFingerprint },
    );
    if (!(await verify(peer.publicKey, proof.signature, claimed))) {
      throw new RefusalError('wrong-key', "the signature does not match the peer's public key");
    }
    if (!equalBytes(proof.peerNonce, this.#nonce) || !equalBytes(proof.nonce, peer.nonce)) {
      throw new RefusalError('replayed-handshake', 'the proof belongs to a different handshake');
    }
    if (proof.fingerprint !== binding.remote || proof.peerFingerprint !== binding.local) {
      throw new RefusalError(
        'swapped-fingerprint',
        'the two ends see different certificates: the connection is being intercepted',
      );
    }
    const byOfferer = role === 'offerer' ? transcript(major, ours, theirs) : claimed;
    const session = await sha256(encode(['flotilla session', byOfferer]));
    return { host: await hostIdOf(bufferSource(peer.publicKey)), minor: peer.minor, session };
  }
}
