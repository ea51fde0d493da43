/**
 * The signaling connections of a namespace's pages, each with the result of `authorize`. Ends a connection when that
 * result expires or the backend asks for it, so that the page is authorized again (G4). `AccountLinks` binds links to
 * them.
 */
import { type PeerName, reauthorization } from '../../../../signaling-server/protocol.ts';
import type { ClientConnection, Topics } from '../../../../signaling-server/topics.ts';
import type { Clock } from '../../../clock.ts';
import type { Role } from '../../../machine/author.ts';
import type { ArrivalQueue } from './arrival-queue.ts';

/** A validated `Account`. */
export interface AuthorizedAccount {
  readonly user: string;
  readonly role: Role;
  readonly name?: string | undefined;
  readonly authorizedUntil?: number | undefined;
}

/** The result of `authorize` for one connection. It is plain data, which is forwarded to the owner of the namespace. */
export interface PageAuthorization {
  /** Null for an anonymous page. */
  readonly account: AuthorizedAccount | null;
  /** When `authorize` was called, in Unix milliseconds. */
  readonly askedAt: number;
  /** Whether the connection has outlived a hibernation, which forgets the order of the results. */
  readonly isResumed?: boolean;
}

/** The recent calls of `disconnect` by user, with their wall time and their monotonic time. */
export type RecentDisconnects = Map<string, { readonly wallTime: number; readonly at: number }>;

/** Longer than `authorize` and the search for the owner can take together. */
const inFlightMs = 20_000;
/** The longest timer for an expiry. The wall clock can jump, and a long timer would overflow. */
const maxTimerMs = 60_000;
/** A shorter wait in the queue is no more than the usual latency. */
const noticeableMs = 250;
/** How long a page gets to join its topics after it has waited, or to dial again if it has given up. */
const joinMs = 10_000;

export class PageConnection {
  readonly authorization: PageAuthorization;
  /** Counts the connections of the namespace in the order of their arrival. */
  readonly number: number;
  /** Called once, when the connection ends. */
  readonly closeListeners: Set<() => void> = new Set();
  /** Whether `authorize` may have returned something else for the user since. The role is then never applied (G2). */
  isSuperseded: boolean;
  isOpen = true;
  /** Lets the next page in the queue connect (H12). */
  endTurn: () => void = () => undefined;
  readonly #client: ClientConnection;

  constructor(client: ClientConnection, authorization: PageAuthorization, number: number) {
    this.#client = client;
    this.authorization = authorization;
    this.number = number;
    this.isSuperseded = authorization.isResumed === true;
  }

  get account(): AuthorizedAccount | null {
    return this.authorization.account;
  }

  get address(): string | undefined {
    return this.#client.address;
  }

  /** Closes the connection without waiting for the page, which then reconnects. */
  end(): void {
    if (!this.isOpen) return;
    this.#client.end('draining', reauthorization);
    this.closed();
  }

  closed(): void {
    this.isOpen = false;
    this.endTurn();
    const listeners = [...this.closeListeners];
    this.closeListeners.clear();
    for (const listener of listeners) listener();
  }
}

/**
 * A connection is queued until its turn in the `ArrivalQueue`, then welcomed, and finally closed. A connection that is
 * resumed after a hibernation skips the queue. An open connection can also become superseded, which is permanent: it
 * was resumed, or `authorize` has since returned another role or display name for its user.
 *
 * Invariants:
 *
 * - A connection's authorization never changes. A page gets a new one only by reconnecting.
 * - `#open` has exactly the open connections, including the queued ones.
 * - A `disconnect` is remembered for `inFlightMs`, and ends each connection of that user whose call of `authorize` had
 *   begun before it (G4).
 */
export class PageConnections {
  readonly #topics: Topics;
  readonly #clock: Clock;
  readonly #arrivals: ArrivalQueue | undefined;
  readonly #open = new Map<PeerName, PageConnection>();
  #disconnects: RecentDisconnects = new Map();
  readonly #queued = new Set<PageConnection>();
  #delayedUntil = Number.NEGATIVE_INFINITY;
  #count = 0;
  /** Returns the `LowShare.pauseMs` of an address. A server with daily shares replaces it. */
  pauseOfAddress: (address: string) => number = () => 0;

  constructor(topics: Topics, clock: Clock, arrivals: ArrivalQueue | undefined) {
    this.#arrivals = arrivals;
    this.#topics = topics;
    this.#clock = clock;
  }

