/**
 * Connects one host's mesh to a custom transport. The mesh has a single channel that needs no server, so this class
 * merges the transport's hosts with the other tabs of the browser. Both name a host by the id of its instance. A tab of
 * this browser is always reached over a BroadcastChannel.
 */
import type { PeerName } from '../../../signaling-server/protocol.ts';
import type { Clock } from '../../clock.ts';
import { Backoff } from '../../retry.ts';
import type { AttemptInit, AttemptListener, DirectLinks, LinkAttempt } from '../signaling/link-attempt.ts';
import type { SignalingChannelListener } from '../signaling/signaling-channel.ts';
import { TabAttempt } from '../tabs/tab-attempt.ts';
import { TabSignaling } from '../tabs/tab-signaling.ts';
import type { Payload, Topics } from './packets.ts';
import { offerPrefix } from './routed-attempt.ts';
import { RoutedLinks } from './routed-links.ts';
import type { Endpoint, Router } from './router.ts';

export interface EndpointInit {
  /** The id of this instance of the host. */
  readonly run: string;
  readonly clock: Clock;
  readonly tabLocks?: LockManager;
}

/** The first and the longest delay before a hello is repeated, in milliseconds. A channel may have lost it. */
const firstRepeatMs = 3000;
const longestRepeatMs = 30_000;
const repeatCheckMs = 1000;

/** When to greet a host again that has no link. */
interface Repeat {
  readonly backoff: Backoff;
  at: number;
}

interface JoinedTopic {
  readonly listener: SignalingChannelListener;
  /** The tabs of this browser in the topic. */
  readonly tabs: Set<PeerName>;
  /** The hosts in the topic that the transport reaches. */
  readonly routed: Map<PeerName, Repeat>;
  isFounded: boolean;
  /** Whether this host holds the bootstrap token among the tabs, and whether it holds the token overall. */
  hasTabToken: boolean;
  hasToken: boolean;
}

export class TransportEndpoint implements DirectLinks, Endpoint {
  readonly #router: Router;
  readonly #init: EndpointInit;
  readonly #links: RoutedLinks;
  readonly #tabs: TabSignaling | null;
  readonly #topics = new Map<string, JoinedTopic>();
  readonly #statusChanged: () => void;
  readonly #stops: readonly (() => void)[];

  /** @param statusChanged called when `Router.status` may have changed */
  constructor(router: Router, init: EndpointInit, statusChanged: () => void) {
    const { run, clock, tabLocks } = init;
    this.#router = router;
    this.#init = init;
    this.#statusChanged = statusChanged;
    this.#links = new RoutedLinks(router, run);
    this.#tabs = tabLocks === undefined ? null : new TabSignaling(run, tabLocks);
    this.#stops = [router.attach(run, this), clock.every(repeatCheckMs, () => this.#repeatHellos())];
  }

