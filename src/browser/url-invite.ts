/**
 * Keeps a group's invite in the page's URL, for `openFromUrl`. The invite shares the fragment with the page's own part,
 * as in `#/route?flotilla=...`, and is put back when a link or a router replaces the fragment.
 */
import { RaftError } from '../errors.ts';
import { hasInvite } from '../identity/invite.ts';
import { type GroupId, isGroupId } from '../ids.ts';
import { SerialQueue } from '../queue.ts';

interface OpenedGroup {
  readonly id: GroupId;
  readonly invite: string;
  barrier(options: { readonly timeoutMs: number }): Promise<unknown>;
  on(event: 'stopped', listener: (reason: RaftError) => void): unknown;
}

interface OpeningCalls<Opened> {
  create(): Promise<Opened>;
  join(invite: string): Promise<Opened>;
  open(id: GroupId): Promise<Opened>;
}

const invitePattern = /\bflotilla=[\w.-]*/;
const restoreDelayMs = 50;

/** Returns a fragment with the page's own part of `fragment`, and with `invite` in place of any other. */
export function withInvite(fragment: string, invite: string): string {
  const field = invite.slice(1);
  if (invitePattern.test(fragment)) return fragment.replace(invitePattern, field);
  // A mail program may have encoded the old invite.
  if (fragment.length <= 1 || hasInvite(fragment)) return invite;
  // A route can end in a fragment of its own.
  const [route = '', ...rest] = fragment.slice(1).split('#');
  return ['', `${route}${route.includes('?') ? '&' : '?'}${field}`, ...rest].join('#');
}

/** Returns the invite in the page's URL, or a text that contains it; null if there is none. */
function currentInvite(): string | null {
  return [location.hash, location.href].find((text) => hasInvite(text)) ?? null;
}

const fieldOf = (text: string): string => invitePattern.exec(text)?.[0] ?? text;

/** In the order of their calls. Only the last one acts, so an earlier one resumes if a later call fails. */
const watches = /* @__PURE__ */ new Set<UrlWatch>();
const latestWatch = (): UrlWatch | undefined => [...watches].at(-1);

/**
 * Follows the URL for one call, from its start until the group is closed. After a failure or any other stop, it waits
 * for a pasted link until the next call.
 */
class UrlWatch {
  readonly #path = location.pathname;
  readonly #fragment = location.hash;
  readonly #ending = new AbortController();
  /** The invites that mean the group of this call. */
  readonly #known = new Set([fieldOf(this.#fragment)]);
  /** Null unless the group is open. */
  #invite: string | null = null;
  #hasFailed = false;

