/**
 * Hibernation in a process that holds the sockets of its pages itself, as Node does. `NamespaceRegistry` gets its
 * claims from here, because a claim outlives the server of a hibernating namespace (Z8).
 */
import type { Topics } from '../../../../signaling-server/topics.ts';
import type { ServerSettings } from '../../hosting/catalog/server-settings.ts';
import type { Claim, ClaimOptions, NamespaceStore, RemoteOwner } from '../namespace-store.ts';
import type { NamespaceServer } from '../namespace-server.ts';
import { type AcceptedPage, ClaimedNamespace, type ClaimedNamespaceInit } from './claimed-namespace.ts';

interface HibernatingNamespacesInit extends Pick<ClaimedNamespaceInit, 'clock' | 'namespaces'> {
  readonly store: NamespaceStore;
  readonly settings: Pick<ServerSettings, 'hibernateAfterMs' | 'backups'>;
}

/** Longer than the interval of `GroupUpkeep`, which passes the last change of permissions to the backups. */
const minWithBackupsMs = 1500;

/**
 * A namespace has at most one `ClaimedNamespace`, from its claim until the end of its release, whether it is open or
 * hibernates. `claim` waits for a release that is in progress before it asks the store again.
 */
export class HibernatingNamespaces {
  readonly #init: HibernatingNamespacesInit;
  readonly #afterMs: number;
  readonly #claimed = new Map<string, ClaimedNamespace>();

  private constructor(init: HibernatingNamespacesInit, afterMs: number) {
    this.#init = init;
    this.#afterMs = afterMs;
  }

  /** Returns null unless the settings enable hibernation. */
  static create(init: HibernatingNamespacesInit): HibernatingNamespaces | null {
    const { hibernateAfterMs = Infinity, backups } = init.settings;
    if (hibernateAfterMs === Infinity) return null;
    return new HibernatingNamespaces(init, Math.max(hibernateAfterMs, backups === null ? 0 : minWithBackupsMs));
  }

  /** The number of namespaces that hibernate. */
  get size(): number {
    return [...this.#claimed.keys()].filter((name) => this.has(name)).length;
  }

  has(name: string): boolean {
    return this.#claimed.get(name)?.isHibernating === true;
  }

  /** Like `NamespaceStore.claim`, but reuses the claim of a hibernating namespace. */
  async claim(name: string, options: ClaimOptions): Promise<Claim | RemoteOwner> {
    const { clock, namespaces, store } = this.#init;
    const known = this.#claimed.get(name);
    if (known?.releasing === null) return known.lend();
    await known?.releasing;
    const claim = await store.claim(name, options);
    if ('process' in claim) return claim;
    const released = (): void => void this.#claimed.delete(name);
    const claimed = new ClaimedNamespace({ clock, namespaces, name, claim, released, afterMs: this.#afterMs });
    this.#claimed.set(name, claimed);
    return claimed.lend();
  }

  /** See `Hibernation.opened`. */
  opened(server: NamespaceServer): void {
    this.#claimed.get(server.name)?.opened(server);
  }

  /** Returns a registry like `topics`, whose connection stays open while the namespace hibernates. */
  adopt(server: NamespaceServer, topics: Topics, page: AcceptedPage): Topics {
    const claimed = this.#claimed.get(server.name);
    return claimed === undefined ? topics : { ...topics, extend: (connection) => claimed.add(connection, page) };
  }

  /** Disconnects the pages of the hibernating namespaces, and releases those namespaces. The open ones stay awake. */
  abandon(): void {
    for (const claimed of this.#claimed.values()) claimed.abandon();
  }
}
