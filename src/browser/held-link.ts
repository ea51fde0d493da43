/**
 * Holds a personal link from its removal from the address until its group opens, across a reload or a redirect.
 *
 * The link is a password, so only this tab's `sessionStorage` has it. A *lease* in `localStorage` has no secret, and
 * lets a sign-out in any tab reach the link: a link without its lease is deleted, and never used.
 */
import { type DecodedInvite, decodeInvite, encodeInvite } from '../identity/invite.ts';
import { originStorage, tabStorage } from './web-storage.ts';

const linkKey = 'flotilla.personal-link';
const leasePrefix = 'flotilla.personal-lease.';
const lifetimeMs = 60 * 60 * 1000;

interface Lease extends Pick<DecodedInvite, 'group' | 'signaling'> {
  readonly capturedAt: number;
}

export interface HeldLink extends DecodedInvite, Lease {
  /** The path of the page that the link has led to. */
  readonly path: string;
}

const keyOf = ({ group, capturedAt }: Lease): string => `${leasePrefix}${group}.${capturedAt}`;

/** Ends the leases that match, whichever tab holds their links, and deletes unreadable ones. */
function endLeases(matches: (lease: Lease) => boolean): void {
  for (const key of originStorage.keys().filter((name) => name.startsWith(leasePrefix))) {
    try {
      if (matches(JSON.parse(originStorage.get(key) ?? '') as Lease)) originStorage.delete(key);
    } catch {
      originStorage.delete(key);
    }
  }
}

function read(): HeldLink | null {
  const stored = tabStorage.get(linkKey);
  if (stored === null) return null;
  try {
    const [text, capturedAt, path] = JSON.parse(stored) as [string, number, string];
    return { ...decodeInvite(text), capturedAt, path };
  } catch {
    return null;
  }
}

let expiry: ReturnType<typeof setTimeout> | undefined;

/** Returns this tab's link. Deletes it if its lease has ended, or else as soon as that happens. */
export function heldLink(): HeldLink | null {
  // A clock that is set back must not extend the lease without limit.
  endLeases(({ capturedAt }) => Math.abs(Date.now() - capturedAt) >= lifetimeMs);
  clearTimeout(expiry);
  const link = read();
  if (link === null || originStorage.get(keyOf(link)) === null) {
    tabStorage.delete(linkKey);
    return null;
  }
  expiry = setTimeout(heldLink, link.capturedAt + lifetimeMs - Date.now());
  addEventListener('storage', heldLink, { once: true });
  return link;
}

/** Replaces this tab's link, and returns whether the new one survives a reload. */
export function holdLink(link: DecodedInvite): boolean {
  releaseLink();
  const lease: Lease = { group: link.group, signaling: link.signaling, capturedAt: Date.now() };
  const isLeased = originStorage.set(keyOf(lease), JSON.stringify(lease));
  return tabStorage.set(linkKey, JSON.stringify([encodeInvite(link), lease.capturedAt, location.pathname])) && isLeased;
}

/** Deletes this tab's link. */
export function releaseLink(): void {
  const link = read();
  if (link !== null) originStorage.delete(keyOf(link));
  tabStorage.delete(linkKey);
}

/** Deletes the matching links of all tabs. */
export function releaseLinks(matches: (lease: Lease) => boolean): void {
  endLeases(matches);
  heldLink();
}
