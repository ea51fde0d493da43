/** Verifies the proof of who forced a recovery (P14), which `identity/recovery-proof.ts` creates. */
import { bufferSource, publicKeyBytes } from '../../identity/crypto.ts';
import { verifyPortably } from '../../identity/curve.ts';
import type { Generation } from '../../identity/group-generation.ts';
import { hostIdOf } from '../../identity/host-keys.ts';
import { recoveryStatement } from '../../identity/recovery-proof.ts';
import type { GroupId, HostId } from '../../ids.ts';
import type { SignedRecovery } from './token-fields.ts';

/** Returns the host that forced a generation's last recovery, or null if the proof is missing or invalid. */
export function recoveredBy(group: GroupId, generation: Generation): Promise<HostId | null> {
  const { proof = new Uint8Array(0) } = generation.at(-1) ?? {};
  return signerOf(group, { ids: generation.map(({ id }) => id), proof });
}

/** Like `recoveredBy`, for the recovery in an admission token. */
export async function signerOf(group: GroupId, { ids, proof }: SignedRecovery): Promise<HostId | null> {
  const generation = ids.map((id) => ({ id }));
  const key = proof.subarray(0, publicKeyBytes);
  const signature = proof.subarray(publicKeyBytes);
  // Verify portably, so that all engines accept the same recoveries.
  const isValid = await verifyPortably(key, signature, recoveryStatement(group, generation));
  return isValid ? hostIdOf(bufferSource(key)) : null;
}
