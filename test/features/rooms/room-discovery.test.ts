/** Discovery in a room: offers, and which host may create a group. */
import { expect, test, vi } from 'vitest';
import { type RoomDiscovery, type RoomVisitor, roomOf } from '../../../src/features/rooms/room-discovery.ts';
import { fullAccess } from '../../../src/identity/derived-keys.ts';
import type { GroupId, HostId, NodeId } from '../../../src/ids.ts';
import type { Connector, GroupEntry, GroupListener, PeerLink, RoomOffer } from '../../../src/transport/transport.ts';
import { VirtualClock } from '../../../toolkit/world/virtual-clock.ts';

const room = 'RRRRRRRRRRRRRRRRRRRRRQ' as GroupId;
const group = 'GGGGGGGGGGGGGGGGGGGGGG' as GroupId;
const access = fullAccess(new Uint8Array(32).fill(5));

interface Stage {
  readonly clock: VirtualClock;
  readonly discovery: RoomDiscovery;
  readonly entry: GroupEntry;
  readonly listener: GroupListener;
  /** The ids passed to `Connector.founded`. */
  readonly founded: GroupId[];
  /** How often the host has left the room. */
  exits: number;
  changes: number;
  /** Adds another visitor of this host to the room. Returns the function that removes it. */
  readonly visit: (more: Partial<RoomVisitor>) => () => void;
}

/** Starts room discovery with a connector that the test controls. */
async function enter(signaling: string | null = null): Promise<Stage> {
  const clock = new VirtualClock();
  const joined: { entry: GroupEntry; listener: GroupListener }[] = [];
  const founded: GroupId[] = [];
  const connector: Connector = {
    join: (entry, listener) => {
      joined.push({ entry, listener });
      return () => stage.exits++;
    },
    founded: (what) => founded.push(what),
    changeMember: () => undefined,
    rendezvousChanged: () => undefined,
    host: 'H'.repeat(22) as HostId,
    reach: { tabs: true, others: true },
    diagnose: () => Promise.reject(new Error('nobody asks')),
    close: () => undefined,
  };
  const member = `${'H'.repeat(22)}.IIIIIIIIIII` as NodeId;
  const discovery = roomOf({ connector, clock, key: { id: room, access }, member });
  const visit = (more: Partial<RoomVisitor>) =>
    discovery.visit({ signaling, offer: null, changed: () => stage.changes++, ...more });
  const stage = { clock, founded, exits: 0, changes: 0, visit };
  visit({});
  await vi.waitUntil(() => joined.length > 0, { timeout: 30_000 });
  const [first] = joined;
  if (first === undefined) throw new Error('nobody joined');
  return Object.assign(stage, { discovery, ...first });
}

class Link implements PeerLink {
  readonly hasLeft = false;
  readonly isSameBrowser = false;
  readonly peer: HostId;
  readonly told: (RoomOffer | null)[] = [];
  encode = () => new Uint8Array(0);
  decode = () => null;
  bufferedBytes = () => 0;
  admissionTo = () => null;
  send = () => true;
  refuse = () => undefined;
  close = () => undefined;
  constructor(letter = 'P') {
    this.peer = letter.repeat(22) as HostId;
  }
  offer(_room: GroupId, offer: RoomOffer | null): void {
    this.told.push(offer);
  }
}

test('a host may create a group after holding the bootstrap token for one second, and not after losing it', async () => {
  const { discovery, listener, clock } = await enter('ws://h');
  listener.signalingChanged('connected');
  listener.tokenChanged?.(true);
  clock.pass(999);
  expect(discovery.mayBootstrap).toBe(false);
  clock.pass(1);
  expect(discovery.mayBootstrap).toBe(true);
  listener.tokenChanged?.(false);
  expect(discovery.mayBootstrap).toBe(false);
  listener.tokenChanged?.(true);
  clock.pass(500);
  listener.tokenChanged?.(false);
  clock.pass(5000);
  expect(discovery.mayBootstrap).toBe(false);
});

test('without a signaling server, the holder of the bootstrap token may create a group immediately', async () => {
  const { discovery, listener } = await enter();
  listener.signalingChanged('none');
  listener.tokenChanged?.(true);
  expect(discovery.mayBootstrap).toBe(true);
});