  constructor() {
    for (const earlier of watches) if (earlier.#hasFailed) earlier.#end();
    watches.add(this);
    const { signal } = this.#ending;
    addEventListener('hashchange', ({ newURL }) => this.#fragmentChanged(newURL), { signal });
    // A router's `pushState` causes no `hashchange`.
    const { navigation } = globalThis as { navigation?: EventTarget };
    navigation?.addEventListener('currententrychange', () => this.#restoreLater(), { signal });
  }

  opened(group: OpenedGroup): void {
    // With access control, `group.invite` is right only once the group's invites have loaded.
    const given = invitePattern.exec(this.#fragment)?.[0];
    this.#show(given === undefined ? group.invite : `#${given}`);
    group.barrier({ timeoutMs: Infinity }).then(
      () => this.#show(group.invite),
      () => undefined,
    );
    group.on('stopped', ({ code }) => {
      if (code === 'CLOSED') {
        this.restoreInRoute();
        this.#end();
      } else this.failed();
    });
    if (this.#isActive) rememberGroup(group.id);
  }

  failed(error?: unknown): void {
    this.#invite = null;
    this.#hasFailed = true;
    const isAborted = error instanceof RaftError && error.code === 'ABORTED';
    if (isAborted || watches.size > 1) this.#end();
  }

  /** Puts the invite back at once, for the component of a new route that opens the group as it mounts. */
  restoreInRoute(): void {
    if (location.hash !== '') this.#restore();
  }

  #show(invite: string): void {
    this.#invite = invite;
    this.#known.add(fieldOf(invite));
    this.#restore();
  }

  get #isActive(): boolean {
    return this === latestWatch() && location.pathname === this.#path;
  }

  #hasOtherInvite(fragment: string): boolean {
    return hasInvite(fragment) && !this.#known.has(fieldOf(fragment));
  }

  /** A browser loads no page for a pasted link that differs only in its fragment. */
  #fragmentChanged(newUrl: string): void {
    // A router may have redirected already, and dropped the invite.
    const url = new URL(hasInvite(location.hash) ? location.href : newUrl, location.href);
    if (this.#isActive && this.#hasOtherInvite(url.hash)) {
      history.replaceState(history.state, '', url);
      location.reload();
    } else this.#restoreLater();
  }

  /** Waits until the browser has scrolled to a heading, and the page's own listeners have seen the new fragment. */
  #restoreLater(): void {
    setTimeout(() => this.#restore(), restoreDelayMs);
  }

  #restore(): void {
    if (this.#invite === null || !this.#isActive || this.#hasOtherInvite(location.hash)) return;
    const url = new URL(location.href);
    url.hash = withInvite(url.hash, this.#invite);
    if (url.href !== location.href) history.replaceState(history.state, '', url);
  }

  #end(): void {
    watches.delete(this);
    this.#ending.abort();
  }
}

const storageKey = (): string => `flotilla group at ${location.pathname}`;

function rememberGroup(id: GroupId): void {
  try {
    sessionStorage.setItem(storageKey(), id);
  } catch {
    // The URL alone then names the group.
  }
}

/** Returns this tab's group after a reload or Back that came before its invite was put back. A new visit has none. */
function rememberedGroup(): GroupId | null {
  const [load] = performance.getEntriesByType('navigation') as PerformanceNavigationTiming[];
  if (load?.type !== 'reload' && load?.type !== 'back_forward') return null;
  try {
    const id = sessionStorage.getItem(storageKey());
    return isGroupId(id) ? id : null;
  } catch {
    return null;
  }
}

async function reopenOrCreate<Opened>(calls: OpeningCalls<Opened>, id: GroupId | null): Promise<Opened> {
  try {
    if (id !== null) return await calls.open(id);
  } catch (error) {
    if (!(error instanceof RaftError) || !['NO_SUCH_GROUP', 'WRONG_MACHINE'].includes(error.code)) throw error;
  }
  return calls.create();
}

/** Lets a call find the invite of the group that a concurrent one creates. */
const creations = /* @__PURE__ */ new SerialQueue();
let hasOpened = false;

/** Opens the group that the page's URL names, or a new one. */
export async function openByUrl<Opened extends OpenedGroup>(calls: OpeningCalls<Opened>): Promise<Opened> {
  if (typeof history === 'undefined') {
    throw new RaftError('NOT_SUPPORTED', 'openFromUrl needs a page: elsewhere, call createGroup or joinGroup');
  }
  const { opening } = await creations.run(async () => {
    latestWatch()?.restoreInRoute();
    const invite = currentInvite();
    const remembered = hasOpened ? null : rememberedGroup();
    const opening = watchWhile(invite === null ? reopenOrCreate(calls, remembered) : calls.join(invite));
    // A join can wait for ever, and must not hold up later calls.
    if (invite === null) await opening;
    return { opening };
  });
  return opening;
}

async function watchWhile<Opened extends OpenedGroup>(opening: Promise<Opened>): Promise<Opened> {
  const watch = new UrlWatch();
  try {
    const group = await opening;
    hasOpened = true;
    watch.opened(group);
    return group;
  } catch (error) {
    watch.failed(error);
    throw error;
  }
}
