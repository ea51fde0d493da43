/** A page's side of the presence relay: subscribes at the server to the tabs to which it has no direct link (U1). */
import type { NodeId } from '../../core/types.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import type { AdmittedLink } from '../../host/group-links.ts';
import { serverKeyOf } from '../../identity/invite.ts';
import { isLogOnly } from '../../machine/log/log-command.ts';
import type { PresenceRoute, RelayedPresence } from '../../transport/messages.ts';
import type { PeerLink } from '../../transport/transport.ts';
import type { PresenceExchange } from './presence-exchange.ts';
import { PresenceSender, sendIfIdle } from './presence-sender.ts';

/** `cleared` is a subscription to a tab that has no value at the moment. */
type Subscription = 'none' | 'active' | 'cleared';

/** How long the other pages get to reconnect to a server that has woken up, before their held values expire. */
const renewalMs = 5000;

export class RelayClient {
  readonly #context: FeatureContext;
  readonly #exchange: PresenceExchange;
  readonly #directLinks: ReadonlyMap<NodeId, PeerLink>;
  readonly #sender: PresenceSender;
  readonly #offers = new Map<NodeId, Subscription>();
  /** The tabs whose relayed values neither expire nor end with the server's link, because the server hibernates. */
  readonly #held = new Set<NodeId>();
  #server: PeerLink | null = null;

  constructor(context: FeatureContext, exchange: PresenceExchange, directLinks: ReadonlyMap<NodeId, PeerLink>) {
    this.#context = context;
    this.#exchange = exchange;
    this.#directLinks = directLinks;
    this.#sender = new PresenceSender(context.platform.clock, (tab) => this.#updateSubscription(tab));
  }

  /** Whether this tab receives or awaits a value from the server. */
  get isInUse(): boolean {
    return [...this.#offers.values()].includes('active');
  }

  get isHolding(): boolean {
    return this.#held.size > 0;
  }

  /** Returns whether the server can relay the presence of `tab`. */
  offers(tab: NodeId): boolean {
    return this.#offers.has(tab);
  }

  hold(): void {
    for (const [tab, subscription] of this.#offers) {
      if (subscription !== 'active') continue;
      this.#held.add(tab);
      this.#exchange.expireIn(tab, Infinity);
    }
  }

  release(): void {
    for (const tab of this.#held) {
      if (this.#directLinks.has(tab)) continue;
      if (!this.#offers.has(tab)) this.#exchange.disconnected(tab);
      this.#exchange.expireIn(tab, renewalMs);
    }
    this.#held.clear();
  }

  connected({ link, admission }: AdmittedLink): void {
    const { record, machine } = this.#context;
    // Both ends of a link report `isServerLink`, and the server's end is log-only.
    const isToServer = link.isServerLink === true && !isLogOnly(machine.version);
    if (isToServer && serverKeyOf(record.signaling) !== null) this.#setServer(link);
    else this.#sender.schedule(admission.tab);
  }

  disconnected({ link, admission }: AdmittedLink): void {
    if (link === this.#server) this.#setServer(null);
    else this.#sender.schedule(admission.tab);
  }

  receive(message: PresenceRoute | RelayedPresence, { link, admission }: AdmittedLink): void {
    // U2: any other peer could publish in another user's name.
    if (link !== this.#server) return;
    if (message.kind === 'RelayedPresence') this.#receiveValue(message);
    else if (message.step === 'offer') this.#addOffer(message.tab);
    else if (message.step === 'withdraw') this.#removeOffer(message.tab);
    // U3: the other steps concern this tab's own values.
    else if (message.step === 'subscribe') this.#exchange.connected(admission.tab);
    else this.#exchange.disconnected(admission.tab);
  }

  #receiveValue({ tab, run, version, ttlMs, value }: RelayedPresence): void {
    if ((this.#offers.get(tab) ?? 'none') === 'none') return;
    this.#offers.set(tab, value === null ? 'cleared' : 'active');
    this.#held.delete(tab);
    // An invalid value is the fault of its publisher, so it must not count against the server's link.
    this.#exchange.receive({ kind: 'Presence', from: tab, to: this.#context.tab, run, version, ttlMs, value });
  }

  #addOffer(tab: NodeId): void {
    this.#offers.set(tab, 'none');
    if (!this.#directLinks.has(tab)) this.#exchange.relayed(tab);
    this.#sender.schedule(tab);
  }

  #removeOffer(tab: NodeId): void {
    this.#offers.delete(tab);
    if (!this.#directLinks.has(tab) && !this.#held.has(tab)) this.#exchange.disconnected(tab);
  }

  #setServer(link: PeerLink | null): void {
    this.#server = link;
    for (const tab of this.#offers.keys()) this.#removeOffer(tab);
  }

  #updateSubscription(tab: NodeId): boolean {
    const subscription = this.#offers.get(tab);
    if (this.#server === null || subscription === undefined) return true;
    const isNeeded = !this.#directLinks.has(tab);
    if (isNeeded === (subscription !== 'none')) return true;
    const step = isNeeded ? 'subscribe' : 'unsubscribe';
    const isSent = sendIfIdle(this.#context, this.#server, { kind: 'PresenceRoute', tab, step });
    if (isSent) this.#offers.set(tab, isNeeded ? 'active' : 'none');
    return isSent;
  }

  close(): void {
    this.#setServer(null);
    this.#sender.close();
  }
}
