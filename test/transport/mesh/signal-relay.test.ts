/** Limits on the work that a host can cause for its peers by announcing links and by sending signals to relay. */
import { beforeEach, describe, expect, test } from 'vitest';
import type { GroupId, HostId } from '../../../src/ids.ts';
import type { MeshPeer } from '../../../src/transport/mesh/mesh-peer.ts';
import type { SecureLink } from '../../../src/transport/mesh/secure-link.ts';
import { SignalRelay } from '../../../src/transport/mesh/signal-relay.ts';
import type { PeerDiscovery, SignalPath } from '../../../src/transport/signaling/peer-discovery.ts';
import type { SharedMessage } from '../../../src/transport/wire/link-messages.ts';

const group = 'GGGGGGGGGGGGGGGGGGGGGG' as GroupId;
const hostOf = (number: number): HostId => `${'A'.repeat(18)}${1000 + number}` as HostId;

const discovery = { group, state: 'connecting' } as unknown as PeerDiscovery;

class Scene {
  readonly told = new Map<HostId, SharedMessage[]>();
  readonly greeted: HostId[] = [];
  readonly peers = new Map<HostId, Pick<MeshPeer, 'link' | 'path'>>();
  /** The value of `bufferedBytes` on every link. */
  buffered = 0;
  readonly signalRelay = new SignalRelay({
    self: hostOf(0),
    peers: this.peers,
    discoveryOf: () => discovery,
    greet: (path: SignalPath) => {
      if (path.kind === 'mesh') this.greeted.push(path.host);
    },
    removePaths: () => undefined,
  });

  link(number: number): SecureLink {
    const peer = hostOf(number);
    const received: SharedMessage[] = [];
    this.told.set(peer, received);
    const link = {
      peer,
      shares: () => true,
      bufferedBytes: () => this.buffered,
      sendLinkMessage: (message: SharedMessage) => received.push(message),
    } as unknown as SecureLink;
    this.peers.set(peer, { link, path: undefined });
    return link;
  }

  heardBy(number: number): readonly SharedMessage[] {
    return this.told.get(hostOf(number)) ?? [];
  }
}

let scene: Scene;

beforeEach(() => {
  scene = new Scene();
});

describe('signals that a host relays for a peer', () => {
  const relay = (to: number) => ({ kind: 'Relay', group, to: hostOf(to), data: 'x' }) as const;

  test('are limited to 64 per tick', () => {
    const flooding = scene.link(1);
    scene.link(2);
    for (let i = 0; i < 1000; i++) scene.signalRelay.receive(flooding, relay(2));
    expect(scene.heardBy(2)).toHaveLength(64);
    scene.signalRelay.tick();
    scene.signalRelay.receive(flooding, relay(2));
    expect(scene.heardBy(2)).toHaveLength(65);
  });

  test('are dropped when the link to their receiver is congested, so that they do not delay group frames', () => {
    const flooding = scene.link(1);
    scene.link(2);
    scene.buffered = 16 * 1024;
    scene.signalRelay.receive(flooding, relay(2));
    expect(scene.heardBy(2)).toEqual([]);
  });
});

describe('hosts that a peer announces as its neighbours', () => {
  const hosts = Array.from({ length: 100 }, (_, i) => hostOf(100 + i));

  test('are all sent a hello through that peer, at most 16 per tick', () => {
    const via = scene.link(1);
    scene.signalRelay.receive(via, { kind: 'Peers', group, hosts });
    expect(scene.greeted).toEqual(hosts.slice(0, 16));
    for (let i = 0; i < 6; i++) scene.signalRelay.tick();
    expect(scene.greeted).toEqual(hosts);
    scene.signalRelay.tick();
    expect(scene.greeted).toHaveLength(hosts.length);
  });

  test('are sent another hello on the next tick after `greetLater`', () => {
    const via = scene.link(1);
    scene.signalRelay.receive(via, { kind: 'Peers', group, hosts: hosts.slice(0, 2) });
    for (const host of [hosts[0], hosts[0], hosts[5]]) {
      if (host !== undefined) scene.signalRelay.greetLater({ kind: 'mesh', discovery, via: via.peer, host });
    }
    scene.signalRelay.tick();
    expect(scene.greeted).toEqual([hosts[0], hosts[1], hosts[0]]);
  });

  test('are processed once per tick when the peer floods announcements, using the latest announcement', () => {
    const via = scene.link(1);
    for (let i = 0; i < 1000; i++) {
      scene.signalRelay.receive(via, { kind: 'Peers', group, hosts: [hosts[i % hosts.length] ?? hostOf(1)] });
    }
    expect(scene.greeted).toEqual([hosts[0]]);
    scene.signalRelay.tick();
    expect(scene.greeted).toEqual([hosts[0], hosts[999 % hosts.length]]);
  });
});

test('link changes are announced to peers immediately, then at most once per tick', () => {
  scene.link(1);
  scene.link(2);
  for (let i = 0; i < 1000; i++) scene.signalRelay.announceLinks(group);
  expect(scene.heardBy(1)).toEqual([{ kind: 'Peers', group, hosts: [hostOf(2)] }]);
  scene.link(3);
  scene.signalRelay.tick();
  expect(scene.heardBy(1)).toHaveLength(2);
  expect(scene.heardBy(1)[1]).toMatchObject({ hosts: [hostOf(2), hostOf(3)] });
  scene.signalRelay.tick();
  expect(scene.heardBy(1)).toHaveLength(2);
});

describe('N7 a host with many links', () => {
  const numbers = Array.from({ length: 20 }, (_, i) => i + 1);
  const announce = (): number[] => {
    for (const received of scene.told.values()) received.length = 0;
    scene.signalRelay.tick();
    scene.signalRelay.announceLinks(group);
    return numbers.filter((number) => scene.heardBy(number).length > 0);
  };

  test('announces them to its four successors, and once more to a former one', () => {
    for (const number of numbers.slice(1)) scene.link(number);
    expect(announce()).toEqual([2, 3, 4, 5]);
    scene.link(1);
    expect([announce(), announce()]).toEqual([numbers.slice(0, 5), numbers.slice(0, 4)]);
  });

  test('also announces them to a peer that has few links', () => {
    const lonely = numbers.map((number) => scene.link(number)).at(-1) ?? expect.fail();
    scene.signalRelay.receive(lonely, { kind: 'Peers', group, hosts: [] });
    expect(announce()).toEqual([1, 2, 3, 4, 20]);
  });

  test('tells a peer when a host has left whose signals it has relayed to that peer', () => {
    const leaving = numbers.map((number) => scene.link(number)).at(-1) ?? expect.fail();
    scene.signalRelay.receive(leaving, { kind: 'Relay', group, to: hostOf(10), data: 'x' });
    expect(announce()).toEqual([1, 2, 3, 4]);
    scene.peers.delete(leaving.peer);
    expect([announce(), announce()]).toEqual([[1, 2, 3, 4, 10], numbers.slice(0, 4)]);
  });
});
