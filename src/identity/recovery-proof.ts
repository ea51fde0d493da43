/**
 * Proves who forced the recovery of an access-controlled group, which only an owner or the server may do (P14). The
 * recovering host signs the new generation, so that a member that relays it cannot attribute it to another host.
 * Members verify the proof before they switch to that generation.
 */
import { encode } from '../encoding/msgpack.ts';
import type { GroupId, HostId } from '../ids.ts';
import { bufferSource, publicKeyBytes } from './crypto.ts';
import type { Generation, Recovery } from './group-generation.ts';
import { hostIdOf, type HostSigner } from './host-keys.ts';

/**
 * Encodes the signed statement: the group id and the ids of all recoveries so far. Log positions are omitted, because a
 * later restore from a backup can change the position of an earlier recovery.
 */
const statementOf = (group: GroupId, generation: Generation): Uint8Array =>
  encode(['flotilla recovery', group, ...generation.map(({ id }) => id)]);

/** Returns the generation `before` extended by `recovery`, which is signed by `signer`. */
export async function signGeneration(
  signer: HostSigner,
  group: GroupId,
  before: Generation,
  recovery: Recovery,
): Promise<Generation> {
  const signature = await signer.sign(statementOf(group, [...before, recovery]));
  return [...before, { ...recovery, proof: Uint8Array.of(...signer.publicKey, ...signature) }];
}

/** Returns the host that forced a generation's last recovery, or null if the proof is missing or invalid. */
export async function recoveredBy(group: GroupId, generation: Generation): Promise<HostId | null> {
  const { proof = new Uint8Array(0) } = generation.at(-1) ?? {};
  const [key, signature] = [proof.subarray(0, publicKeyBytes), proof.subarray(publicKeyBytes)];
  // Verify portably, so that all engines accept the same recoveries. The import is lazy because pages without access
  // control also load this file.
  const { verifyPortably } = await import('./curve.ts');
  const isValid = await verifyPortably(key, signature, statementOf(group, generation));
  return isValid ? hostIdOf(bufferSource(key)) : null;
}
