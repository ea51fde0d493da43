/** The network of `Tabs`. Tests name hosts by id, and it finds their keys. */
import { fail } from 'node:assert';
import { createHash, KeyObject, sign } from 'node:crypto';
import type { HostIdentity, HostSigner } from '../../src/identity/host-keys.ts';
import { type HostId, hostIdBytes } from '../../src/ids.ts';
import type { ConnectorFactory } from '../../src/transport/transport.ts';
import { MemoryNetwork } from '../../toolkit/testing/links/memory-network.ts';
import { ed25519Key } from '../server-simulation/world/instant-crypto.ts';
import type { VirtualClock } from '../../toolkit/world/virtual-clock.ts';

/** Does what `hostSigner` does, but synchronously. */
function signerOf(privateKey: KeyObject): HostSigner {
  const publicKey = new Uint8Array(Buffer.from(privateKey.export({ format: 'jwk' }).x ?? '', 'base64url'));
  const id = createHash('sha256').update(publicKey).digest().toString('base64url', 0, hostIdBytes) as HostId;
  return { id, publicKey, sign: (message) => Promise.resolve(new Uint8Array(sign(null, message, privateKey))) };
}

/** In the order of their ids, which decides who dials, and breaks ties among voters. */
const numbered = Array.from({ length: 256 }, (_, i) => signerOf(ed25519Key(Buffer.alloc(32, i)))).sort((one, other) =>
  one.id < other.id ? -1 : 1,
);

/** Returns the id of a host whose key the network has. Ids repeat after 256 numbers. */
export const hostId = (number: number): HostId => numbered[number % numbered.length]?.id ?? fail();

export class TestNetwork extends MemoryNetwork {
  readonly #clock: VirtualClock;
  readonly #signers = new Map(numbered.map((signer) => [signer.id, signer]));
  readonly #owners = new Map<HostId, HostId>();

  /** @param delayMs returns the delay of the next frame. It never overtakes an earlier one. */
  constructor(clock: VirtualClock, delayMs: () => number) {
    const lastArrivals = new Map<string, number>();
    super(clock, {
      carry: (from, to, deliver) => {
        const arrival = Math.max(lastArrivals.get(from + to) ?? 0, clock.queue.now + delayMs());
        lastArrivals.set(from + to, arrival);
        clock.queue.after(arrival - clock.queue.now, () => clock.run(deliver));
      },
    });
    this.#clock = clock;
  }

  /** Records that the host `links` runs the members of a database. */
  setOwner(links: HostId, { host, keys }: HostIdentity): void {
    if (!this.#signers.has(host)) this.#signers.set(host, signerOf(KeyObject.from(keys.privateKey)));
    this.#owners.set(links, host);
  }

  /** @param minor the minor wire version that the host announces */
  connector(host: HostId, minor?: number): ConnectorFactory {
    return (received, keys) => {
      const identity = this.#signers.get(host);
      const owner = this.#signers.get(this.#owners.get(host) ?? host);
      if (identity === undefined || owner === undefined) throw new Error(`the key of ${host} is unknown`);
      return this.attach({ identity, owner, clock: this.#clock, minor })(received, keys);
    };
  }
}
