/** One host's access to a `MemoryNetwork`: the signaling channel and the link attempts of its mesh. */
import type { Founding, ServerMessage } from '../../../signaling-server/protocol.ts';
import type { Peer, Topics } from '../../../signaling-server/topics.ts';
import type { HostId } from '../../../src/ids.ts';
import type {
  AttemptInit,
  AttemptListener,
  DirectLinks,
  LinkAttempt,
} from '../../../src/transport/signaling/link-attempt.ts';
import type { SignalingChannelListener } from '../../../src/transport/signaling/signaling-channel.ts';
import type { ProcessClock } from '../../world/process-clock.ts';
import { pauseForPromises } from '../virtual/cryptography.ts';
import type { MemoryLink } from './memory-link.ts';

/** The network, as its endpoints see it. */
export interface Switchboard {
  readonly topics: Topics;
  readonly endpoints: Map<string, MemoryEndpoint>;
  /** Returns the endpoint `name`. If `from` cannot reach it, returns null, and both lose sight of each other. */
  reach(from: MemoryEndpoint, name: string): MemoryEndpoint | null;
  createLink(one: MemoryEndpoint, other: MemoryEndpoint): readonly [MemoryLink, MemoryLink];
}

interface Subscription {
  readonly listener: SignalingChannelListener;
  hasToken: boolean;
}

interface Offer {
  readonly to: string;
  readonly accept: (link: MemoryLink) => void;
  readonly fail: () => void;
}

export class MemoryEndpoint implements DirectLinks, Peer {
  /** Also the id of this instance of the host. */
  readonly name: string;
  readonly address: string;
  readonly host: HostId;
  /** The signaling URL of each public topic. Hosts with different URLs do not meet. */
  readonly urls: Map<string, string | null> = new Map();
  readonly #network: Switchboard;
  readonly #clock: ProcessClock;
  /** By `#scoped` topic. */
  readonly #subscriptions = new Map<string, Subscription>();
  /** Our unanswered offers, by channel. */
  readonly #offers = new Map<string, Offer>();
  /** The open links, with the name of the other end. */
  readonly #links = new Map<MemoryLink, string>();

  constructor(network: Switchboard, name: string, host: HostId, clock: ProcessClock) {
    this.#network = network;
    this.name = name;
    this.address = name;
    this.host = host;
    this.#clock = clock;
  }

  get hasLinks(): boolean {
    return this.#links.size > 0;
  }

  #scoped(topic: string): string {
    return `${this.urls.get(topic) ?? ''} ${topic}`;
  }

  /** Schedules an event of the mesh, whose signaling continues in promise callbacks. Signals take no virtual time. */
  #signalLater(event: () => void): void {
    this.#clock.later(() => {
      pauseForPromises();
      event();
    });
  }

  join(topic: string, listener: SignalingChannelListener): void {
    this.#subscriptions.set(this.#scoped(topic), { listener, hasToken: false });
    this.#network.topics.join(this, this.#scoped(topic), listener.founding?.(), Infinity);
  }

  leave(topic: string): void {
    if (this.#subscriptions.delete(this.#scoped(topic))) this.#network.topics.leave(this, this.#scoped(topic));
  }

  founded(topic: string): void {
    if (this.#subscriptions.has(this.#scoped(topic))) this.#network.topics.found(this.#scoped(topic));
  }

  relay(topic: string, to: string, data: string): void {
    this.#network.reach(this, to)?.deliver(this.#scoped(topic), { type: 'relay', topic, from: this.name, data });
  }

  deliver(topic: string, message: ServerMessage): void {
    this.#notify(topic, (subscription) => {
      const { listener } = subscription;
      if (message.type === 'joined') listener.joined(message.peers);
      else if (message.type === 'peer-left') listener.peerLeft(message.peer);
      else if (message.type === 'relay') listener.relayed(message.from, message.data);
      if (message.type === 'joined' || message.type === 'founding') this.#updateToken(subscription, message.founding);
    });
  }

  refuse(error: Error): never {
    throw error;
  }

  #notify(topic: string, event: (subscription: Subscription) => void): void {
    const subscription = this.#subscriptions.get(topic);
    if (subscription === undefined) return;
    this.#signalLater(() => {
      if (this.#subscriptions.get(topic) === subscription) event(subscription);
    });
  }

  #updateToken(subscription: Subscription, founding: Founding): void {
    const hasToken = founding.state === 'held' && founding.by === this.name;
    if (subscription.hasToken === hasToken) return;
    subscription.hasToken = hasToken;
    subscription.listener.tokenChanged?.(hasToken);
  }

  /** Makes the mesh greet `other` in all topics that they share. */
  find(other: MemoryEndpoint): void {
    for (const topic of other.#subscriptions.keys())
      this.#notify(topic, ({ listener }) => listener.found?.(other.name));
  }

  /** Makes the mesh stop dialing `other`. */
  lose({ name }: MemoryEndpoint): void {
    for (const topic of this.#subscriptions.keys()) this.#notify(topic, ({ listener }) => listener.peerLeft(name));
    for (const { to, fail } of this.#offers.values()) if (to === name) this.#clock.later(fail);
  }

  closeLinksTo({ name }: MemoryEndpoint): void {
    for (const [link, to] of this.#links) if (to === name) link.close();
  }

  attempt(init: AttemptInit, channel: string, run: string, listener: AttemptListener): LinkAttempt {
    const { number, initiator, timeouts } = init;
    let isOver = false;
    const end = (): void => {
      isOver = true;
      stopTimer();
      this.#offers.delete(channel);
    };
    const fail = (): void => {
      if (isOver) return;
      end();
      listener.failed({ reason: 'no-signaling', detail: 'the other host did not respond' });
    };
    const accept = (link: MemoryLink): void => {
      end();
      this.#open(link, run, listener);
    };
    const stopTimer = this.#clock.after(timeouts.signaling, fail);
    const own = { to: run, accept, fail };
    if (initiator) this.#offers.set(channel, own);
    this.#signalLater(() => {
      if (isOver) return;
      const other = this.#network.reach(this, run);
      if (other === null) fail();
      else if (initiator) listener.signal({ type: 'tab-offer', channel });
      else this.#answer(other, channel, own);
    });
    return { kind: 'direct', stage: 'signaling', number, initiator, signal: () => undefined, abandon: end };
  }

  #answer(offerer: MemoryEndpoint, channel: string, { accept, fail }: Offer): void {
    const offer = offerer.#offers.get(channel);
    if (offer === undefined) {
      fail();
      return;
    }
    const [near, far] = this.#network.createLink(this, offerer);
    accept(near);
    offer.accept(far);
  }

  /** Passes a link to the mesh. Its events wait while the process is frozen, and are dropped after a crash. */
  #open(link: MemoryLink, to: string, attempt: AttemptListener): void {
    const clock = this.#clock;
    const listener = attempt.opened(link);
    this.#links.set(link, to);
    link.listen({
      received: (frame, lane) => clock.run(() => listener.received(frame, lane)),
      progressed: () => clock.run(() => listener.progressed?.()),
      closed: (end) => {
        this.#links.delete(link);
        clock.run(() => listener.closed(end));
      },
    });
  }

  close(): void {
    this.#network.endpoints.delete(this.name);
  }
}
