/**
 * Proves that a host may enter a group, over a link whose ends have proven their keys. The host proves that it knows
 * the secret of an invite, and for full access the full secret. And it proves the key that its member's id is made of:
 * each tab of a browser has links, and a key for them, of its own, while the member belongs to the browser. A proof is
 * bound to the link, the host and the member, so a recorded one is useless.
 */
import { encode } from '../encoding/msgpack.ts';
import { type GroupId, type HostId, hostOf, type NodeId } from '../ids.ts';
import type { AccessKind, Credentials } from './derived-keys.ts';
import { bufferSource, sign, verify } from './crypto.ts';
import { hostIdOf, type HostSigner } from './host-keys.ts';
import { RefusalError } from './refusals.ts';

export interface AdmissionClaim {
  readonly group: GroupId;
  /** The access that the host claims. */
  readonly right: AccessKind;
  /** The host's member in the group, or its future one. */
  readonly member: NodeId;
  /** Proves knowledge of an invite's secret. */
  readonly mac: Uint8Array;
  /** Signed with the writer's key; empty in a read-only claim. */
  readonly signature: Uint8Array;
  /** The public key of the browser or process that the member belongs to. */
  readonly owner: Uint8Array;
  /** Signed with that key. */
  readonly ownerSignature: Uint8Array;
  /** The id under which this tab shows its presence. It begins like that of the member. */
  readonly tab: NodeId;
}

/** The link and the host that a claim is bound to. */
export interface AdmissionContext {
  /** From the handshake. */
  readonly session: Uint8Array;
  /** The host that makes the claim. */
  readonly host: HostId;
}

type Claimed = Pick<AdmissionClaim, 'group' | 'right' | 'member' | 'tab'>;

function statement({ session, host }: AdmissionContext, { group, right, member, tab }: Claimed): Uint8Array {
  return encode(['flotilla admission', session, host, group, right, member, tab]);
}

/**
 * Claims the highest access that the credentials allow.
 * @param owner signs for the browser or process that the member belongs to
 */
export async function claimAdmission(
  credentials: Credentials,
  context: AdmissionContext,
  owner: HostSigner,
  { member, tab }: Pick<AdmissionClaim, 'member' | 'tab'>,
): Promise<AdmissionClaim> {
  const { group, kind, admissionKey, writerKey } = credentials;
  const claimed = { group, right: kind, member, tab };
  const text = bufferSource(statement(context, claimed));
  const mac = new Uint8Array(await crypto.subtle.sign('HMAC', admissionKey, text));
  const signature = writerKey === null ? new Uint8Array() : await sign(writerKey, text);
  return { ...claimed, mac, signature, owner: owner.publicKey, ownerSignature: await owner.sign(text) };
}

/**
 * @param isByKey in a group with people, the key of the browser decides what it may do, and the full secret nothing
 * @throws RefusalError no-secret, wrong-key
 */
export async function checkAdmission(
  credentials: Credentials,
  context: AdmissionContext,
  claim: AdmissionClaim,
  isByKey = false,
): Promise<void> {
  const text = bufferSource(statement(context, claim));
  if (!(await crypto.subtle.verify('HMAC', credentials.admissionKey, bufferSource(claim.mac), text))) {
    throw new RefusalError('no-secret', "the peer does not know the group's secret");
  }
  const browser = await hostIdOf(bufferSource(claim.owner));
  if (hostOf(claim.member) !== browser || hostOf(claim.tab) !== browser) {
    throw new RefusalError('wrong-key', 'the member id belongs to another host');
  }
  if (!(await verify(claim.owner, claim.ownerSignature, text))) {
    throw new RefusalError('wrong-key', 'the peer does not hold the key for its member id');
  }
  if (claim.right === 'read-only' || isByKey) return;
  if (!(await verify(credentials.writerPublicKey, claim.signature, text))) {
    throw new RefusalError('no-secret', 'the peer claims full access, but does not know the full-access secret');
  }
}
