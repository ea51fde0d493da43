/**
 * The exports of the network chunk, which a page loads lazily when it needs to connect to peers. It contains peer
 * services, presence, in-memory replicas and databases, rooms, and forced recovery. Node imports it statically.
 */
import { GroupGenerations } from './group-generations.ts';
import { GroupRooms } from './rooms/group-rooms.ts';
import { PeerServices } from '../member/peer-services.ts';
import { Rejoining } from './rejoining.ts';
import { ReplicaNetworking } from './replica-networking.ts';
import { PresenceExchange } from '../presence/presence-exchange.ts';
import { copiedStorage, MemoryDatabase } from '../storage/memory.ts';
import { leaveCopy } from '../storage/new-generation.ts';

export interface LinkedCode {
  readonly GroupGenerations: typeof GroupGenerations;
  readonly GroupRooms: typeof GroupRooms;
  readonly PeerServices: typeof PeerServices;
  readonly ReplicaNetworking: typeof ReplicaNetworking;
  readonly PresenceExchange: typeof PresenceExchange;
  readonly Rejoining: typeof Rejoining;
  readonly copiedStorage: typeof copiedStorage;
  readonly MemoryDatabase: typeof MemoryDatabase;
  readonly leaveCopy: typeof leaveCopy;
}

export const linkedCode: LinkedCode = {
  GroupGenerations,
  GroupRooms,
  PeerServices,
  ReplicaNetworking,
  PresenceExchange,
  Rejoining,
  copiedStorage,
  MemoryDatabase,
  leaveCopy,
};

/** Gives a host access to the lazily loaded network chunk. */
export interface LinkedCodeSource {
  /** The chunk, or null if it has not been loaded yet. */
  readonly now: LinkedCode | null;
  /** Resolves when the chunk has been loaded. Awaiting this promise does not start the download. */
  readonly there: Promise<LinkedCode>;
  /**
   * Loads the chunk now, for a call that requires it.
   * @throws RaftError NOT_SUPPORTED if the chunk cannot be loaded
   */
  load(): Promise<LinkedCode>;
}

const there = Promise.resolve(linkedCode);

export const loadedCode: LinkedCodeSource = { now: linkedCode, there, load: () => there };
