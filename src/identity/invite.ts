/**
 * Invites: text that names a group and contains one of its secrets and the address of its signaling server. An invite
 * travels in the fragment of a URL, which browsers do not send to servers. Its secret grants full or read-only access.
 *
 *     #flotilla=2.<group>.<address of the signaling server, as base64url; - where there is none>.<secret>.-<checksum>
 *
 * An invite to a group with people has version 3, and a key of its own behind the secret. Its secret only leads to the
 * members, and the key lets its holder in, until the group ends the invite.
 *
 * Mail and chat change links: they encode, escape, wrap and quote them, and put text right behind. The lengths of all
 * parts but the address are known, and the checksum tells whether what is left is the invite that was sent. Version 0.1
 * writes none, and passes over it.
 *
 * Two optional suffixes follow the checksum. Earlier releases ignore them:
 *
 *     .key-<key>  the key of an invite whose secret is read-only; version 3 only has room for a full secret
 *     .limited    the invite has a limited number of uses; a hint for pages, the group enforces the limit
 */
import { anything, object } from '../arguments.ts';
import { fromBase64Url, toBase64Url } from '../encoding/base64url.ts';
import { crc32c } from '../encoding/crc32c.ts';
import { RaftError } from '../errors.ts';
import { type GroupId, isGroupId } from '../ids.ts';
import { type AccessSecret, isAccessSecret, isFullAccess, secretsOf } from './derived-keys.ts';
import { type InviteKey, isInviteKey, splitKey } from './invite-key.ts';

const inviteVersion = '2';
const peopleVersion = '3';
/** Not valid base64url, so it cannot be an address. */
const noAddress = '-';

/** The beginning of an invite, with a space wherever a line may have ended. */
const start = new RegExp(`(?:^|[^a-z0-9])${'flotilla='.split('').join(' ?')} ?(\\w+) ?\\. ?(?=[\\w.-])`, 'gi');

/** More characters of base64url. */
const more = (count: string): string => `(?: ?[\\w-])${count}`;
const whole = (secret: string): RegExp =>
  new RegExp(`^(${more('{22}')}) ?\\.(${more('+')}) ?\\.( ?${secret})(?: ?\\.-(${more('{0,6}')}))?`);
const forms = new Map([
  [inviteVersion, whole(`(?:f${more('{43}')}|r${more('{86}')})`)],
  [peopleVersion, whole(`f${more('{65}')}`)],
]);

const limitedSuffix = '.limited';
/** Matched against text without spaces. */
const suffixes = /^(?:\.key-([\w-]{22}))?(\.limited)?/;

/** The decoded contents of an invite. */
export interface Invite {
  /** The id of the group to join. */
  readonly group: GroupId;
  /** The secret that grants full or read-only access. */
  readonly access: AccessSecret;
  /** The WebSocket URL of the signaling server; null for a group that is limited to the tabs of one browser. */
  readonly signaling: string | null;
  /** The invite's own key, for an access-controlled group. Absent if the secret alone grants access. */
  readonly key?: InviteKey;
  /** Set if the link says that it has a limited number of uses. */
  readonly hasLimitedUses?: true;
}

/** What `inspectInvite` reads from a link. */
export interface InviteInfo {
  /** The id of the group. Compare it with `listGroups()` to see whether this browser is a member already. */
  readonly group: GroupId;
  /**
   * Whether joining consumes one of a limited number of uses: true for device links and for invites created with
   * `uses`. False for links created by a release that did not mark them.
   */
  readonly hasLimitedUses: boolean;
}

/**
 * Reads an invite without joining, connecting or consuming a use. Ask for a click before joining with a link that
 * `hasLimitedUses`: mail scanners and link previews load pages and run their scripts.
 * @param invite the invite, or a URL that contains it
 * @throws RaftError INVALID_INVITE
 */
export function inspectInvite(invite: string): InviteInfo {
  const { group, hasLimitedUses = false } = decodeInvite(invite);
  return { group, hasLimitedUses };
}

/** Returns the fragment, with its `#`. */
export function encodeInvite({ group, access, signaling, key, hasLimitedUses }: Invite): string {
  const address = signaling === null ? noAddress : toBase64Url(new TextEncoder().encode(signaling));
  const isKeyInSecret = key !== undefined && isFullAccess(access);
  const text = `${isKeyInSecret ? peopleVersion : inviteVersion}.${group}.${address}.${access}${isKeyInSecret ? key : ''}`;
  const keySuffix = key === undefined || isKeyInSecret ? '' : `.key-${key}`;
  return `#flotilla=${text}.-${checksumOf(text)}${keySuffix}${hasLimitedUses ? limitedSuffix : ''}`;
}

function checksumOf(text: string): string {
  const sum = crc32c(new TextEncoder().encode(text));
  return toBase64Url(new Uint8Array([sum >>> 24, sum >>> 16, sum >>> 8, sum]));
}

/** Undoes what programs do to a link on its way. Where lines were wrapped or quoted, a space is left. */
function plain(text: string): string {
  return text
    .replace(/%(25)+/g, '%')
    .replace(/%([2-7][\da-f])|&#x([\da-f]+);|&#(\d+);/gi, (_, percent?: string, hex?: string, decimal?: string) =>
      String.fromCharCode(decimal === undefined ? Number.parseInt(percent ?? hex ?? '', 16) : Number(decimal)),
    )
    .replace(/[\\\u00ad\u200b-\u200d\u2060\ufeff]/g, '')
    .replace(/[\s>|]+/g, ' ');
}

