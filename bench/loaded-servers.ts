/** The two servers that `server-load.ts` and `idle-rooms.ts` compare, each in its own process, and their pages. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { type AddressInfo, createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { WebSocket } from 'ws';
import type * as Yjs from 'yjs';
import { newBrowser, openVisitor, ServeProcess } from '../scripts/shared/serve-process.ts';
import type { Group } from '../src/group/group.ts';
import type { Host } from '../src/host/host.ts';
import { decodeInvite, signalingOf } from '../src/identity/invite.ts';
import { defineMachine } from '../src/machine/define/reducer.ts';

export interface Room {
  /** Sets a key in a shared map. The pages take turns. */
  write(turn: number): Promise<unknown>;
  /** Returns the number of frames that the pages have sent and received. */
  frames(): number;
  isHibernating?(): boolean;
  close(): void;
}

export interface LoadedServer {
  readonly pid: number;
  /** Opens a room. Each page writes once before the next one joins. */
  openRoom(number: number, pages: number): Promise<Room>;
  syncedWrites(): Promise<number>;
  end(): Promise<unknown>;
}

const text = 'x'.repeat(100);
const keyOf = (turn: number): string => `key-${turn % 20}`;

type Texts = Readonly<Record<string, string>>;

interface Command {
  readonly key: string;
  readonly text: string;
}

const machine = defineMachine({
  name: 'texts',
  initial: {},
  apply: (state: Texts, command: Command) => ({ state: { ...state, [command.key]: command.text }, result: null }),
});

const patiently = { timeoutMs: 120_000 };

function framesOf(group: Group<Texts, Command, null>): number {
  const { sent, received } = group.metrics().traffic;
  return sent.control.frames + sent.bulk.frames + received.control.frames + received.bulk.frames;
}

interface FlotillaOptions {
  readonly flags?: readonly string[];
  /** Whether each room has its own name. By default they share the empty one. */
  readonly hasNames?: boolean;
}

/** Starts `flotilla serve`. Call `compileServe` first. */
export async function startFlotilla(
  data: string,
  { flags = [], hasNames }: FlotillaOptions = {},
): Promise<LoadedServer> {
  const metricsPort = String(await freePort());
  const server = await ServeProcess.start('--data', data, '--port', '0', '--metrics-port', metricsPort, ...flags);
  const metricsUrl = `http://127.0.0.1:${metricsPort}/metrics`;
  return {
    pid: server.pid,
    async openRoom(number, pages) {
      const address = hasNames === true ? server.address.replace(/\/?#/, `/g/room-${number}#`) : server.address;
      const hosts: Host[] = [];
      const groups: Group<Texts, Command, null>[] = [];
      while (groups.length < pages) {
        const { host } = await openVisitor(await newBrowser());
        const invite = groups[0]?.invite;
        const group = await (invite === undefined
          ? host.create(machine, signalingOf(address))
          : host.join(machine, decodeInvite(invite)));
        hosts.push(host);
        groups.push(group);
        await group.propose({ key: keyOf(0), text }, patiently);
        while (group.status().server?.isHosted !== true || group.status().member.role === 'leader') await sleep(100);
      }
      return {
        write: async (turn) => groups[turn % pages]?.propose({ key: keyOf(turn), text }, patiently),
        frames: () => groups.reduce((sum, group) => sum + framesOf(group), 0),
        isHibernating: () => groups.every((group) => group.status().server?.isHibernating === true),
        close: () => hosts.forEach((host) => host.close()),
      };
    },
    async syncedWrites() {
      const metrics = await (await fetch(metricsUrl)).text();
      return Number(/^flotilla_server_synced_writes_total (\d+)$/m.exec(metrics)?.[1]);
    },
    end: () => server.end('SIGKILL'),
  };
}

interface Provider {
  once(event: 'synced', listener: () => void): void;
  destroy(): void;
}

interface YWebsocket {
  readonly WebsocketProvider: new (url: string, room: string, doc: Yjs.Doc, options: object) => Provider;
}

async function freePort(): Promise<number> {
  const probe = createServer().listen(0, '127.0.0.1');
  await once(probe, 'listening');
  const { port } = probe.address() as AddressInfo;
  await once(probe.close(), 'close');
  return port;
}

const require = createRequire(import.meta.url);

/** Starts the server of y-websocket. */
export async function startYjsServer(
  data: string,
): Promise<Pick<LoadedServer, 'pid' | 'end'> & { readonly url: string }> {
  const script = join(dirname(require.resolve('@y/websocket-server/package.json')), 'src/server.js');
  const port = await freePort();
  const env = { ...process.env, HOST: '127.0.0.1', PORT: String(port), YPERSISTENCE: data };
  const child = spawn(process.execPath, [script], { env, stdio: ['ignore', 'pipe', 'inherit'] });
  const exit = once(child, 'exit');
  await new Promise((resolve, reject) => {
    child.stdout.on('data', (output) => String(output).includes('running at') && resolve(undefined));
    child.once('exit', () => reject(new Error('the y-websocket server did not start')));
  });
  const end = (): Promise<unknown> => {
    child.kill('SIGKILL');
    return exit;
  };
  return { url: `ws://127.0.0.1:${port}`, pid: child.pid ?? 0, end };
}

/** Starts that server for rooms in this process. Its packages load on first use, because few benchmarks need them. */
export async function startYjs(data: string): Promise<LoadedServer> {
  const { Doc } = require('yjs') as typeof Yjs;
  const { WebsocketProvider } = require('y-websocket') as YWebsocket;
  const { url, ...server } = await startYjsServer(data);
  // Each provider listens for the exit of this process.
  process.setMaxListeners(0);
  return {
    ...server,
    async openRoom(number, pages) {
      let frames = 0;
      class CountingSocket extends WebSocket {
        constructor(url: string) {
          super(url);
          this.on('message', () => frames++);
        }

        override send(message: Uint8Array): void {
          frames++;
          super.send(message);
        }
      }
      const docs = Array.from({ length: pages }, () => new Doc());
      const providers: Provider[] = [];
      for (const doc of docs) {
        const options = { WebSocketPolyfill: CountingSocket, disableBc: true };
        const provider = new WebsocketProvider(url, `room-${number}`, doc, options);
        providers.push(provider);
        await new Promise<void>((resolve) => provider.once('synced', resolve));
        doc.getMap().set(keyOf(0), text);
      }
      return {
        write: (turn) => Promise.resolve(docs[turn % pages]?.getMap().set(keyOf(turn), text)),
        frames: () => frames,
        close: () => [...providers, ...docs].forEach((part) => part.destroy()),
      };
    },
    syncedWrites: () => Promise.resolve(0),
  };
}