  /** Returns the registry for one page's signaling connection. */
  topicsFor(authorization: PageAuthorization): Topics {
    const topics = this.#topics;
    const { size, isAvailable, member } = topics;
    const bindsLinks = Boolean(authorization.account);
    return {
      size,
      isAvailable,
      member: member && { ...member, identity: { ...member.identity, ...(bindsLinks && { bindsLinks }) } },
      connected: (client, welcome) => this.#connected(client, authorization, welcome),
      join: (...request) => topics.join(...request),
      leave: (peer, topic) => topics.leave(peer, topic),
      found: (topic) => topics.found(topic),
      relay: (...message) => topics.relay(...message),
      close: () => Promise.resolve(),
    };
  }

  #connected(client: ClientConnection, authorization: PageAuthorization, welcome: () => void): () => void {
    // A page that has outlived a hibernation is connected already, and cannot wait.
    const arrivals = authorization.isResumed === true ? undefined : this.#arrivals;
    const refusal = arrivals?.refuseIfFull();
    if (refusal) {
      client.end(refusal.code, refusal.message);
      return () => undefined;
    }
    const connection = new PageConnection(client, authorization, ++this.#count);
    const { account } = connection;
    this.#open.set(client.name, connection);
    connection.closeListeners.add(() => this.#open.delete(client.name));
    if (this.#precedesDisconnect(authorization)) connection.end();
    else if (account?.authorizedUntil !== undefined) this.#endAt(connection, account.authorizedUntil);
    if (account !== null && connection.isOpen && !connection.isSuperseded) this.supersede(account);
    if (arrivals === undefined) welcome();
    else if (connection.isOpen) this.#enqueue(arrivals, connection, welcome);
    return () => connection.closed();
  }

  #enqueue(arrivals: ArrivalQueue, connection: PageConnection, welcome: () => void): void {
    const arrivedAt = this.#clock.now();
    this.#queued.add(connection);
    const dequeue = (): void => {
      const now = this.#clock.now();
      if (this.#queued.delete(connection) && now - arrivedAt > noticeableMs) this.#delayedUntil = now + joinMs;
    };
    connection.closeListeners.add(dequeue);
    connection.endTurn = arrivals.enter(this, () => {
      dequeue();
      welcome();
    });
  }

  /** Whether the queue may be keeping a page out of its topics. Its absence there then proves nothing (H14). */
  get areDelayed(): boolean {
    return this.#queued.size > 0 || this.#clock.now() < this.#delayedUntil || this.#arrivals?.expectsRetries === true;
  }

  #endAt(connection: PageConnection, wallTime: number): void {
    let stopTimer = (): void => undefined;
    const check = (): void => {
      const leftMs = Math.ceil(wallTime - this.#clock.wallTime());
      if (leftMs <= 0) connection.end();
      else stopTimer = this.#clock.after(Math.min(leftMs, maxTimerMs), check);
    };
    connection.closeListeners.add(() => stopTimer());
    check();
  }

  /** Returns an open connection. */
  find(name: PeerName | undefined): PageConnection | undefined {
    return name === undefined ? undefined : this.#open.get(name);
  }

  /** Returns the `LowShare.pauseMs` of a connection; 0 if its share is not low, or it has closed. */
  pauseOf(name: PeerName | undefined): number {
    const address = this.find(name)?.address;
    return address === undefined ? 0 : this.pauseOfAddress(address);
  }

  #connectionsOf(user: string): readonly PageConnection[] {
    return [...this.#open.values()].filter(({ account }) => account?.user === user);
  }

  /** Records the newest result of `authorize` for a user. */
  supersede({ user, role, name }: AuthorizedAccount): void {
    for (const connection of this.#connectionsOf(user)) {
      connection.isSuperseded ||= connection.account?.role !== role || connection.account.name !== name;
    }
  }

  /** Ends a user's connections, including those for which `authorize` is still running. */
  disconnect(user: string): void {
    this.#forgetOldDisconnects();
    this.#disconnects.set(user, { wallTime: this.#clock.wallTime(), at: this.#clock.now() });
    for (const connection of this.#connectionsOf(user)) connection.end();
  }

  /** Records the calls of `disconnect` in a map that outlives this object. Call it before the first connection. */
  shareDisconnects(disconnects: RecentDisconnects): void {
    this.#disconnects = disconnects;
  }

  /** Whether a connection that a `disconnect` must end can still arrive. */
  get hasRecentDisconnects(): boolean {
    this.#forgetOldDisconnects();
    return this.#disconnects.size > 0;
  }

  #precedesDisconnect({ account, askedAt }: PageAuthorization): boolean {
    this.#forgetOldDisconnects();
    return account !== null && askedAt <= (this.#disconnects.get(account.user)?.wallTime ?? -Infinity);
  }

  #forgetOldDisconnects(): void {
    for (const [user, { at }] of this.#disconnects) {
      if (this.#clock.now() - at > inFlightMs) this.#disconnects.delete(user);
    }
  }
}
