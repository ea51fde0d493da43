/** Clients of a Worker under test: pages without WebRTC, and plain WebSockets. */
import { once } from 'node:events';
import { expect, onTestFinished } from 'vitest';
import { type ClientOptions, WebSocket as NodeSocket } from 'ws';
import type { Group } from '../../../src/group/group.ts';
import type { Host } from '../../../src/host/host.ts';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import { signalingOf } from '../../../src/identity/invite.ts';
import { openHostWith } from '../../../src/node/node-host.ts';
import { MemoryDatabase } from '../../../src/storage/memory.ts';
import { socketConnect } from '../../../src/transport/socket/socket-connection.ts';
import { list } from './machines.ts';

export type List = Group<readonly string[], string, number>;

export const open = (url: string, protocols?: string[]): WebSocket =>
  new NodeSocket(url, protocols) as unknown as WebSocket;

export async function browser(): Promise<Host> {
  const links = { openWebSocket: open, connect: socketConnect({ open, webRtc: null }), configuration: {} };
  const host = await openHostWith(new MemoryDatabase(await makeIdentity()), links);
  onTestFinished(() => host.close());
  return host;
}

/** Creates a group in a new browser, and waits until the server leads it. */
export async function createHosted(address: string): Promise<List> {
  const group = await (await browser()).create(list, signalingOf(address));
  await expect.poll(() => ![null, group.memberId].includes(group.status().member.leader)).toBe(true);
  return group;
}

export interface Dialed {
  readonly socket: NodeSocket;
  /** `welcome`, or the code of the refusal. */
  readonly answer: string;
  readonly closed: Promise<readonly [status: number, reason: string]>;
}

/** Opens a signaling WebSocket, and resolves with its first message. Rejects if the upgrade is refused. */
export async function dial(url: string, options: ClientOptions = {}, protocols: string[] = []): Promise<Dialed> {
  const socket = new NodeSocket(url, protocols, options);
  onTestFinished(() => socket.terminate());
  const closed: Dialed['closed'] = new Promise((resolve) =>
    socket.on('close', (status, reason) => resolve([status, String(reason)])),
  );
  const [message] = (await once(socket, 'message')) as [Buffer];
  const { type, code = type } = JSON.parse(String(message)) as { readonly type: string; readonly code?: string };
  return { socket, answer: code, closed };
}