const damaged = (): RaftError =>
  new RaftError('INVALID_INVITE', 'the invite is damaged: copy it again, completely and without line breaks');

/** Without a checksum, words of the text around it could complete an invite that was cut short. */
const isWord = (text: string): boolean => /^([A-Z]?[a-z]*|[A-Z]+|\d+)$/.test(text);

/** @throws RaftError INVALID_INVITE */
function decodeAt(version: string, text: string): Invite {
  const form = forms.get(version);
  if (form === undefined) {
    throw new RaftError('INVALID_INVITE', `the invite has version ${version}, this code supports ${peopleVersion}`);
  }
  const found: readonly (string | undefined)[] = form.exec(text) ?? [];
  const [all, group = '', address = '', secrets = '', checksum] = found.map((part) => part?.replaceAll(' ', ''));
  const isRight = (): boolean => {
    if (checksum !== undefined) return checksum === checksumOf(`${version}.${group}.${address}.${secrets}`);
    const [, ...lines] = found[3]?.trim().split(' ') ?? [];
    return !/^[-_]*[A-Za-z0-9]/.test(text.slice(found[0]?.length)) && !lines.some(isWord);
  };
  if (all === undefined || !isRight()) throw damaged();
  const signaling = address === noAddress ? null : decodeAddress(address);
  const [, keySuffix, limited] = suffixes.exec(text.slice(found[0]?.length).replaceAll(' ', '')) ?? [];
  const [access, key] = version === inviteVersion ? [secrets, keySuffix] : splitKey(secrets);
  const invite = readInvite({ group, access, signaling, key } as Invite);
  return limited === undefined ? invite : { ...invite, hasLimitedUses: true };
}

/**
 * Reads the first invite in a fragment, a URL or another text.
 * @throws RaftError INVALID_INVITE
 */
export function decodeInvite(text: string): Invite {
  const [first] = invitesIn(text);
  return first();
}

/**
 * Reads all invites in a text.
 * @throws RaftError INVALID_INVITE
 */
export const decodeInvites = (text: string): readonly Invite[] => invitesIn(text).map((decode) => decode());

/** @throws RaftError INVALID_INVITE if there is none */
function invitesIn(text: string): readonly [() => Invite, ...(() => Invite)[]] {
  const readable = typeof text === 'string' ? plain(text) : '';
  const [first, ...others] = [...readable.matchAll(start)].map(
    (found) => () => decodeAt(found[1] ?? '', readable.slice(found.index + found[0].length)),
  );
  if (first !== undefined) return [first, ...others];
  throw new RaftError('INVALID_INVITE', 'no invite found in the string: expected #flotilla=...');
}

/**
 * Accepts an invite as text, or as `decodeInvite` returns it.
 * @throws RaftError INVALID_INVITE, and INVALID_ARGUMENT for other values
 */
export function readInvite(given: string | Invite): Invite {
  if (typeof given !== 'object') return decodeInvite(given);
  const { group, access, signaling, key } = readFields(given, 'invite');
  const isWhole = isAccessSecret(access) && (key === undefined || isInviteKey(key));
  if (!isGroupId(group) || !isWhole || (signaling !== null && !isSignalingAddress(signaling))) {
    throw damaged();
  }
  // Text of the right form can still be invalid.
  secretsOf(access);
  return { group, access, signaling, ...(key !== undefined && { key }) };
}

const readFields = object<Invite>({
  group: anything,
  access: anything,
  signaling: anything,
  key: anything,
  hasLimitedUses: anything,
});

/** Returns whether a string, such as `location.hash`, contains an invite. Does not validate the invite. */
export function hasInvite(text: string): boolean {
  return typeof text === 'string' && plain(text).search(start) >= 0;
}

function decodeAddress(text: string): string | undefined {
  try {
    const address = new TextDecoder('utf-8', { fatal: true }).decode(fromBase64Url(text));
    return isSignalingAddress(address) ? address : undefined;
  } catch {
    return undefined;
  }
}

const serverAddress = /^(wss?:[^#]+)#([A-Za-z0-9]{43})$/;
/** In the address of a signaling server: the key of that server, which keeps groups as well. */
const keyName = 'server';

/** Whether a text is an address as `flotilla serve` prints it: `wss://HOST#KEY`. */
export const isServerAddress = (text: unknown): boolean => isSignalingAddress(text) && serverAddress.test(text);

/**
 * The signaling address of such a server, with its key in the query: a WebSocket takes no address with a fragment. So
 * each invite and each record of a group has the key, and those of version 0.1 connect as well.
 */
export function signalingOf(server: string): string {
  const [, address = '', key = ''] = serverAddress.exec(server) ?? [];
  const url = new URL(address);
  url.searchParams.set(keyName, key);
  return url.href;
}

/** The key of the server that keeps the groups of a signaling address; null where it only introduces browsers. */
export const serverKeyOf = (signaling: string | null): string | null =>
  signaling && new URL(signaling).searchParams.get(keyName);

export function isSignalingAddress(text: unknown): text is string {
  try {
    return typeof text === 'string' && ['ws:', 'wss:'].includes(new URL(text).protocol);
  } catch {
    return false;
  }
}
