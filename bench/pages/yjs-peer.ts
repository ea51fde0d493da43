/** The baseline of pages without a server: a Yjs document with y-webrtc and y-indexeddb. */
import { IndexeddbPersistence } from 'y-indexeddb';
import { WebrtcProvider } from 'y-webrtc';
import { Doc } from 'yjs';

export interface YjsPeer {
  readonly doc: Doc;
  readonly room: string;
  readonly persistence: IndexeddbPersistence;
  /** Returns the number of connected pages, including this one. */
  readonly pages: () => number;
}

/** Joins the room of `invite`, or a new one if that is null. */
export async function openYjsPeer(signaling: string, invite: string | null): Promise<YjsPeer> {
  const room = invite ?? crypto.randomUUID();
  const doc = new Doc();
  const persistence = new IndexeddbPersistence(room, doc);
  await persistence.whenSynced;
  const provider = new WebrtcProvider(room, doc, { signaling: [signaling], peerOpts: { config: { iceServers: [] } } });
  const pages = (): number =>
    1 + [...(provider.room?.webrtcConns.values() ?? [])].filter(({ connected }) => connected).length;
  return { doc, room, persistence, pages };
}
