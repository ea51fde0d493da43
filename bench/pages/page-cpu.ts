/** The page of `npm run bench -- page-cpu`: a shared map in Flotilla or in Yjs. It loads each only on request. */
import type * as Flotilla from '../../src/index.ts';

export type Library = 'flotilla' | 'yjs';

export interface PageCpuBench {
  /** Makes `open` use another release of Flotilla, given as the text of its single file. */
  useRelease(source: string): Promise<void>;
  /** Joins the map of `invite`, or creates one if that is null. Returns the invite. */
  open(library: Library, signaling: string, invite: string | null): Promise<string>;
  /** Whether this many pages, including this one, take part. */
  hasPages(count: number): boolean;
  /** Increments the value of `key` after each of the delays, in milliseconds. */
  schedule(key: string, delays: readonly number[]): void;
  /** Returns the sum of all values. */
  sum(): number;
}

interface SharedMap {
  readonly invite: string;
  pages(): number;
  set(key: string, value: number): void;
  values(): readonly number[];
}

let release: typeof Flotilla | null = null;

async function openFlotilla(signaling: string, invite: string | null): Promise<SharedMap> {
  const { createGroup, defineMachine, joinGroup } = release ?? (await import('../../src/index.ts'));
  const initial: Readonly<Record<string, number>> = {};
  const machine = defineMachine({
    name: 'bench page-cpu',
    initial,
    apply: (state, [key, value]: readonly [string, number]) => ({ state: { ...state, [key]: value }, result: null }),
  });
  const options = { machine, iceServers: [] };
  const group = await (invite === null ? createGroup({ ...options, signaling }) : joinGroup({ ...options, invite }));
  return {
    invite: group.invite,
    pages: () => group.members.list.filter(({ kind }) => kind === 'voter').length,
    set: (key, value) => void group.propose([key, value]),
    values: () => Object.values(group.state),
  };
}

async function openYjs(signaling: string, invite: string | null): Promise<SharedMap> {
  const { openYjsPeer } = await import('./yjs-peer.ts');
  const { doc, room, pages } = await openYjsPeer(signaling, invite);
  const map = doc.getMap<number>();
  return {
    invite: room,
    pages,
    set: (key, value) => void map.set(key, value),
    values: () => [...map.values()],
  };
}

let opened: SharedMap | null = null;
let writes = 0;

const bench: PageCpuBench = {
  async useRelease(source) {
    const url = URL.createObjectURL(new Blob([source], { type: 'text/javascript' }));
    release = (await import(/* @vite-ignore */ url)) as typeof Flotilla;
  },
  async open(library, signaling, invite) {
    opened = await (library === 'flotilla' ? openFlotilla : openYjs)(signaling, invite);
    return opened.invite;
  },
  hasPages: (count) => opened?.pages() === count,
  schedule(key, delays) {
    for (const delay of delays) setTimeout(() => opened?.set(key, ++writes), delay);
  },
  sum: () => opened?.values().reduce((sum, value) => sum + value, 0) ?? 0,
};

Object.assign(globalThis, { bench });
