/**
 * Decides at which address a group's server is reached, when the stored record, an invite and the options disagree. A
 * server is identified by its key, so an address with the same key is the same server after a move. The address
 * matters for confidentiality: a page sends the group's secret to the key in it.
 */
import { crc32c } from '../../encoding/crc32c.ts';
import type { Address, GivenAddress } from '../../host/feature-context.ts';
import { accessKindOf } from '../../identity/derived-keys.ts';
import { type DecodedInvite, isServerAddress, serverKeyOf, signalingOf } from '../../identity/invite.ts';
import type { GroupRecord } from '../../storage/database.ts';

const maxFormerAddresses = 16;

/** Returns the checksum under which a former address is stored. The address itself may contain an access token. */
const checksumOf = (address: string): number => crc32c(new TextEncoder().encode(address));

const withoutQuery = (address: string | null): string | undefined => address?.split(/\/?\?|\/$/, 1)[0];

/**
 * Returns the address of an invite if it replaces the stored one. It does not if the server has moved away from it, as
 * in an old bookmark, or if a reader's invite would make a writer send the secret to another server. With access
 * control, readers and removed users know the full secret too, and an owner would admit the server in their link.
 */
function followInvite(stored: GroupRecord, { signaling, access }: DecodedInvite): string | null {
  if (signaling === null || stored.formerAddresses?.includes(checksumOf(signaling)) === true) return stored.signaling;
  const isWeaker =
    stored.keys !== undefined || (accessKindOf(access) !== 'full' && accessKindOf(stored.access) === 'full');
  return isWeaker && serverKeyOf(signaling) !== serverKeyOf(stored.signaling) ? stored.signaling : signaling;
}

const withoutFragment = (address: string): string => address.replace(/#.*/s, '');

/** Returns an address that a WebSocket accepts, which has no fragment. A printed address keeps its key. */
const dialable = (address: string): string =>
  isServerAddress(address) ? signalingOf(address) : withoutFragment(address);

/**
 * Repairs an address that release 0.6.0 has stored with its `#KEY`. That release saw no key in it, and so also took it
 * from a reader's link. The key therefore counts only in a group that the application has moved.
 */
function repair(address: string, { formerAddresses = [] }: GroupRecord, { move }: GivenAddress): string {
  return formerAddresses.length > 0 || address === move?.to ? dialable(address) : withoutFragment(address);
}

/** Returns whether `from` names an address. A printed address also covers links from before that server had a key. */
const isNamedBy = (from: string, address: string): boolean =>
  [dialable(from), withoutFragment(from)].some((form) => new URL(form).href === new URL(address).href);

/** Returns the address fields of a group's record. */
export function chooseAddress(stored: GroupRecord | null, invite: DecodedInvite | null, given: GivenAddress): Address {
  return followMove(
    stored?.signaling ? { ...stored, signaling: repair(stored.signaling, stored, given) } : stored,
    invite?.signaling ? { ...invite, signaling: dialable(invite.signaling) } : invite,
    given,
  );
}

/** Applies `movedSignaling` to the record and the invite, and then chooses among the addresses. */
function followMove(stored: GroupRecord | null, invite: DecodedInvite | null, given: GivenAddress): Address {
  const { move } = given;
  const isOld = (address: string | null = null): address is string =>
    address !== null && move !== undefined && isNamedBy(move.from, address);
  const old = [stored?.signaling, invite?.signaling].filter(isOld);
  if (move === undefined || old.length === 0) return compareAddresses(stored, invite, given);
  const moved = <Source extends Address>(source: Source | null): Source | null =>
    source && isOld(source.signaling) ? { ...source, signaling: dialable(move.to) } : source;
  const { signaling, formerAddresses = stored?.formerAddresses } = compareAddresses(
    moved(stored),
    moved(invite),
    given,
  );
  // An old bookmark then leads to the new address even without the option.
  const former = new Set([...(formerAddresses ?? []), ...old.map(checksumOf)]);
  if (signaling !== null) former.delete(checksumOf(signaling));
  return { signaling, formerAddresses: [...former].slice(-maxFormerAddresses) };
}

/** Returns whether a stored record has the address to which the server at `before` has moved. */
export function hasMovedFrom(before: string, { signaling, formerAddresses = [] }: GroupRecord): boolean {
  const key = serverKeyOf(before);
  if (signaling === before || serverKeyOf(signaling) !== key) return false;
  return key !== null || formerAddresses.includes(checksumOf(before));
}

/**
 * Chooses among the addresses. Logs a warning if `given` names another server than the group's.
 * That is not an error, because an application may pass the same options for groups of several servers.
 */
function compareAddresses(stored: GroupRecord | null, invite: DecodedInvite | null, given: GivenAddress): Address {
  const { signaling = null } = stored ?? invite ?? {};
  if ([invite?.signaling, given.address].every((other) => (other ?? signaling) === signaling)) return { signaling };
  const known = (stored && invite ? followInvite(stored, invite) : (stored ?? invite)?.signaling) ?? null;
  const { address, isRoom } = given;
  if (address === null) return { signaling: known };
  const key = serverKeyOf(address);
  const knownKey = serverKeyOf(known);
  const isSameServer = key !== null && (key === knownKey || key === serverKeyOf(stored?.signaling ?? null));
  // A new key at the same address belongs to a signaling server that now hosts groups, or to a reinstalled server.
  const isSamePlace = withoutQuery(address) === withoutQuery(known);
  const hasOtherKey = !isSameServer && key !== null && knownKey !== null;
  const isFollowed = isSameServer || isSamePlace || (isRoom && !hasOtherKey);
  if (hasOtherKey || !isFollowed) {
    // oxlint-disable-next-line no-console -- the call succeeds, and the mistake is the developer's, not the user's
    console.warn(`flotilla: ${describeMismatch(known, address, isFollowed)}. See docs/server/moving.md`);
  }
  if (!isFollowed) return { signaling: known };
  const former = new Set(stored?.formerAddresses);
  for (const old of [stored, invite]) if (old?.signaling) former.add(checksumOf(old.signaling));
  former.delete(checksumOf(address));
  const formerAddresses = [...former].slice(-maxFormerAddresses);
  const isChanged = key !== null && String(formerAddresses) !== String(stored?.formerAddresses ?? []);
  return { signaling: address, ...(isChanged && { formerAddresses }) };
}

/** Returns an address as a server prints it. Its own query may contain an access token, and is only indicated. */
function printed(address: string): string {
  const { origin, pathname, searchParams } = new URL(address);
  const key = serverKeyOf(address);
  const hasQuery = [...searchParams.values()].some((value) => value !== key);
  return `${origin}${pathname}${hasQuery ? '?YOUR_QUERY' : ''}${key === null ? '' : `#${key}`}`;
}

/** Says what happens to a group at `known` when `server` names another server, and what the developer can do. */
function describeMismatch(known: string | null, server: string, isFollowed: boolean): string {
  const unused = '`server` is not used for this group';
  if (known === null) {
    return `${unused}, which was created without \`signaling\` for one browser. Copy its state to a new group`;
  }
  const move = `pass \`movedSignaling: { from: '${printed(known)}', to: '${printed(server)}' }\``;
  if (serverKeyOf(known) === null) return `${unused}, which has another signaling address. To host it, also ${move}`;
  if (isFollowed) {
    return (
      `\`server\` does not have the key of the group's server (${printed(known)}), and replaces it at the same ` +
      "address. If the group cannot write, restore the old server's data, or else call `recover`"
    );
  }
  return (
    `${unused}, whose server has another key. Start the new server with the old one's data, or remove the old ` +
    `one from the group while it runs and then ${move}`
  );
}
