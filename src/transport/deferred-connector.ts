/**
 * A connector that loads the networking code in the background, so that a page that is alone or offline can open a
 * group and commit without waiting for it. Groups joined in the meantime are passed to the real connector once it has
 * loaded. If loading fails, their status shows `not-loaded` and the load is retried. Created by
 * `browser/browser-host.ts`.
 */
import type { Clock } from '../clock.ts';
import type { GroupId, HostId, NodeId } from '../ids.ts';
import { Backoff } from '../retry.ts';
import type { NetworkEvent } from './network-events.ts';
import type {
  Connector,
  TransportDiagnosis,
  GroupEntry,
  GroupListener,
  Preconnection,
  Reach,
  SignalingState,
} from './transport.ts';

export interface DeferredConnectorInit {
  readonly host: HostId;
  readonly reach: Reach;
  readonly clock: Pick<Clock, 'after' | 'random'>;
  /** Loads the networking code, and resolves to a function that creates the real connector. */
  readonly load: () => Promise<() => Connector>;
}

/** The first and the longest delay between attempts to load the networking code, in milliseconds. */
const firstRetryMs = 500;
const longestRetryMs = 30_000;

interface JoinedGroup {
  entry: GroupEntry;
  readonly listener: GroupListener;
  /** Leaves the group on the real connector; null until that connector has loaded. */
  leave: (() => void) | null;
}

export class DeferredConnector implements Connector {
  readonly host: HostId;
  readonly reach: Reach;
  readonly #init: DeferredConnectorInit;
  readonly #backoff: Backoff;
  readonly #joined = new Set<JoinedGroup>();
  /** The pending preconnections, each with the function that ends it once the real connector has loaded. */
  readonly #preconnections = new Map<Preconnection, (() => void) | undefined>();
  #connector: Connector | null = null;
  /** The signaling state to report until the real connector has loaded. */
  #state: SignalingState = 'connecting';
  /** Cancels the delay before the next load; null while no load is scheduled. */
  #stopRetry: (() => void) | null = null;
  #isClosed = false;

  constructor(init: DeferredConnectorInit) {
    this.host = init.host;
    this.reach = init.reach;
    this.#init = init;
    this.#backoff = new Backoff(firstRetryMs, longestRetryMs, () => init.clock.random());
    this.#load();
  }

  #load(): void {
    this.#stopRetry?.();
    this.#stopRetry = null;
    this.#init.load().then(
      (make) => {
        if (this.#isClosed) return;
        this.#connector = make();
        for (const target of this.#preconnections.keys()) this.preconnect(target);
        for (const joined of this.#joined) joined.leave = this.#connector.join(joined.entry, joined.listener);
      },
      () => {
        if (this.#isClosed) return;
        this.#state = 'not-loaded';
        for (const { listener } of this.#joined) listener.signalingChanged(this.#state);
        this.#stopRetry = this.#init.clock.after(this.#backoff.next(), () => this.#load());
      },
    );
  }

  /** @internal */
  preconnect(target: Preconnection): () => void {
    this.#preconnections.set(target, this.#connector?.preconnect?.(target));
    return () => {
      this.#preconnections.get(target)?.();
      this.#preconnections.delete(target);
    };
  }

  join(entry: GroupEntry, listener: GroupListener): () => void {
    if (this.#connector !== null) return this.#connector.join(entry, listener);
    const joined: JoinedGroup = { entry, listener, leave: null };
    this.#joined.add(joined);
    listener.signalingChanged(this.#state);
    return () => {
      this.#joined.delete(joined);
      joined.leave?.();
    };
  }

  changeMember(group: GroupId, member: NodeId): void {
    this.#connector?.changeMember(group, member);
    for (const joined of this.#joined) {
      if (joined.entry.credentials.group === group) joined.entry = { ...joined.entry, member };
    }
  }

  /**
   * Forwards the call to the real connector. A call made before that has loaded need not be replayed, because `join`
   * reads the current `GroupEntry.rendezvous`.
   */
  rendezvousChanged(group: GroupId): void {
    this.#connector?.rendezvousChanged(group);
  }

  /**
   * Forwards the call to the real connector. A call made before that has loaded need not be replayed, because `join`
   * reads the current `GroupEntry.founding`.
   */
  founded(group: GroupId): void {
    this.#connector?.founded(group);
  }

  recheck(event: NetworkEvent): void {
    if (this.#isClosed) return;
    if (this.#connector !== null) {
      this.#connector.recheck?.(event);
      return;
    }
    if (event === 'online') this.#backoff.reset();
    if (event !== 'offline' && this.#stopRetry !== null) this.#load();
    for (const { listener } of this.#joined) listener.signalingChanged(this.#state);
  }

  async diagnose(group: GroupId): Promise<TransportDiagnosis> {
    if (this.#connector !== null) return this.#connector.diagnose(group);
    const dropped = { 'not-sealed': 0, replayed: 0, 'for-another': 0 };
    return { signaling: this.#state, dropped, peers: [], refusals: [] };
  }

  close(): void {
    this.#isClosed = true;
    this.#stopRetry?.();
    this.#connector?.close();
  }
}
