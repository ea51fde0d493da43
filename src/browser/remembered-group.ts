/**
 * Remembers the group that `openFromUrl` last had at an address. An item holds a group's public id. One that outlives
 * the tab has only a checksum of the address, because a path or a query can contain a secret.
 */
import { crc32c } from '../encoding/crc32c.ts';
import type { RaftError } from '../errors.ts';
import type { Deletion } from '../host/stored-places.ts';
import { withoutInvite } from '../identity/invite-link.ts';
import { type GroupId, isGroupId } from '../ids.ts';
import { isRevisit } from './invite-address.ts';
import { earlierKey, earlierPrefix, successorKey } from './kept-text.ts';
import { withoutTracking } from './tracking-parameters.ts';
import { originStorage, tabStorage } from './web-storage.ts';

const browserPrefix = 'flotilla.address.';
const tabPrefix = 'flotilla group at ';
/** Takes the place of a deleted group's id, so that the next visit can say why its group is new. */
const goneMark = 'gone';

const checksumOf = (...parts: readonly unknown[]): string =>
  crc32c(new TextEncoder().encode(JSON.stringify(parts))).toString(16);

const keysWith = (prefix: string, storage = originStorage): string[] =>
  storage.keys().filter((key) => key.startsWith(prefix));

export type LastGroup =
  | { readonly kind: 'none' | 'gone' }
  /** `tabDatabase` is the number of the database that had the group, with `member: 'tab'`. */
  | { readonly kind: 'known'; readonly id: GroupId; readonly tabDatabase: number | null };

function parse(item: string | null): LastGroup {
  const [id, tabDatabase] = item?.split(' ') ?? [];
  if (isGroupId(id)) return { kind: 'known', id, tabDatabase: Number(tabDatabase) || null };
  return { kind: item === goneMark ? 'gone' : 'none' };
}

const groupAt = (key: string): LastGroup => parse(originStorage.get(key));

const itemOf = (id: GroupId, tabDatabase: number | null): string =>
  tabDatabase === null ? id : `${id} ${tabDatabase}`;

/** The page's path and query at the time of a call, without tracking parameters, and with the name of its machine. */
export class RememberedAddress {
  readonly key: string;
  /** It is `key`, unless 1.0.0-rc.3 has remembered this address with its tracking parameters. */
  readonly #untrackedKey: string;
  /** The key of the last group at this path, with any query. */
  readonly #pathKey: string;
  /** The key of this path without a query. It stands in for `#pathKey`, which 1.0.0-rc.3 has not written. */
  readonly #bareKey: string;
  /** It omits the query of a top-level page, which a router may change before a reload. */
  readonly #tabKey: string;

  constructor(machine: string) {
    const { pathname, search } = withoutInvite(location.href);
    const keyOf = (query: string | null): string => browserPrefix + checksumOf(pathname, query, machine);
    this.#untrackedKey = keyOf(withoutTracking(search));
    this.key = groupAt(keyOf(search)).kind === 'known' ? keyOf(search) : this.#untrackedKey;
    this.#pathKey = keyOf(null);
    this.#bareKey = keyOf('');
    // The frames of a tab share `sessionStorage`.
    const siblings = parent === window ? null : Array.from({ length: parent.length }, (_, index) => parent[index]);
    this.#tabKey = `${tabPrefix}${pathname}${siblings === null ? '' : `${search} in frame ${siblings.indexOf(window)}`}`;
  }

  get ofBrowser(): LastGroup {
    return groupAt(this.key);
  }

  /** The browser's last group at this path, with any query. */
  get ofPath(): LastGroup {
    const last = groupAt(this.#pathKey);
    return last.kind === 'known' ? last : groupAt(this.#bareKey);
  }

  /** This tab's own group, after a reload or Back. A frame cannot tell a reload of its page from a new visit. */
  get ofTab(): LastGroup {
    return parse(parent !== window || isRevisit(window) ? tabStorage.get(this.#tabKey) : null);
  }

  rememberInTab(id: GroupId, tabDatabase: number | null = null): void {
    tabStorage.set(this.#tabKey, itemOf(id, tabDatabase));
  }

  rememberInBrowser(id: GroupId, tabDatabase: number | null): void {
    const keys = [this.key];
    if (groupAt(this.#untrackedKey).kind !== 'known') keys.push(this.#untrackedKey);
    // Until the user has accepted a new group, further queries offer the earlier one too.
    if (earlierThan(id).kind !== 'known') keys.push(this.#pathKey);
    const item = itemOf(id, tabDatabase);
    for (const key of keys) if (originStorage.get(key) !== item) originStorage.set(key, item);
  }

  isLast(id: GroupId): boolean {
    return originStorage.get(this.key)?.startsWith(id) === true;
  }
}

/** Returns the group that this tab offers in place of one that a new query has created. */
export const earlierThan = (id: GroupId): LastGroup => parse(tabStorage.get(earlierKey(id)));

export function offerEarlier(created: GroupId, earlier: GroupId, tabDatabase: number | null): void {
  tabStorage.set(earlierKey(created), itemOf(earlier, tabDatabase));
}

/** Deletes a group's id from all addresses. After a sign-out, the next visit is a first one. */
export function forgetAtAddresses(id: GroupId, deletion: Deletion): void {
  tabStorage.delete(successorKey(id));
  tabStorage.delete(earlierKey(id));
  for (const key of [tabPrefix, earlierPrefix].flatMap((prefix) => keysWith(prefix, tabStorage))) {
    if (tabStorage.get(key)?.startsWith(id) === true) tabStorage.delete(key);
  }
  for (const key of keysWith(browserPrefix)) {
    if (originStorage.get(key)?.startsWith(id) !== true) continue;
    if (deletion === 'signOut') originStorage.delete(key);
    else originStorage.set(key, goneMark);
  }
}

/** Forgets a group that has ended for this browser. Otherwise its addresses would lead to a refusal for ever. */
export function forgetIfExcluded(id: GroupId, { code }: RaftError): void {
  if (code === 'SIGNED_OUT') forgetAtAddresses(id, 'signOut');
  else if (code === 'REMOVED' || code === 'BANNED') forgetAtAddresses(id, 'forget');
}

export function forgetAllAddresses(): void {
  for (const key of [...keysWith(browserPrefix), ...keysWith(tabPrefix)]) originStorage.delete(key);
}
