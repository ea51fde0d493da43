/** Tells personal links from browsers in the table, and plans the operations that add either to a user. */
import { membersOf } from '../../../core/configuration.ts';
import { toBase64Url } from '../../../encoding/base64url.ts';
import { sign } from '../../../identity/crypto.ts';
import type { InviteKey } from '../../../identity/stored-keys.ts';
import { type GroupId, hasLinkMark, type HostId, hostOf, type InviteId } from '../../../ids.ts';
import { inviteKeys } from '../keys/invite-key.ts';
import type { ReplicaView } from '../replica-view.ts';
import type { AccessTable } from '../table/access-table.ts';
import { joinStatement, type Operation, tableLimits } from '../table/operations.ts';

/** How often an enrolment is tried. Another tab of the user can replace its device link, or take the last place. */
export const maxEnrolmentAttempts = 3;

/** Returns whether the user of a device may have a personal link, which accounts and servers may not. */
export function mayHaveLink(table: AccessTable, device: HostId): boolean {
  const author = table.authorOf(device);
  const user = author && table.user(author.id);
  return user !== null && user.id !== table.backend && !table.accounts.has(user.id) && !table.isServer(user);
}

/** A browser of an earlier release can have the mark by chance. A user's first device, which names her, is no link. */
export function isLink(table: AccessTable, device: HostId): boolean {
  return hasLinkMark(device) && mayHaveLink(table, device) && table.device(device)?.user.startsWith(device) === false;
}

/** Returns the browser that makes room if our user has reached the limit on devices: the oldest of the least active. */
export function browserToDrop(table: AccessTable, { device, member, links }: ReplicaView): HostId | undefined {
  const me = table.authorOf(device);
  const devices = me === null ? [] : table.devicesOf(me.id);
  if (devices.length < tableLimits.devicesOfUser) return undefined;
  const connected = new Set([...links].map(({ admission }) => hostOf(admission.member)));
  const members = new Set(membersOf(member.configuration).map(hostOf));
  const browsers = devices.filter((id) => id !== device && !isLink(table, id));
  const offline = browsers.filter((id) => !connected.has(id));
  return offline.find((id) => !members.has(id)) ?? offline[0] ?? browsers[0];
}

/**
 * Returns the operations that add a device to their author: a device link, and its use. Propose them together, because
 * the user's next device link replaces this one.
 */
export async function enrolment(group: GroupId, key: InviteKey, device: HostId): Promise<readonly Operation[]> {
  const { privateKey, publicKey } = await inviteKeys(group, key);
  const id = toBase64Url(publicKey) as InviteId;
  const proof = await sign(privateKey, joinStatement(group, { device, name: '' }));
  return [
    { kind: 'invite', invite: { id, role: 'reader', uses: 1, until: null, label: '', isForDevice: true } },
    { kind: 'join', invite: id, device, name: '', proof },
  ];
}
