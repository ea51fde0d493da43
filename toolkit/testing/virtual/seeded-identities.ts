/** The keys of a virtual cluster's browsers and tabs. The seed determines them, because their ids break ties. */
import { type Random, seededRandom } from '../../../src/core/random.ts';
import { bufferSource, keyPairOf } from '../../../src/identity/crypto.ts';
import { subtle } from '../../../src/identity/subtle.ts';
import { type HostIdentity, type HostSigner, hostSigner } from '../../../src/identity/host-keys.ts';
import { hasLinkMark } from '../../../src/ids.ts';

export interface SeededIdentity extends HostIdentity {
  readonly signer: HostSigner;
}

/** Enough for 26 tabs and their browsers. */
const poolSize = 52;

/** Members are added synchronously, so their keys are derived in advance, once for all clusters. */
let pool: Promise<readonly SeededIdentity[]> | undefined;

async function drawIdentity(random: Random): Promise<SeededIdentity> {
  const pair = await keyPairOf(Uint8Array.from({ length: 32 }, () => random.below(256)));
  const publicKey = await subtle.importKey('raw', bufferSource(pair.publicKey), 'Ed25519', true, ['verify']);
  const keys = { privateKey: pair.privateKey, publicKey };
  const signer = await hostSigner({ keys });
  return hasLinkMark(signer.id) ? drawIdentity(random) : { host: signer.id, keys, signer };
}

export class SeededIdentities {
  readonly #unused: SeededIdentity[];
  readonly #random: Random;

  private constructor(unused: readonly SeededIdentity[], seed: number) {
    this.#unused = [...unused];
    this.#random = seededRandom(seed, 1, 0);
  }

  static async open(seed: number): Promise<SeededIdentities> {
    pool ??= Promise.all(Array.from({ length: poolSize }, (_, i) => drawIdentity(seededRandom(i, 2, 0))));
    return new SeededIdentities(await pool, seed);
  }

  /** Takes an identity from the pool. */
  take(): SeededIdentity {
    const [identity] = this.#unused.splice(this.#random.below(Math.max(1, this.#unused.length)), 1);
    if (identity === undefined) throw new Error('the pool of identities is empty');
    return identity;
  }

  /** Whether the pool is too small for another tab and its browser. */
  get isLow(): boolean {
    return this.#unused.length < 2;
  }

  async refill(): Promise<void> {
    this.#unused.push(await this.derive());
  }

  /** Derives a further identity. */
  derive(): Promise<SeededIdentity> {
    return drawIdentity(this.#random);
  }
}
