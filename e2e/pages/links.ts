/** Links in a bare page with both ends in it, for the acceptance suite. */
import { systemClock } from '../../src/system-clock.ts';
import type { ChannelBinding, LinkEnd } from '../../src/transport/link.ts';
import { linkAcceptance } from '../../toolkit/testing/link-acceptance.ts';
import { broadcastPair, linkHarness, type OpenLinkPair, networkPair } from '../../test/transport/link-pairs.ts';
import { BroadcastLink } from '../../src/transport/tabs/broadcast-link.ts';
import { nativeConnection } from '../../src/transport/webrtc/native-connection.ts';
import { simplePeer } from '../../src/transport/webrtc/simple-peer-connection.ts';
import type { Connect } from '../../src/transport/network/connection.ts';
import { attempt, type Outcome, type Tampering } from '../../test/transport/network/tampered-attempts.ts';
import { runCases } from './cases.ts';

const openers: Readonly<Record<'simple-peer' | 'bare' | 'broadcast', OpenLinkPair>> = {
  'simple-peer': networkPair(simplePeer),
  bare: networkPair(nativeConnection),
  broadcast: broadcastPair(navigator.locks),
};

export type LinkKind = keyof typeof openers;

const accept = (kind: LinkKind): Promise<string[]> =>
  runCases(linkAcceptance(() => Promise.resolve(linkHarness(openers[kind]))));

const tabEnds: string[] = [];
let tabFrames = 0;

const { promise: granted, resolve: grantLocks } = Promise.withResolvers<void>();

/** Delays this tab's requests for Web Locks until `grantLocks` is called. */
function delayLocks(): void {
  const { locks } = navigator;
  const request = locks.request.bind(locks);
  const delayed = (...call: Parameters<typeof request>) => granted.then(() => request(...call));
  Object.assign(locks, { request: delayed });
}

/** Opens one end of a link to another tab, and sends a frame every 50 ms until the link closes. */
function watchTab(here: string, there: string): void {
  const link = new BroadcastLink(
    { name: 'between two tabs', localEnd: here, remoteEnd: there, locks: navigator.locks, clock: systemClock },
    { received: () => tabFrames++, closed: ({ reason }) => tabEnds.push(reason) },
  );
  const timer = setInterval(() => {
    link.send(new Uint8Array(8), 'control');
    if (link.state === 'closed') clearInterval(timer);
  }, 50);
}

const silent = { received: () => undefined, closed: () => undefined };

/** Wraps `connect` so that `change` can modify or replace each RTCPeerConnection that it creates. */
const changed =
  (connect: Connect, change: (connection: RTCPeerConnection) => RTCPeerConnection): Connect =>
  (...call) => {
    const usual = globalThis.RTCPeerConnection;
    globalThis.RTCPeerConnection = new Proxy(usual, {
      construct: (constructor, [configuration]: [RTCConfiguration]) => change(new constructor(configuration)),
    });
    try {
      return connect(...call);
    } finally {
      globalThis.RTCPeerConnection = usual;
    }
  };

/** Resolves once `channel` is open. If it is still connecting, its earlier `open` handlers have run by then. */
async function untilOpen(channel: RTCDataChannel): Promise<void> {
  if (channel.readyState === 'open') return;
  await new Promise((resolve) => channel.addEventListener('open', resolve, { once: true }));
}

/** Sends a message on simple-peer's default data channel, which links do not use. Returns why the link closed. */
async function useUnusedChannel(): Promise<LinkEnd> {
  const own: RTCDataChannel[] = [];
  const chatty = changed(nativeConnection, (connection) => {
    own.push(connection.createDataChannel('own', { negotiated: true, id: 102 }));
    return connection;
  });
  const { promise: end, resolve: ended } = Promise.withResolvers<LinkEnd>();
  await networkPair([chatty, simplePeer])(silent, { ...silent, closed: ended });
  await Promise.all(own.map(untilOpen));
  for (const channel of own) channel.send('nothing goes here');
  return end;
}

const descriptions = ['localDescription', 'remoteDescription', 'currentLocalDescription', 'currentRemoteDescription'];

interface LateOpening {
  /** Whether the link opened before its session descriptions were visible. */
  readonly isEarly: boolean;
  readonly bindings: readonly [ChannelBinding, ChannelBinding];
}

/** Opens a link at one end of which the session descriptions become visible only after the channels have opened. */
async function openWithLateDescriptions(): Promise<LateOpening> {
  const connections: RTCPeerConnection[] = [];
  const channels: RTCDataChannel[] = [];
  const shown = { are: false };
  const late = changed(nativeConnection, (connection) => {
    connections.push(connection);
    return new Proxy(connection, {
      get(target, key) {
        if (!shown.are && descriptions.includes(String(key))) return null;
        if (key === 'createDataChannel') {
          return (...made: Parameters<RTCPeerConnection['createDataChannel']>) => {
            const channel = target.createDataChannel(...made);
            channels.push(channel);
            return channel;
          };
        }
        const value: unknown = Reflect.get(target, key, target);
        return value instanceof Function ? (value.bind(target) as unknown) : value;
      },
      set: (target, key, value) => Reflect.set(target, key, value, target),
    });
  });
  const opened = { isOpen: false };
  const observed: Connect = (initiator, configuration, listener) =>
    late(initiator, configuration, {
      ...listener,
      opened: (lanes) => {
        opened.isOpen = true;
        return listener.opened(lanes);
      },
    });
  const opening = networkPair([observed, nativeConnection])(silent, silent);
  if (channels.length !== 2) throw new Error(`expected two data channels, but found ${channels.length}`);
  // A connection that ignored the descriptions would report `opened` from the `open` handler of its last channel.
  await Promise.all(channels.map(untilOpen));
  const isEarly = opened.isOpen;
  shown.are = true;
  for (const connection of connections) connection.dispatchEvent(new Event('signalingstatechange'));
  const [one, other] = await opening;
  one.close();
  return { isEarly, bindings: [one.binding, other.binding] };
}

export interface LinksPage {
  accept(kind: LinkKind): Promise<string[]>;
  attempt(kind: 'simple-peer' | 'bare', tampering: Tampering): Promise<Outcome[]>;
  useUnusedChannel(): Promise<LinkEnd>;
  openWithLateDescriptions(): Promise<LateOpening>;
  watchTab(here: string, there: string): void;
  delayLocks(): void;
  grantLocks(): void;
  /** Why the link to the other tab ended. */
  readonly tabEnds: readonly string[];
  /** The number of frames from the other tab. */
  readonly tabFrames: number;
}

const linksPage: LinksPage = {
  watchTab,
  delayLocks,
  grantLocks,
  tabEnds,
  get tabFrames() {
    return tabFrames;
  },
  accept,
  attempt: (kind, tampering) => attempt(kind === 'bare' ? nativeConnection : simplePeer, tampering),
  useUnusedChannel,
  openWithLateDescriptions,
};

Object.assign(globalThis, { linksPage });
