/** The page that `scenarios.ts` opens in the rig's browsers. Its group replicates a list of byte arrays. */
import { createGroup, defineMachine, type Group, joinGroup } from '../../../src/index.ts';

/** How a page reaches the group. `iceServers` is required, so that no page uses an announced STUN server. */
export type Connection = { readonly iceServers: RTCIceServer[] } & (
  | { readonly server: string }
  | { readonly signaling: string }
);

export interface JoinResult {
  /** The time from calling `joinGroup` until the page had the whole state. */
  readonly durationMs: number;
  /** The end of that time, in milliseconds since the epoch. */
  readonly endedAt: number;
  readonly stateBytes: number;
}

export interface GroupPage {
  /** Creates a group, and resolves with its invite. */
  create(connection: Connection): Promise<string>;
  /** Joins a group, and resolves when the state has `items` items. */
  join(connection: Connection, invite: string, items: number): Promise<JoinResult>;
  /** Commits one item of random bytes, and resolves with the duration in milliseconds. */
  append(bytes: number): Promise<number>;
  /** Whether the server has stored the group and leads it. Always true without a server. */
  isSettled(): boolean;
  /** Returns the ICE candidate types at both ends of this page's WebRTC links. */
  candidateTypes(): Promise<string[]>;
  /** Uploads and downloads bytes in one HTTPS request, and resolves with the duration in milliseconds. */
  transfer(upBytes: number, downBytes: number): Promise<number>;
}

declare global {
  const groupPage: GroupPage;
}

type Items = readonly Uint8Array[];

const machine = defineMachine({
  name: 'items',
  initial: [] as Items,
  apply: (items: Items, item: Uint8Array) => ({ state: [...items, item], result: null }),
});

let opened: Group<Items, Uint8Array, null> | null = null;

function group(): Group<Items, Uint8Array, null> {
  if (opened === null) throw new Error('Call create or join first');
  return opened;
}

function randomBytes(count: number): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(count);
  for (let offset = 0; offset < count; offset += 65_536)
    crypto.getRandomValues(bytes.subarray(offset, offset + 65_536));
  return bytes;
}

async function timed(action: () => Promise<unknown>): Promise<number> {
  const start = performance.now();
  await action();
  return performance.now() - start;
}

const page: GroupPage = {
  async create(connection) {
    opened = await createGroup({ machine, ...connection });
    return opened.invite;
  },
  async join(connection, invite, items) {
    const durationMs = await timed(async () => {
      opened = await joinGroup({ machine, invite, ...connection });
      await new Promise<void>((resolve) => {
        group().subscribe((state) => {
          if (state.length >= items) resolve();
        });
      });
    });
    return { durationMs, endedAt: Date.now(), stateBytes: group().state.reduce((sum, item) => sum + item.length, 0) };
  },
  append: (bytes) => timed(() => group().propose(randomBytes(bytes), { timeoutMs: Infinity })),
  isSettled() {
    const { server, member } = group().status();
    return server === undefined || (server.isHosted && member.leader !== null && member.role !== 'leader');
  },
  async candidateTypes() {
    const { peers } = await group().diagnose();
    return peers.flatMap(({ link }) =>
      [link?.local, link?.remote].flatMap((candidate) => candidate?.split(' ')[0] ?? []),
    );
  },
  transfer: (upBytes, downBytes) =>
    timed(async () => {
      const response = await fetch(`/bytes?count=${downBytes}`, { method: 'POST', body: randomBytes(upBytes) });
      await response.arrayBuffer();
    }),
};

Object.assign(globalThis, { groupPage: page });
