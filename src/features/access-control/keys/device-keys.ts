/**
 * Signs commands with this device's key, and verifies other devices' signatures, for
 * `access-control/member/signed-commands.ts`. Web Crypto is asynchronous and the member is not, so results are
 * delivered through callbacks.
 */
import { toBase64Url } from '../../../encoding/base64url.ts';
import { RaftError } from '../../../errors.ts';
import type { HostId } from '../../../ids.ts';
import { bufferSource } from '../../../identity/crypto.ts';
import { subtle } from '../../../identity/subtle.ts';
import { isMixedOrder, isPoint, verifyPortably } from '../../../identity/curve.ts';
import { hostIdOf, type HostSigner } from '../../../identity/host-keys.ts';
import { retry } from '../../../retry.ts';

interface KnownKey {
  readonly host: HostId;
  readonly key: CryptoKey;
}

/** The maximum number of cached public keys. Importing a key takes as long as verifying a signature. */
const maxKeys = 1000;

/** The delays in milliseconds between retries of a Web Crypto call. Browsers can fail transiently. */
const retryDelaysMs = [10, 100, 1000, 4000];

/** Defines how `WebCryptoKeys` waits between retries and reports a persistent Web Crypto failure. */
export interface CryptoFailures {
  readonly pause: (milliseconds: number) => Promise<void>;
  /** Called when all retries have failed. No result is delivered then, so the member must stop. */
  readonly failed: (error: RaftError) => void;
}

/** The default failure handling: retry without delay, then throw. For programs that should exit on such an error. */
const thrown: CryptoFailures = {
  pause: () => Promise.resolve(),
  failed: (error) => {
    throw error;
  },
};

export class WebCryptoKeys {
  readonly device: HostId;
  readonly #signer: HostSigner;
  readonly #failures: CryptoFailures;
  readonly #allChecked: () => void;
  readonly #known = new Map<string, Promise<KnownKey>>();
  #pendingChecks = 0;

  /** @param allChecked called whenever the result of the last pending `check` has been delivered */
  constructor(signer: HostSigner, failures: CryptoFailures = thrown, allChecked: () => void = () => undefined) {
    this.#allChecked = allChecked;
    this.device = signer.id;
    this.#signer = signer;
    this.#failures = failures;
  }

  sign(statement: Uint8Array, signed: (proof: Uint8Array) => void): void {
    const { publicKey } = this.#signer;
    const onResult = (signature: Uint8Array): void => signed(Uint8Array.of(...publicKey, ...signature));
    this.#withRetries(() => this.#signer.sign(statement), onResult);
  }

  check(key: Uint8Array, signature: Uint8Array, statement: Uint8Array, checked: (signer: HostId | null) => void): void {
    const onResult = (signer: HostId | null): void => {
      checked(signer);
      if (--this.#pendingChecks === 0) this.#allChecked();
    };
    this.#pendingChecks++;
    this.#withRetries(() => this.#signerOf(key, signature, statement), onResult);
  }

  /**
   * Runs a Web Crypto operation with retries, and passes its result to `onResult`. An error is never treated as an
   * invalid signature, because this member's state would then diverge from the others.
   */
  #withRetries<Result>(operation: () => Promise<Result>, onResult: (answer: Result) => void): void {
    const { pause, failed } = this.#failures;
    void retry({ delaysMs: retryDelaysMs, wait: pause }, operation).then(onResult, (cause: unknown) => {
      const remedy = 'reload the page, or restart the browser if that does not help';
      const message = `Web Crypto signing has stopped working in this browser: ${remedy}`;
      failed(new RaftError('NOT_SUPPORTED', message, { cause }));
    });
  }

  async #signerOf(publicKey: Uint8Array, signature: Uint8Array, statement: Uint8Array): Promise<HostId | null> {
    // Engines disagree on mixed-order keys, so verify these in JavaScript (P3). Rejecting them would differ from how
    // earlier releases applied the log.
    if (isMixedOrder(publicKey)) {
      return (await verifyPortably(publicKey, signature, statement)) ? hostIdOf(bufferSource(publicKey)) : null;
    }
    try {
      const { host, key } = await this.#knownKey(publicKey);
      const isValid = await subtle.verify('Ed25519', key, bufferSource(signature), bufferSource(statement));
      return isValid ? host : null;
    } catch (error) {
      // An engine may throw for bytes that are not a curve point. Such a signature is invalid in every engine.
      if (isPoint(publicKey) && isPoint(signature.subarray(0, 32))) throw error;
      return null;
    }
  }

  #knownKey(bytes: Uint8Array): Promise<KnownKey> {
    const name = toBase64Url(bytes);
    const known = this.#known.get(name) ?? importKey(bufferSource(bytes.slice()));
    if (this.#known.size >= maxKeys) this.#known.clear();
    this.#known.set(name, known);
    known.catch(() => this.#known.delete(name));
    return known;
  }
}

async function importKey(bytes: Uint8Array<ArrayBuffer>): Promise<KnownKey> {
  const key = await subtle.importKey('raw', bytes, 'Ed25519', false, ['verify']);
  return { host: await hostIdOf(bytes), key };
}