  join(topic: string, listener: SignalingChannelListener): void {
    const tabs = new Set<PeerName>();
    const routed = new Map<PeerName, Repeat>();
    const joined: JoinedTopic = { listener, tabs, routed, isFounded: false, hasTabToken: false, hasToken: false };
    this.#topics.set(topic, joined);
    this.#router.update();
    this.#tabs?.join(topic, {
      ...listener,
      joined: (peers) => {
        for (const peer of peers) {
          tabs.add(peer);
          listener.found?.(peer);
        }
        this.#router.update();
      },
      relayed: (peer, text) => {
        tabs.add(peer);
        listener.relayed(peer, text);
      },
      peerLeft: (peer) => {
        if (peer !== null && tabs.delete(peer) && !routed.has(peer)) listener.peerLeft(peer);
        this.#router.update();
      },
      tokenChanged: (isOurs) => {
        joined.hasTabToken = isOurs;
        this.#router.update();
      },
    });
  }

  leave(topic: string): void {
    this.#tabs?.leave(topic);
    this.#topics.delete(topic);
    this.#router.update();
  }

  relay(topic: string, to: PeerName, text: string): void {
    if (this.#topics.get(topic)?.tabs.has(to) === true) this.#tabs?.relay(topic, to, text);
    else this.#router.send(this.#init.run, to, { kind: 'signal', topic, text });
  }

  founded(topic: string): void {
    this.#tabs?.founded(topic);
    const joined = this.#topics.get(topic);
    if (joined !== undefined) joined.isFounded = true;
    this.#router.update();
  }

  attempt(init: AttemptInit, channel: string, peer: string, listener: AttemptListener): LinkAttempt {
    const { tabLocks: locks } = this.#init;
    const isTab = init.initiator
      ? [...this.#topics.values()].some(({ tabs }) => tabs.has(peer))
      : !channel.startsWith(offerPrefix);
    if (isTab && locks !== undefined) return new TabAttempt({ ...init, channel, locks }, listener);
    return this.#links.start(init, peer, channel, listener);
  }

  topics(): Topics {
    return [...this.#topics].map(([topic, { listener, isFounded }]) => [
      topic,
      isFounded ? 'done' : (listener.founding?.() ?? null),
    ]);
  }

  received(from: string, payload: Payload): void {
    if (payload.kind !== 'signal') {
      this.#links.received(from, payload);
      return;
    }
    // A host that is not known yet is greeted once it is.
    const joined = this.#topics.get(payload.topic);
    if (joined?.routed.has(from) === true) joined.listener.relayed(from, payload.text);
  }

  changed(): void {
    this.#statusChanged();
    const hosts = this.#router.hosts();
    const wishes = new Map([...this.#topics.keys()].map((topic) => [topic, new Map<PeerName, Topics[number][1]>()]));
    for (const [host, topics] of hosts) for (const [topic, wish] of topics) wishes.get(topic)?.set(host, wish);
    for (const [topic, joined] of [...this.#topics]) {
      const present = wishes.get(topic) ?? new Map<PeerName, null>();
      this.#updatePeers(joined, present);
      this.#updateToken(joined, present);
    }
    this.#links.retain(hosts);
  }

  #updatePeers({ listener, tabs, routed }: JoinedTopic, present: ReadonlyMap<PeerName, unknown>): void {
    const { run, clock } = this.#init;
    for (const peer of routed.keys()) {
      if (!present.has(peer) && routed.delete(peer) && !tabs.has(peer)) listener.peerLeft(peer);
    }
    for (const peer of present.keys()) {
      if (peer === run || routed.has(peer)) continue;
      const backoff = new Backoff(firstRepeatMs, longestRepeatMs, () => clock.random());
      routed.set(peer, { backoff, at: clock.now() + backoff.next() });
      // Both hosts greet, because after a reconnection only one of them may have noticed the other's absence.
      if (!tabs.has(peer)) listener.found?.(peer);
    }
  }

  /** Grants the bootstrap token to the host with the smallest id among those that want it, unless the group exists. */
  #updateToken(joined: JoinedTopic, wishes: ReadonlyMap<PeerName, Topics[number][1]>): void {
    const { run } = this.#init;
    const isOutranked = [...wishes].some(([host, wish]) => wish === 'done' || (wish === 'ask' && host < run));
    const winsAmongTabs = joined.hasTabToken || [...joined.tabs].every((tab) => wishes.has(tab));
    const hasToken = wishes.get(run) === 'ask' && this.#router.status().channels > 0 && !isOutranked && winsAmongTabs;
    if (hasToken === joined.hasToken) return;
    joined.hasToken = hasToken;
    joined.listener.tokenChanged?.(hasToken);
  }

  #repeatHellos(): void {
    const now = this.#init.clock.now();
    for (const { listener, tabs, routed } of this.#topics.values()) {
      for (const [peer, repeat] of routed) {
        if (now < repeat.at || tabs.has(peer)) continue;
        if (this.#links.has(peer)) repeat.backoff.reset();
        else listener.found?.(peer);
        repeat.at = now + repeat.backoff.next();
      }
    }
  }

  close(): void {
    for (const stop of this.#stops) stop();
  }
}
