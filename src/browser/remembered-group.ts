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
import { successorKey } from './kept-text.ts';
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

/** The page's path and query at the time of a call, with the name of its machine. */
export class RememberedAddress {
  readonly key: string;
  /** It omits the query of a top-level page, which a router may change before a reload. */
  readonly #tabKey: string;

  constructor(machine: string) {
    const { pathname, search } = withoutInvite(location.href);
    this.key = browserPrefix + checksumOf(pathname, search, machine);
    // The frames of a tab share `sessionStorage`.
    const siblings = parent === window ? null : Array.from({ length: parent.length }, (_, index) => parent[index]);
    this.#tabKey = `${tabPrefix}${pathname}${siblings === null ? '' : `${search} in frame ${siblings.indexOf(window)}`}`;
  }

  get ofBrowser(): LastGroup {
    return parse(originStorage.get(this.key));
  }

  /** This tab's own group, after a reload or Back. A frame cannot tell a reload of its page from a new visit. */
  get ofTab(): LastGroup {
    return parse(parent !== window || isRevisit(window) ? tabStorage.get(this.#tabKey) : null);
  }

  rememberInTab(id: GroupId): void {
    tabStorage.set(this.#tabKey, id);
  }

  rememberInBrowser(id: GroupId, tabDatabase: number | null): void {
    const item = tabDatabase === null ? id : `${id} ${tabDatabase}`;
    if (originStorage.get(this.key) !== item) originStorage.set(this.key, item);
  }

  isLast(id: GroupId): boolean {
    return originStorage.get(this.key)?.startsWith(id) === true;
  }
}

/** Deletes a group's id from all addresses. After a sign-out, the next visit is a first one. */
export function forgetAtAddresses(id: GroupId, deletion: Deletion): void {
  tabStorage.delete(successorKey(id));
  for (const key of keysWith(tabPrefix, tabStorage)) if (tabStorage.get(key) === id) tabStorage.delete(key);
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
