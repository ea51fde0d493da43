/**
 * Decides at which address a group's server is reached, when the stored record, an invite and the options disagree. A
 * server is identified by its key, so an address with the same key is the same server after a move. The address
 * matters for confidentiality: a page sends the group's secret to the key in it.
 */
import { crc32c } from '../../encoding/crc32c.ts';
import type { Address, GivenAddress } from '../../host/feature-context.ts';
import { accessKindOf } from '../../identity/derived-keys.ts';
import { type DecodedInvite, serverKeyOf } from '../../identity/invite.ts';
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

/** Returns the address fields of a group's record. */
export function chooseAddress(stored: GroupRecord | null, invite: DecodedInvite | null, given: GivenAddress): Address {
  const { move } = given;
  const isOld = (address: string | null = null): address is string =>
    address !== null && move !== undefined && new URL(address).href === new URL(move.from).href;
  const old = [stored?.signaling, invite?.signaling].filter(isOld);
  if (move === undefined || old.length === 0) return compareAddresses(stored, invite, given);
  const moved = <Source extends Address>(source: Source | null): Source | null =>
    source && isOld(source.signaling) ? { ...source, signaling: move.to } : source;
  const former = new Set([...(stored?.formerAddresses ?? []), ...old.map(checksumOf)]);
  former.delete(checksumOf(move.to));
  // An old bookmark then leads to the new address even without the option.
  const formerAddresses = [...former].slice(-maxFormerAddresses);
  return { formerAddresses, ...compareAddresses(moved(stored), moved(invite), given) };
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
    const effect = isFollowed ? 'replaces it at the same address' : 'is not used for this group';
    // oxlint-disable-next-line no-console -- the call succeeds, and the mistake is the developer's, not the user's
    console.warn(
      `flotilla: \`server\` does not have the key of the group's server (${withoutQuery(known) ?? 'none'}), ` +
        `and ${effect}. A server that moves must keep its data directory`,
    );
  }
  if (!isFollowed) return { signaling: known };
  const former = new Set(stored?.formerAddresses);
  for (const old of [stored, invite]) if (old?.signaling) former.add(checksumOf(old.signaling));
  former.delete(checksumOf(address));
  const formerAddresses = [...former].slice(-maxFormerAddresses);
  const isChanged = key !== null && String(formerAddresses) !== String(stored?.formerAddresses ?? []);
  return { signaling: address, ...(isChanged && { formerAddresses }) };
}
