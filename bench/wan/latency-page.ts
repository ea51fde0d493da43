/** The page of `command-latency.ts`. It times one command, in a group or at a plain WebSocket server. */
import { createGroup, defineMachine, type Group, type GroupStatus, joinGroup } from '../../src/index.ts';
import type { Connection } from '../../scripts/shared/wan/group-page.ts';

export interface LatencyPage {
  /** Creates a group or starts to join one, and resolves with its invite. */
  open(options: Connection, invite: string | null): Promise<string>;
  status(): GroupStatus;
  /** Resolves with the milliseconds from `propose` to its result. */
  propose(): Promise<number>;
  /** Resolves with the milliseconds until the plain server has answered the same command on an open WebSocket. */
  request(): Promise<number>;
}

declare global {
  const latencyPage: LatencyPage;
}

const command = 'x'.repeat(128);
const machine = defineMachine({
  name: 'counter',
  initial: 0,
  apply: (count: number, _: string) => ({ state: count + 1, result: count + 1 }),
});

let opened: Group<number, string, number> | null = null;
const socket = new WebSocket(location.origin.replace('https', 'wss'));

function group(): Group<number, string, number> {
  if (opened === null) throw new Error('Call open first');
  return opened;
}

function socketEvent(name: 'open' | 'message'): Promise<unknown> {
  return new Promise((resolve, reject) => {
    socket.addEventListener(name, resolve, { once: true });
    socket.onclose = ({ code }) => reject(new Error(`The plain WebSocket closed with the code ${code}`));
  });
}

const connected = socketEvent('open');

const page: LatencyPage = {
  async open(options, invite) {
    opened = await (invite === null
      ? createGroup({ machine, ...options })
      : joinGroup({ machine, ...options, invite, immediate: true }));
    return opened.invite;
  },
  status: () => group().status(),
  async propose() {
    const start = performance.now();
    await group().propose(command, { timeoutMs: 30_000 });
    return performance.now() - start;
  },
  async request() {
    await connected;
    const start = performance.now();
    socket.send(command);
    await socketEvent('message');
    return performance.now() - start;
  },
};

Object.assign(globalThis, { latencyPage: page });
