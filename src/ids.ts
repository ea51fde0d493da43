/**
 * Ids of hosts, groups and members. A host id identifies a browser (by default, all its tabs) or a process, a group is
 * one replicated state, and a member is one host's replica of one group. A member id consists of the host id and a
 * random suffix (`incarnation`) that is generated when the member's storage is created. A host that loses its storage
 * therefore rejoins as a new member.
 */
import { validator, type Validator } from './arguments.ts';
import type { NodeId } from './core/types.ts';

export type { NodeId } from './core/types.ts';

/** Identifies a host: a browser or Node process that runs members. Derived from the host's public key. */
export type HostId = string & { readonly __brand: 'HostId' };
/** The unique id of a group. */
export type GroupId = string & { readonly __brand: 'GroupId' };

/** The permanent id of a user within one group. It is the same on all of the user's devices. */
export type PersonId = string & { readonly __brand: 'PersonId' };

/** The id of an invite: its public key in base64url. The invite link contains the private key. */
export type InviteId = string & { readonly __brand: 'InviteId' };

export const hostIdBytes = 16;
export const groupIdBytes = 16;
export const memberSuffixBytes = 8;

const base64Url = { host: '[\\w-]{22}', group: '[\\w-]{22}', incarnation: '[\\w-]{11}' };
const hostIdPattern = new RegExp(`^${base64Url.host}$`);
const groupIdPattern = new RegExp(`^${base64Url.group}$`);
const memberIdPattern = new RegExp(`^${base64Url.host}\\.${base64Url.incarnation}$`);

export function isHostId(text: unknown): text is HostId {
  return typeof text === 'string' && hostIdPattern.test(text);
}

/** Returns whether a value, such as a route parameter, has the form of a group id. The group need not exist. */
export function isGroupId(text: unknown): text is GroupId {
  return typeof text === 'string' && groupIdPattern.test(text);
}

export function isMemberId(text: unknown): text is NodeId {
  return typeof text === 'string' && memberIdPattern.test(text);
}

export const validateGroupId: Validator = validator('a group id', isGroupId);
export const validateMemberId: Validator = validator('a member id from `members.list`', isMemberId);

export function memberId(host: HostId, incarnation: string): NodeId {
  return `${host}.${incarnation}` as NodeId;
}

/** Returns `length` cryptographically secure random bytes. */
export type RandomBytes = (length: number) => Uint8Array;

/** Returns the placeholder member id that a host uses on a room's links, where it has no replica. */
export const roomMember = (host: HostId): NodeId => memberId(host, 'A'.repeat(11));

export function hostOf(member: NodeId): HostId {
  return member.slice(0, member.indexOf('.')) as HostId;
}

/** Returns whether two member ids have the same host id, that is, belong to the same browser or process. */
export function haveSameHost(one: NodeId, other: NodeId): boolean {
  const end = one.indexOf('.') + 1;
  return end > 0 && one.slice(0, end) === other.slice(0, end);
}

/** Returns the prefix that all of a host's member ids share, past and future. */
export function memberIdPrefix(host: HostId): string {
  return `${host}.`;
}

/**
 * Returns whether an id has the ten bits that tell a personal link from a browser. The table has no field for that.
 * A link's key is drawn until it has the mark, and a browser's until it does not. The mark grants nothing.
 */
export const hasLinkMark = (id: HostId): boolean => /^L[A-D]/.test(id);
