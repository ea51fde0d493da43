/**
 * Connects the hosts that know a room's name, in the same way as the hosts of a group. Each host offers the group that
 * it knows for the room. A host is in a room once, for all its visitors: `Room` looks for the group here and reads
 * whether this host may begin one, and `GroupRooms` offers a group that is open.
 *
 * Whoever knows the name is let in, and says what he likes. So a room excludes nobody, and no refusal in it is
 * believed: a banned host is offered the group as well, and hears of its ban there, from hosts that prove the secret.
 */
import type { Clock } from '../../clock.ts';
import { type Credentials, deriveCredentials } from '../../identity/derived-keys.ts';
import type { RoomKey } from '../../identity/room-name.ts';
import type { GroupId, NodeId } from '../../ids.ts';
import type { Connector, PeerLink, RoomOffer, SignalingState } from '../../transport/transport.ts';

export interface RoomDiscoveryInit {
  readonly key: RoomKey;
  readonly connector: Connector;
  readonly clock: Clock;
  /** The member id that this host uses in the room. */
  readonly member: NodeId;
}

export interface RoomVisitor {
  /** The address of the signaling server; null for a room of tabs of this browser. */
  readonly signaling: string | null;
  /** The group that it is in, or has asked to join, as it is now; null while it looks for one. */
  readonly offer: (() => RoomOffer) | null;
  readonly changed: () => void;
}

/** The rooms that a host is in, by its connector, which can be in each topic once. */
const rooms = new WeakMap<Connector, Map<GroupId, RoomDiscovery>>();

/** The room as this host is in it, or is about to be. */
export function roomOf(init: RoomDiscoveryInit): RoomDiscovery {
  const { connector, key } = init;
  const entered = rooms.get(connector) ?? new Map<GroupId, RoomDiscovery>();
  rooms.set(connector, entered);
  const discovery = entered.get(key.id) ?? new RoomDiscovery(init, () => entered.delete(key.id));
  entered.set(key.id, discovery);
  return discovery;
}

/**
 * After a restart, a signaling server knows of no group until its clients return, which takes moments. So the holder of
 * the founder's token waits this long for news of a group before it begins one.
 */
const holdTokenMs = 1000;

/**
 * A host without the token waits this long in the room for an offer, and once more for each linked host with a smaller
 * id: so one host begins a group before the others. The holder of the token may be frozen, unreachable, or dishonest.
 * Much longer than two hosts need to connect and to begin a group, because beginning too early makes two groups.
 */
const patienceMs = 10_000;

/** In these states there is no signaling server that could have forgotten a group. */
const forTabs: ReadonlySet<SignalingState> = new Set(['none', 'no-webrtc'] as const);

export class RoomDiscovery {
  readonly #init: RoomDiscoveryInit;
  readonly #unused: () => void;
  readonly #visitors = new Set<RoomVisitor>();
  #credentials: Credentials | null = null;
  #server: string | null = null;
  /** The offers of the hosts that we are linked to. */
  readonly #offers = new Map<PeerLink, RoomOffer | null>();
  /** Null while this host is not in the room. */
  #leave: (() => void) | null = null;
  signaling: SignalingState = 'connecting';
  /** See `SignalingStatus`. */
  signalingProblem: string | undefined;
  #hasToken = false;
  /** The server stores this room's group. Its offer may be late, but a second group must not be created. */
  #isHosted = false;
  /** How often `patienceMs` has passed since we came into the room. */
  #waits = 0;
  #stopHolding: () => void = () => undefined;
  #stopWaiting: () => void = () => undefined;

  /** @param unused called when the last visitor has left */
  constructor(init: RoomDiscoveryInit, unused: () => void) {
    this.#init = init;
    this.#unused = unused;
    void deriveCredentials(init.key.id, init.key.access).then((credentials) => {
      this.#credentials = credentials;
      this.#enter();
    });
  }

