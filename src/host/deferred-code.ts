/**
 * The code that a page does without while it is alone, and loads with its links: what members do together, presence,
 * replicas and groups in memory, rooms, and new generations of a group. A process has it from the beginning.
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

/** Where a host has this code from. */
export interface LinkedCodeSource {
  /** Null until it is there. */
  readonly now: LinkedCode | null;
  /** Resolves when it is there. */
  readonly there: Promise<LinkedCode>;
  /**
   * Loads it for a call that cannot go on without it.
   * @throws RaftError NOT_SUPPORTED when it cannot be loaded now
   */
  load(): Promise<LinkedCode>;
}

const there = Promise.resolve(linkedCode);

export const loadedCode: LinkedCodeSource = { now: linkedCode, there, load: () => there };
