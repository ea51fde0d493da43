/** Adds an invite to an address and removes it again, without changing the page's own part of the fragment. */
import { invalid, orInvalid } from '../arguments.ts';
import { decodeInvite, encodeInvite, hasInvite } from './invite.ts';

const invitePattern = /\bflotilla=[\w.-]*/;

/** Returns whether a fragment consists of `key=value` pairs, and is no route or heading. */
export const isPairs = (fragment: string): boolean => /^#[^!/?#=]+=/.test(fragment);

/** Matches an invite and the separators around it, also if a mail program or a redirect has encoded them. */
const delimitedInvite = /(?:([#?&])|%(?:25)*(?:23|26|3f))?flotilla(?:=|%(?:25)*3d)(?:&#\w+;|[^&#])*(&?)/gi;

/** Returns the `flotilla=...` part of a text. */
export const inviteField = (text: string): string | undefined => invitePattern.exec(text)?.[0];

/** Stands in the place of an invite, and asks `openFromUrl` for a new group. */
export const newGroupFragment = '#flotilla=new';

export const isNewGroupLink = (fragment: string): boolean => inviteField(fragment) === newGroupFragment.slice(1);

/** Returns a fragment with the page's own part of `fragment`, and with `invite` in place of any other. */
export function withInvite(fragment: string, invite: string): string {
  const field = invite.slice(1);
  const hasPairs = isPairs(fragment);
  if (invitePattern.test(fragment)) {
    const replaced = fragment.replace(invitePattern, field);
    // Links of release 0.5 have `?` after pairs too.
    return hasPairs ? replaced.replace(`?${field}`, `&${field}`) : replaced;
  }
  // A mail program may have encoded the old invite.
  if (fragment.length <= 1 || hasInvite(fragment)) return invite;
  if (hasPairs) return `${fragment}&${field}`;
  // A route can end in a fragment of its own.
  const [route = '', ...rest] = fragment.slice(1).split('#');
  return ['', `${route}${route.includes('?') ? '&' : '?'}${field}`, ...rest].join('#');
}

/** Returns an absolute address without its invites. */
export function withoutInvite(address: string): URL {
  const url = new URL(address);
  const separator = (_: string, before: string | undefined, after: string): string => after && (before ?? after);
  for (const part of ['hash', 'search', 'pathname'] as const) {
    if (!hasInvite(url[part])) continue;
    const rest = url[part].replace(delimitedInvite, separator);
    // The decoder accepts more distortions than the pattern does.
    url[part] = hasInvite(rest) ? '' : rest;
  }
  return url;
}

/**
 * Returns an absolute link that invites others, and leaves the page's address as it is.
 * @param invite `group.invite`, `group.readOnlyInvite`, the result of `group.invites.create`, or a personal link
 * @param address where the link leads, such as `/boards/7` or `#/boards/7`. Default: the current address.
 * @throws RaftError INVALID_INVITE; INVALID_ARGUMENT, also for a relative address outside a page
 */
export function inviteLink(invite: string, address?: string): string {
  const fragment = encodeInvite(decodeInvite(invite));
  const page = typeof location === 'undefined' ? undefined : location.href;
  const target = address ?? page;
  if (typeof target !== 'string') throw invalid('`address` must be a string, and is required outside a page');
  const url = orInvalid(() => withoutInvite(new URL(target, page).href), '`address` is not a URL: ');
  url.hash = withInvite(url.hash, fragment);
  return url.href;
}
