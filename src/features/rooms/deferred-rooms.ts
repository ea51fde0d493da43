/** Stands in for `GroupRooms` until a group has a room, so that other pages do not download that code. */
import type { FeatureContext } from '../../host/feature-context.ts';
import type { FeatureMessage, GroupFeature } from '../../host/feature.ts';
import type { AdmittedLink } from '../../host/group-links.ts';
import type { GroupRoom } from '../../identity/group-room.ts';
import type { GroupRooms, RoomInvites } from './group-rooms.ts';

/** Loads the code that advertises a group in its rooms. */
export type LoadRooms = () => Promise<{ readonly GroupRooms: typeof GroupRooms }>;

export class DeferredRooms implements GroupFeature {
  readonly #context: FeatureContext;
  readonly #invites: RoomInvites | null;
  readonly #load: LoadRooms;
  #rooms: GroupRooms | null = null;
  #hasRooms = false;

  constructor(context: FeatureContext, invites: RoomInvites | null, load: LoadRooms) {
    this.#context = context;
    this.#invites = invites;
    this.#load = load;
  }

  /** Returns the group's `GroupRooms`, and creates it from `Rooms` if necessary. */
  use(Rooms: typeof GroupRooms): GroupRooms {
    if (this.#rooms !== null) return this.#rooms;
    const rooms = (this.#rooms = new Rooms(this.#context, this.#invites));
    rooms.start();
    rooms.onAttached();
    for (const peer of this.#context.attachment.connections.links) rooms.onPeerConnected(peer);
    return rooms;
  }

  #loaded(): Promise<GroupRooms> {
    this.#hasRooms = true;
    return this.#load().then((code) => this.use(code.GroupRooms));
  }

  /** Merges rooms once the code has loaded. If it fails to load, the next peer that sends its rooms causes a retry. */
  #mergeLater(rooms: readonly GroupRoom[]): void {
    this.#loaded().then(
      (loaded) => rooms.length > 0 && !this.#context.replicas.isStopped() && loaded.merge(rooms),
      () => undefined,
    );
  }

  start(): void {
    if ((this.#context.record.rooms?.length ?? 0) > 0) this.#mergeLater([]);
  }

  onAttached(): void {
    this.#rooms?.onAttached();
  }

  onDetached(): void {
    this.#rooms?.onDetached();
  }

  onPeerConnected(peer: AdmittedLink): void {
    this.#rooms?.onPeerConnected(peer);
  }

  onMessage(message: FeatureMessage): boolean {
    if (this.#rooms !== null) return this.#rooms.onMessage(message);
    if (message.kind === 'Rooms' && message.rooms.length > 0) this.#mergeLater(message.rooms);
    return true;
  }

  /** See `GroupRooms.setOpen`. Does nothing in a group without rooms. */
  async setOpen(isOpen: boolean): Promise<void> {
    await (this.#rooms ?? (this.#hasRooms ? await this.#loaded() : null))?.setOpen(isOpen);
  }
}
