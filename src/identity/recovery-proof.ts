/**
 * Who has begun a generation of a group with people (P14). The browser signs it, so that a member that brings the
 * generation cannot name another one. Made with the generation, and checked by members that would follow to it.
 */
import { encode } from '../encoding/msgpack.ts';
import type { GroupId, HostId } from '../ids.ts';
import { bufferSource, publicKeyBytes } from './crypto.ts';
import type { Generation, Recovery } from './group-generation.ts';
import { hostIdOf, type HostSigner } from './host-keys.ts';

/**
 * Names all recoveries up to this one. A later recovery from a backup may change where an earlier one lies in the log.
 */
const statementOf = (group: GroupId, generation: Generation): Uint8Array =>
  encode(['flotilla recovery', group, ...generation.map(({ id }) => id)]);

/** The generation with a proof of who has begun it. */
export async function signGeneration(
  signer: HostSigner,
  group: GroupId,
  before: Generation,
  recovery: Recovery,
): Promise<Generation> {
  const signature = await signer.sign(statementOf(group, [...before, recovery]));
  return [...before, { ...recovery, proof: Uint8Array.of(...signer.publicKey, ...signature) }];
}

/** The host that has begun a generation; null without a good proof. */
export async function whoBegan(group: GroupId, generation: Generation): Promise<HostId | null> {
  const { proof = new Uint8Array(0) } = generation.at(-1) ?? {};
  const [key, signature] = [proof.subarray(0, publicKeyBytes), proof.subarray(publicKeyBytes)];
  // All engines must follow the same recoveries. Imported here, because pages without access control load this file
  // too.
  const { verifyPortably } = await import('./curve.ts');
  const isGood = await verifyPortably(key, signature, statementOf(group, generation));
  return isGood ? hostIdOf(bufferSource(key)) : null;
}
