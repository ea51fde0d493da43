/**
 * The bodies of `POST /g/NAME/join`, for the page and the server. The request is encrypted to the server's key and
 * signed by the device. It contains a fresh key that encrypts the response, so a proxy cannot read the group's secret.
 */
import { fromBase64Url, toBase64Url } from '../../encoding/base64url.ts';
import { FieldReader } from '../../encoding/field-reader.ts';
import { decode, encode } from '../../encoding/msgpack.ts';
import { bufferSource, publicKeyBytes, randomBytes, signatureBytes, verify } from '../../identity/crypto.ts';
import { subtle } from '../../identity/subtle.ts';
import { isAccessSecret } from '../../identity/derived-keys.ts';
import { hostIdOf, type HostSigner } from '../../identity/host-keys.ts';
import type { DecodedInvite } from '../../identity/invite.ts';
import { isInviteKey } from '../../identity/stored-keys.ts';
import { type GroupId, type HostId, isGroupId, isMemberId, type NodeId, type PersonId } from '../../ids.ts';
import { bufferBytes } from '../../realms.ts';
import { openFromPage, encryptForServer, type ServerKey } from './server-public-key.ts';

export interface JoinRequest {
  /** The member that the device has stored, if any. */
  readonly member: NodeId | null;
  /** The user of a page that is already open. Such a request refreshes the role, and never admits or moves a device. */
  readonly openAs: PersonId | null;
  /** The group of `member`. */
  readonly stored?: GroupId | null;
}

export interface JoinAnswer extends Omit<DecodedInvite, 'signaling'> {
  readonly user: PersonId;
  /** Whether the group has removed `JoinRequest.member`, so that the device needs a new member. */
  readonly isMemberRemoved: boolean;
  /**
   * Whether the device was removed and is not admitted yet (P30). It must discard its queued commands, and then ask
   * without a member.
   */
  readonly mustDiscard?: boolean;
  /** Whether this group has replaced `JoinRequest.stored`, which nobody has deleted (O3). */
  readonly isReplaced: boolean;
}

const replyKeyBytes = 32;
/** The IV is random, because a request can be repeated with the same key. */
const ivBytes = 12;

const isUser = (text: string): text is PersonId => text !== '';
const statement = (serverKey: string, name: string, fields: readonly unknown[]): Uint8Array =>
  encode(['flotilla account', serverKey, name, ...fields]);
const cipherKey = (bytes: Uint8Array): Promise<CryptoKey> =>
  subtle.importKey('raw', bufferSource(bytes), 'AES-GCM', false, ['encrypt', 'decrypt']);

/**
 * Creates the body of a request, and the function that decrypts its response.
 * @throws RangeError if `serverKey` is not a valid key
 */
export async function encryptJoinRequest(
  serverKey: string,
  name: string,
  device: HostSigner,
  { member, openAs, stored = null }: JoinRequest,
): Promise<{ readonly body: Uint8Array<ArrayBuffer>; readonly open: (encrypted: string) => Promise<JoinAnswer> }> {
  const replyKey = randomBytes(replyKeyBytes);
  const signed = [replyKey, member, openAs];
  const signature = await device.sign(statement(serverKey, name, signed));
  const open = async (text: string): Promise<JoinAnswer> => {
    const encrypted = fromBase64Url(text);
    const iv = bufferSource(encrypted.slice(0, ivBytes));
    const bytes = bufferSource(encrypted.slice(ivBytes));
    const plain = await subtle.decrypt({ name: 'AES-GCM', iv }, await cipherKey(replyKey), bytes);
    const fields = new FieldReader(decode(bufferBytes(plain), 1));
    const group = fields.text(isGroupId);
    const access = fields.text(isAccessSecret);
    const key = fields.textOrNull(isInviteKey);
    const user = fields.text(isUser);
    const isMemberRemoved = fields.boolean();
    const mustDiscard = fields.boolean();
    const isReplaced = fields.boolean();
    return {
      group,
      access,
      ...(key && { key }),
      user,
      isMemberRemoved,
      isReplaced,
      ...(mustDiscard && { mustDiscard }),
    };
  };
  return { body: await encryptForServer(serverKey, encode([device.publicKey, signature, ...signed, stored])), open };
}

export interface OpenedJoinRequest extends JoinRequest {
  readonly device: HostId;
  readonly encrypt: (answer: JoinAnswer) => Promise<string>;
}

/**
 * Decrypts a request, and verifies that its device has signed it for this namespace.
 * @throws RangeError
 */
export async function openJoinRequest(key: ServerKey, name: string, body: Uint8Array): Promise<OpenedJoinRequest> {
  const fields = new FieldReader(decode(await openFromPage(key, body), 1));
  const publicKey = fields.bytes(publicKeyBytes);
  const signature = fields.bytes(signatureBytes);
  const replyKey = fields.bytes(replyKeyBytes);
  const member = fields.textOrNull(isMemberId);
  const openAs = fields.textOrNull(isUser);
  const stored = fields.textOrNull(isGroupId);
  if (!(await verify(publicKey, signature, statement(key.publicKey, name, [replyKey, member, openAs])))) {
    throw new RangeError('the request is not signed by its device');
  }
  const encrypt = async (answer: JoinAnswer): Promise<string> => {
    const { group, access, key: invite, user, isMemberRemoved, mustDiscard = false, isReplaced } = answer;
    const iv = bufferSource(randomBytes(ivBytes));
    const plain = bufferSource(encode([group, access, invite ?? null, user, isMemberRemoved, mustDiscard, isReplaced]));
    const encrypted = await subtle.encrypt({ name: 'AES-GCM', iv }, await cipherKey(replyKey), plain);
    return toBase64Url(Uint8Array.of(...iv, ...new Uint8Array(encrypted)));
  };
  return { device: await hostIdOf(bufferSource(publicKey)), member, openAs, stored, encrypt };
}
