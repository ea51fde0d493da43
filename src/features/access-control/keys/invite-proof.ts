/** Signs and verifies the statement by which a device shows that it has an invite. */
import { fromBase64Url, toBase64Url } from '../../../encoding/base64url.ts';
import type { InviteProof } from '../../../identity/stored-keys.ts';
import { type KeyPair, sign, verify } from '../../../identity/crypto.ts';
import type { GroupId, HostId, InviteId } from '../../../ids.ts';
import { joinStatement } from '../table/operations.ts';

export async function proveInvite(keys: KeyPair, group: GroupId, device: HostId): Promise<InviteProof> {
  const proof = await sign(keys.privateKey, joinStatement(group, { device, name: '' }));
  return { invite: toBase64Url(keys.publicKey) as InviteId, proof };
}

export function verifyInvite({ invite, proof }: InviteProof, group: GroupId, device: HostId): Promise<boolean> {
  return verify(fromBase64Url(invite), proof, joinStatement(group, { device, name: '' }));
}
