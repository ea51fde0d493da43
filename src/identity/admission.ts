/**
 * Proves that a host may access a group, over a link whose handshake has authenticated both ends. The host proves that
 * it knows the invite's secret and, for full access, the full secret. It also proves that it holds the key behind its
 * member id: that key belongs to the browser, whereas each tab uses its own key for links. A proof is bound to the
 * link, the host and the member, so it cannot be replayed.
 */
import { encode } from '../encoding/msgpack.ts';
import { type GroupId, type HostId, hostOf, type NodeId } from '../ids.ts';
import { bufferBytes } from '../realms.ts';
import type { AccessKind, Credentials } from './derived-keys.ts';
import { bufferSource, sign, verify } from './crypto.ts';
import { subtle } from './subtle.ts';
import { hostIdOf, type HostSigner } from './host-keys.ts';
import { RefusalError } from './refusals.ts';

export interface AdmissionClaim {
  readonly group: GroupId;
  /** The access level that the host claims. */
  readonly right: AccessKind;
  /** The id of the host's member, which may not have joined the group yet. */
  readonly member: NodeId;
  /** An HMAC with the admission key, which proves knowledge of the invite's secret. */
  readonly mac: Uint8Array;
  /** A signature with the writer key, which proves full access. Empty in a read-only claim. */
  readonly signature: Uint8Array;
  /** The public key of the browser or process that the member belongs to. */
  readonly owner: Uint8Array;
  /** A signature with the private key that matches `owner`. */
  readonly ownerSignature: Uint8Array;
  /** The id under which the tab publishes its presence. It has the same host prefix as `member`. */
  readonly tab: NodeId;
}

/** The link and the host that a claim is bound to. */
export interface AdmissionContext {
  /** The session id from the link's handshake. */
  readonly session: Uint8Array;
  /** The host that makes the claim. */
  readonly host: HostId;
}

type Claimed = Pick<AdmissionClaim, 'group' | 'right' | 'member' | 'tab'>;

function statement({ session, host }: AdmissionContext, { group, right, member, tab }: Claimed): Uint8Array {
  return encode(['flotilla admission', session, host, group, right, member, tab]);
}

/**
 * Creates an admission claim for the highest access level that the credentials allow.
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
  const mac = bufferBytes(await subtle.sign('HMAC', admissionKey, text));
  const signature = writerKey === null ? new Uint8Array() : await sign(writerKey, text);
  return { ...claimed, mac, signature, owner: owner.publicKey, ownerSignature: await owner.sign(text) };
}

/**
 * Verifies a peer's admission claim.
 * @param isByKey true in an access-controlled group, where the device key determines access. The writer signature is
 *   then not checked.
 * @throws RefusalError no-secret, wrong-key
 */
export async function checkAdmission(
  credentials: Credentials,
  context: AdmissionContext,
  claim: AdmissionClaim,
  isByKey = false,
): Promise<void> {
  const text = bufferSource(statement(context, claim));
  if (!(await subtle.verify('HMAC', credentials.admissionKey, bufferSource(claim.mac), text))) {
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
