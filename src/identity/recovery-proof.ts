/**
 * Proves who forced the recovery of an access-controlled group, which only an owner or the server may do (P14). The
 * recovering host signs the new generation, so that a member that relays it cannot attribute it to another host.
 * Members verify the proof before they switch to that generation (`features/access-control/recovered-by.ts`).
 */
import { encode } from '../encoding/msgpack.ts';
import type { GroupId } from '../ids.ts';
import type { Generation, Recovery } from './group-generation.ts';
import type { HostSigner } from './host-keys.ts';

/**
 * Encodes the signed statement: the group id and the ids of all recoveries so far. Log positions are omitted, because a
 * later restore from a backup can change the position of an earlier recovery.
 */
export const recoveryStatement = (group: GroupId, generation: readonly Pick<Recovery, 'id'>[]): Uint8Array =>
  encode(['flotilla recovery', group, ...generation.map(({ id }) => id)]);

/** Returns the generation `before` extended by `recovery`, which is signed by `signer`. */
export async function signGeneration(
  signer: HostSigner,
  group: GroupId,
  before: Generation,
  recovery: Recovery,
): Promise<Generation> {
  const signature = await signer.sign(recoveryStatement(group, [...before, recovery]));
  return [...before, { ...recovery, proof: Uint8Array.of(...signer.publicKey, ...signature) }];
}
