/**
 * What a process retains of a namespace while it hibernates: the claim, and the connections of the pages. At the edge,
 * the runtime retains both. Suspended pages exist only under a claim, or they would miss the commits of another owner
 * (Z8).
 */
import type { ConnectionExtension, SuspendableConnection } from '../../../../signaling-server/topics.ts';
import type { Clock } from '../../../clock.ts';
import type { PageAuthorization } from '../../hosting/connections/page-connections.ts';
import type { Claim } from '../namespace-store.ts';
import type { NamespaceServer } from '../namespace-server.ts';
import type { SocketHold } from '../socket-hold.ts';
import { Hibernation, type PageSockets } from './hibernation.ts';

export interface ClaimedNamespaceInit {
  readonly clock: Clock;
  /** The `NamespaceRegistry`. */
  readonly namespaces: {
    use(name: string, action: () => void): Promise<void>;
    hibernate(server: NamespaceServer): void;
  };
  readonly name: string;
  readonly claim: Claim;
  readonly afterMs: number;
  /** Called when the claim has been released. */
  readonly released: () => void;
}

/** A page's signaling socket that an adapter has accepted. */
export interface AcceptedPage {
  readonly authorization: PageAuthorization;
  readonly hold: SocketHold;
}

interface Page extends AcceptedPage {
  readonly connection: SuspendableConnection;
}

/**
 * The claim is in one of three states:
 *
 * - Lent (`#borrower` is set): a `NamespaceServer` has it.
 * - Retained: no server has it, but pages are suspended.
 * - Released (`releasing` is set): this is final, and the next use of the namespace needs a new claim.
 *
 * Invariants:
 *
 * - The claim is released only when no server has it and no page is suspended.
 * - A page is connected, and then holds the namespace open, or is suspended, and then does not.
 * - If the claim is lost, all suspended pages are disconnected (Z8).
 */
export class ClaimedNamespace implements PageSockets<Page> {
  /** Resolves when the claim has been released, or that has failed. Null while the claim is held. */
  releasing: Promise<void> | null = null;
  readonly #init: ClaimedNamespaceInit;
  readonly #hibernation: Hibernation<Page>;
  readonly #connected = new Set<Page>();
  readonly #suspended = new Set<Page>();
  /** Reports a loss to the server that has the claim. Null while none has it. */
  #borrower: AbortController | null = null;
  #isAbandoned = false;

  constructor(init: ClaimedNamespaceInit) {
    const { clock, afterMs, namespaces, claim } = init;
    this.#init = init;
    this.#hibernation = new Hibernation<Page>({
      clock,
      afterMs,
      sockets: this,
      open: () => this.#open(),
      close: (server) => namespaces.hibernate(server),
    });
    claim.lost.addEventListener('abort', () => {
      this.abandon();
      this.#borrower?.abort(claim.lost.reason);
    });
  }

  get isHibernating(): boolean {
    return this.#suspended.size > 0;
  }

  /**
   * Returns the claim for one `NamespaceServer`. It has its own signal, whose listeners are collected with the server.
   */
  lend(): Claim {
    const { claim } = this.#init;
    this.#borrower = new AbortController();
    if (claim.lost.aborted) this.#borrower.abort(claim.lost.reason);
    const release: Claim['release'] = (how) => {
      this.#borrower = null;
      return this.#releaseIfUnused(how);
    };
    return { ...claim, lost: this.#borrower.signal, release };
  }

  async #releaseIfUnused(how: 'keep' | 'discard'): Promise<void> {
    if (this.#borrower !== null || this.isHibernating || this.releasing !== null) return;
    const { claim, released } = this.#init;
    const releasing = claim.release(how);
    this.releasing = releasing.then(released, released);
    await releasing;
  }

  #releaseInBackground(): void {
    this.#releaseIfUnused('keep').catch(() => undefined);
  }

  #open(): Promise<void> {
    const { namespaces, name } = this.#init;
    return namespaces.use(name, () => undefined);
  }

  opened(server: NamespaceServer): void {
    this.#hibernation.opened(server);
  }

  /** Disconnects the suspended pages, and keeps the namespace from hibernating again. */
  abandon(): void {
    this.#isAbandoned = true;
    for (const page of this.suspended()) this.refuse(page);
  }

  add(connection: SuspendableConnection, accepted: AcceptedPage): ConnectionExtension {
    const page = { connection, ...accepted };
    this.#connected.add(page);
    return {
      received: (text) => this.#hibernation.received(page, text) !== null,
      closed: () => this.#remove(page),
    };
  }

  #remove(page: Page): void {
    this.#endHold(page);
    if (!this.#suspended.delete(page) || this.isHibernating) return;
    // Z9: opening the namespace records that its groups were in use until now. It is then released as after any visit.
    this.#open().catch(() => this.#releaseInBackground());
  }

  #endHold(page: Page): void {
    page.hold.release();
    this.#connected.delete(page);
  }

  /** Returns no page after `abandon`. Their holds then count as other uses, which keep the namespace awake. */
  connected(): readonly Page[] {
    return this.#isAbandoned ? [] : [...this.#connected];
  }

  suspended(): readonly Page[] {
    return [...this.#suspended];
  }

  isSuspended(page: Page): boolean {
    return this.#suspended.has(page);
  }

  send({ connection }: Page, text: string): void {
    connection.sendText(text);
  }

  suspend(page: Page): void {
    this.#suspended.add(page);
    this.#endHold(page);
    page.connection.suspend();
  }

  resume(page: Page, server: NamespaceServer): void {
    this.#suspended.delete(page);
    this.#connected.add(page);
    page.hold.take(server);
    const authorization = { ...page.authorization, isResumed: true };
    page.connection.resume(server.core.deps.connections.topicsFor(authorization));
  }

  refuse(page: Page): void {
    this.#suspended.delete(page);
    page.connection.end('draining', 'this process cannot open the namespace again');
    this.#releaseInBackground();
  }
}
