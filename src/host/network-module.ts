/**
 * The exports of the network chunk, which a page loads lazily when it needs to connect to peers. It contains peer
 * services, presence, in-memory replicas and databases, rooms, and forced recovery. Node imports it statically.
 */
import { GroupGenerations } from '../features/recovery/group-generations.ts';
import { GroupRooms } from '../features/rooms/group-rooms.ts';
import { PeerServices } from '../member/peer-services.ts';
import { Rejoining } from './rejoining.ts';
import { ReplicaNetworking } from './replica-networking.ts';
import { PresenceExchange } from '../features/presence/presence-exchange.ts';
import { secondaryTabStorage, MemoryDatabase } from '../storage/memory.ts';
import { replaceClonedMember } from '../features/recovery/new-generation.ts';

export interface NetworkModule {
  readonly GroupGenerations: typeof GroupGenerations;
  readonly GroupRooms: typeof GroupRooms;
  readonly PeerServices: typeof PeerServices;
  readonly ReplicaNetworking: typeof ReplicaNetworking;
  readonly PresenceExchange: typeof PresenceExchange;
  readonly Rejoining: typeof Rejoining;
  readonly secondaryTabStorage: typeof secondaryTabStorage;
  readonly MemoryDatabase: typeof MemoryDatabase;
  readonly replaceClonedMember: typeof replaceClonedMember;
}

export const networkModule: NetworkModule = {
  GroupGenerations,
  GroupRooms,
  PeerServices,
  ReplicaNetworking,
  PresenceExchange,
  Rejoining,
  secondaryTabStorage,
  MemoryDatabase,
  replaceClonedMember,
};

/** Gives a host access to the lazily loaded network chunk. */
export interface NetworkModuleSource {
  /** The chunk, or null if it has not been loaded yet. */
  readonly current: NetworkModule | null;
  /** Resolves when the chunk has been loaded. Awaiting this promise does not start the download. */
  readonly whenLoaded: Promise<NetworkModule>;
  /**
   * Loads the chunk now, for a call that requires it.
   * @throws RaftError NOT_SUPPORTED if the chunk cannot be loaded
   */
  load(): Promise<NetworkModule>;
}

const whenLoaded = Promise.resolve(networkModule);

export const preloadedNetworkModule: NetworkModuleSource = {
  current: networkModule,
  whenLoaded,
  load: () => whenLoaded,
};