test('a host without the bootstrap token may create a group after a delay that depends on the rank of its id', async () => {
  const { discovery, listener, clock } = await enter('ws://h');
  clock.pass(100_000);
  expect(discovery.mayBootstrap).toBe(false);
  listener.signalingChanged('connected');
  for (const letter of ['A', 'P']) listener.peerConnected(new Link(letter));
  clock.pass(10_000);
  expect(discovery.mayBootstrap).toBe(false);
  clock.pass(10_000);
  expect(discovery.mayBootstrap).toBe(true);
  // Another host may hold the token by now.
  listener.signalingChanged('connecting');
  expect(discovery.mayBootstrap).toBe(false);
});

test('a host does not create a group while a peer that responds to signals is unreachable', async () => {
  const { discovery, listener, clock } = await enter('ws://h');
  listener.signalingChanged('connected', 'peers-unreachable');
  clock.pass(600_000);
  expect(discovery.mayBootstrap).toBe(false);
  listener.signalingChanged('connected');
  clock.pass(10_000);
  expect(discovery.mayBootstrap).toBe(true);
});

test.each(['peers-connecting', 'permission-prompt'] as const)(
  'a host waits a minute before it creates a group in the state %s',
  async (problem) => {
    const { discovery, listener, clock } = await enter('ws://h');
    listener.signalingChanged('connected', problem);
    clock.pass(59_999);
    expect(discovery.mayBootstrap).toBe(false);
    clock.pass(1);
    expect(discovery.mayBootstrap).toBe(true);
  },
);

test.each([
  ['no-webrtc', undefined],
  ['not-loaded', undefined],
  ['connecting', 'server-unreachable'],
  ['connecting', 'transport-unavailable'],
  ['connected', 'transport-unavailable'],
] as const)(
  'a host that cannot reach the room creates no group, even with the token: %s, %s',
  async (state, problem) => {
    const { discovery, listener, clock } = await enter('ws://h');
    listener.signalingChanged(state, problem);
    listener.tokenChanged?.(true);
    clock.pass(600_000);
    expect(discovery.mayBootstrap).toBe(false);
    listener.signalingChanged('connected');
    expect(discovery.mayBootstrap).toBe(false);
    clock.pass(1000);
    expect(discovery.mayBootstrap).toBe(true);
    listener.signalingChanged(state, problem);
    expect(discovery.mayBootstrap).toBe(false);
  },
);

test('an offer is sent to connected and later peers, and releases the bootstrap token', async () => {
  const { listener, entry, founded, visit } = await enter();
  const early = new Link();
  const late = new Link();
  listener.peerConnected(early);
  expect(entry.founding?.()).toBe('ask');
  expect(founded).toEqual([]);
  const offer: RoomOffer = { group, access, signaling: null };
  visit({ offer: () => offer });
  listener.peerConnected(late);
  expect(founded).toEqual([room]);
  expect(entry.founding?.()).toBe('done');
  expect(early.told).toEqual([null, offer]);
  expect(late.told).toEqual([offer]);
});

test('a host stays in the room until the last of its visitors has left', async () => {
  const stage = await enter();
  const link = new Link();
  stage.listener.peerConnected(link);
  const offer: RoomOffer = { group, access, signaling: null };
  const leave = stage.visit({ offer: () => offer });
  leave();
  leave();
  expect(link.told).toEqual([null, offer, null]);
  expect(stage.exits).toBe(0);
});

test('an offer is listed until its host withdraws it or disconnects', async () => {
  const { discovery, listener } = await enter();
  const link = new Link();
  listener.peerConnected(link);
  expect([discovery.others, discovery.offers]).toEqual([1, []]);
  const offer: RoomOffer = { group, access, signaling: 'ws://h' };
  listener.offered?.(link, offer);
  expect(discovery.offers).toEqual([offer]);
  listener.offered?.(link, null);
  expect(discovery.offers).toEqual([]);
  listener.offered?.(link, offer);
  listener.peerDisconnected(link);
  expect([discovery.others, discovery.offers]).toEqual([0, []]);
});