  /** Returns the function with which the visitor leaves. */
  visit(visitor: RoomVisitor): () => void {
    this.#visitors.add(visitor);
    if (this.#server === null && visitor.signaling !== null) {
      // The others there are beyond this browser.
      this.#exit();
      this.#server = visitor.signaling;
    }
    this.#enter();
    if (visitor.offer !== null) this.#announceOffer();
    return () => {
      if (!this.#visitors.delete(visitor)) return;
      if (this.#visitors.size > 0) {
        if (visitor.offer !== null) this.#announceOffer();
      } else {
        this.#exit();
        this.#unused();
      }
    };
  }

  /** Our own offer. Two groups of one room that are both open here are a conflict, and the first is offered. */
  get #offer(): RoomOffer | null {
    for (const { offer } of this.#visitors) if (offer !== null) return offer();
    return null;
  }

  readonly #changed = (): void => {
    for (const { changed } of [...this.#visitors]) changed();
  };

  #enter(): void {
    const credentials = this.#credentials;
    if (this.#leave !== null || credentials === null || this.#visitors.size === 0) return;
    const { connector, member } = this.#init;
    const changed = this.#changed;
    this.#leave = connector.join(
      {
        credentials,
        signalingUrl: this.#server,
        member,
        findExclusion: () => null,
        founding: () => ([...this.#visitors].some(({ offer }) => offer !== null) ? 'done' : 'ask'),
      },
      {
        peerConnected: (link) => {
          this.#offers.set(link, null);
          link.offer(credentials.group, this.#offer);
          changed();
        },
        peerDisconnected: (link) => {
          this.#offers.delete(link);
          changed();
        },
        offered: (link, theirs) => {
          this.#offers.set(link, theirs);
          changed();
        },
        signalingChanged: (state, problem) => {
          this.signalingProblem = problem;
          this.#signalingChanged(state);
        },
        tokenChanged: (isOurs, isHosted = false) => {
          // The wait starts over when the server releases the name.
          if (this.#isHosted) this.#waits = 0;
          this.#isHosted = isHosted;
          this.#tokenChanged(isOurs);
        },
        refused: () => undefined,
      },
    );
  }

  get offers(): readonly RoomOffer[] {
    return [...this.#offers.values()].filter((offer) => offer !== null);
  }

  /** Number of linked hosts in the room. */
  get others(): number {
    return this.#offers.size;
  }

  /** Whether this host may begin a group, if there is no offer: it holds the founder's token, or has waited enough. */
  get mayBegin(): boolean {
    const { host } = this.#init.connector;
    if (this.#isHosted) return false;
    return this.#hasToken || this.#waits > [...this.#offers.keys()].filter(({ peer }) => peer < host).length;
  }

  #signalingChanged(state: SignalingState): void {
    const { clock } = this.#init;
    const changed = this.#changed;
    const isInRoom = state === 'connected' || forTabs.has(state);
    if (state !== this.signaling) {
      this.#stopWaiting();
      this.#waits = 0;
      this.signaling = state;
      if (isInRoom) {
        this.#stopWaiting = clock.every(patienceMs, () => {
          this.#waits++;
          changed();
        });
      }
    }
    changed();
  }

  #tokenChanged(isOurs: boolean): void {
    const { clock } = this.#init;
    const count = (): void => {
      this.#stopHolding();
      this.#hasToken = isOurs;
      this.#changed();
    };
    this.#stopHolding();
    if (isOurs && !forTabs.has(this.signaling)) this.#stopHolding = clock.every(holdTokenMs, count);
    else count();
  }

  #announceOffer(): void {
    const { connector, key } = this.#init;
    const offer = this.#offer;
    for (const link of this.#offers.keys()) link.offer(key.id, offer);
    if (offer !== null) connector.founded(key.id);
  }

  #exit(): void {
    this.#stopHolding();
    this.#stopWaiting();
    this.#leave?.();
    this.#leave = null;
    this.#offers.clear();
    this.signaling = 'connecting';
    this.#hasToken = this.#isHosted = false;
  }
}
