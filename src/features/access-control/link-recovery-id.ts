/**
 * The id of a recovery by personal link names the browser that the recovery enrols (P49). The link's key signs the id,
 * and so vouches for that browser to members that have none of the new log. The id is a random salt, which tells the
 * recoveries of one browser apart, followed by a hash of the salt and the browser.
 */
import { fromBase64Url, toBase64Url } from '../../encoding/base64url.ts';
import { derive } from '../../identity/crypto.ts';
import type { GroupId, HostId, RandomBytes } from '../../ids.ts';

const saltBytes = 6;
const saltLength = (saltBytes * 4) / 3;
const hashBytes = 10;

async function idOf(salt: Uint8Array, browser: HostId): Promise<GroupId> {
  const hash = await derive(new TextEncoder().encode(browser), salt, 'flotilla link recovery', hashBytes);
  return toBase64Url(Uint8Array.of(...salt, ...hash)) as GroupId;
}

export const newLinkRecoveryId = (browser: HostId, random: RandomBytes): Promise<GroupId> =>
  idOf(random(saltBytes), browser);

export async function namesBrowser(id: GroupId, browser: HostId): Promise<boolean> {
  return id === (await idOf(fromBase64Url(id.slice(0, saltLength)), browser));
}
