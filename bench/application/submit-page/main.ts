/** The page of `npm run bench -- application submit`: a board in Flotilla or in Yjs. It loads each only on request. */
import type { Command } from '../rules.ts';

export type Library = 'flotilla' | 'yjs';

export interface SubmitBench {
  /** Joins the board of `invite`, or creates one if that is null. Returns the invite. */
  open(library: Library, signaling: string, invite: string | null): Promise<string>;
  /** Whether this many pages, including this one, take part. */
  hasPages(count: number): boolean;
  /** Makes a change, and resolves when it is saved. */
  save(command: Command): Promise<void>;
  /** Whether this page has a change. */
  has(command: Command): boolean;
}

interface SharedBoard {
  readonly invite: string;
  pages(): number;
  save(command: Command): Promise<unknown>;
  textOf(id: string): string | undefined;
}

async function openFlotilla(signaling: string, invite: string | null): Promise<SharedBoard> {
  const { createGroup, joinGroup, trackSync } = await import('../../../src/index.ts');
  const { machine } = await import('../rules.ts');
  const options = { machine, iceServers: [] };
  const group = await (invite === null ? createGroup({ ...options, signaling }) : joinGroup({ ...options, invite }));
  // As the templates do, the page follows the sync status and the optimistic state.
  const sync = trackSync(group, { describe: ({ text }) => text });
  sync.subscribe(() => undefined);
  group.select((board) => board, { optimistic: true }).subscribe(() => undefined);
  return {
    invite: group.invite,
    pages: () => group.members.list.filter(({ kind }) => kind === 'voter').length,
    save(command) {
      const submitted = sync.submit(command);
      return submitted.proposed ?? Promise.reject(submitted.error ?? new Error('the change was not sent'));
    },
    textOf: (id) => group.state.cards.find((card) => card.id === id)?.text,
  };
}

async function openYjs(signaling: string, invite: string | null): Promise<SharedBoard> {
  const { openYjsPeer } = await import('../../pages/yjs-peer.ts');
  const { doc, room, persistence, pages } = await openYjsPeer(signaling, invite);
  const texts = doc.getMap<string>();
  texts.observe(() => undefined);
  return {
    invite: room,
    pages,
    save({ id, text }) {
      texts.set(id, text);
      // y-indexeddb does not report its write, but a read of the same store waits for it.
      return new Promise((resolve) => {
        persistence.db?.transaction('updates').objectStore('updates').get(0).addEventListener('success', resolve);
      });
    },
    textOf: (id) => texts.get(id),
  };
}

let board: SharedBoard | null = null;

const bench: SubmitBench = {
  async open(library, signaling, invite) {
    board = await (library === 'flotilla' ? openFlotilla : openYjs)(signaling, invite);
    return board.invite;
  },
  hasPages: (count) => board?.pages() === count,
  async save(command) {
    await board?.save(command);
  },
  has: ({ id, text }) => board?.textOf(id) === text,
};

Object.assign(globalThis, { bench });
