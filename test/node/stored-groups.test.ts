/** A Node program awaits the end of its members, and lists, reopens and forgets their groups. */
import { once } from 'node:events';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import * as node from '../../src/node/index.ts';
import { createTransport } from '../../src/transport/custom/custom-transport.ts';
import { list, type List } from '../host/tabs.ts';
import { collectWarnings } from '../warnings.ts';

const root = mkdtempSync(join(tmpdir(), 'flotilla-stored-'));
afterAll(() => rmSync(root, { recursive: true }));

const optionsIn = (name: string) => ({ machine: list, directory: join(root, name), transport: createTransport() });

async function expectUnlocked(directory: string): Promise<void> {
  await expect(node.LevelDatabase.open(directory).then((database) => database.close())).resolves.toBeUndefined();
}

test('after whenClosed, the directory is unlocked and can be moved', async () => {
  const options = optionsIn('original');
  const group = await node.createGroup(options);
  const sibling = await node.createGroup(options);
  const closed = node.whenClosed(group);
  sibling.close();
  await node.whenClosed(sibling);
  await group.propose('x');
  group.close();
  await closed;
  const moved = optionsIn('moved');
  cpSync(options.directory, moved.directory, { recursive: true });
  await expectUnlocked(options.directory);
  const reopened = await node.openGroup({ ...moved, id: group.id });
  expect([reopened.memberId, reopened.state]).toEqual([group.memberId, ['x']]);
  reopened.close();
  await node.whenClosed(reopened);
  await node.whenClosed(group);
});

test.each(['group', 'host'])('whenClosed of a %s ends a socket whose server is silent', async (kind) => {
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  onTestFinished(() => {
    vi.restoreAllMocks();
    for (const socket of server.clients) socket.terminate();
    server.close();
  });
  server.on('connection', (socket) => socket.pause());
  await once(server, 'listening');
  const emit = vi.spyOn(WebSocket.prototype, 'emit');
  const { directory } = optionsIn(kind);
  const signaling = `ws://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const host = kind === 'host' ? await node.openNodeHost({ directory }) : null;
  await host?.create(list, signaling);
  const subject = host ?? (await node.createGroup({ machine: list, directory, signaling }));
  const sockets = emit.mock.contexts as WebSocket[];
  const client = await vi.waitUntil(
    () => sockets.find(({ url, readyState }) => Boolean(url) && readyState === WebSocket.OPEN),
    30_000,
  );
  subject.close();
  await node.whenClosed(subject);
  expect(client.readyState).toBe(WebSocket.CLOSED);
  await expectUnlocked(directory);
});

test('a directory takes other options directly after its group has closed', async () => {
  const first = await node.createGroup(optionsIn('again'));
  await first.propose('x');
  first.close();
  const second = await node.openGroup({ ...optionsIn('again'), iceTransportPolicy: 'relay' });
  expect(second.state).toEqual(['x']);
  second.close();
  await node.whenClosed(second);
});

test('a removed member forgets its group, and joins again', async () => {
  const options = { ...optionsIn('removed'), autopilot: false } as const;
  const { directory } = options;
  const transport = createTransport();
  const near = transport.addChannel({ send: (message) => void setImmediate(() => far.receive(message)) });
  const far = options.transport.addChannel({ send: (message): void => void setImmediate(() => near.receive(message)) });
  const leader = await node.createGroup({ machine: list, storage: 'memory', transport, autopilot: false });
  onTestFinished(() => leader.close());
  const { id, invite } = leader;
  const removed = await node.joinGroup({ ...options, invite });
  await removed.propose('x');
  await expect(node.forgetGroup(id, { directory })).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  await leader.members.remove(removed.memberId);
  await node.whenClosed(removed);
  expect(removed.status().stopped?.code).toBe('REMOVED');
  expect(await node.listGroups({ directory })).toMatchObject([{ id, machine: list.name, waiting: 0 }]);
  await node.forgetGroup(id, { directory });
  await expectUnlocked(directory);
  await expect(node.openGroup(options)).rejects.toMatchObject({ code: 'NO_SUCH_GROUP' });
  const again = await node.joinGroup({ ...options, invite });
  expect(await again.propose('y')).toBe(2);
  again.close();
  await node.whenClosed(again);
});

test('listGroups requires a store', async () => {
  await expect(node.listGroups({ storage: 'memory' })).rejects.toThrow('`directory` or `database`');
});

test('C36 a member with an edited reducer halts, and continues with a copy that the earlier one opens', async () => {
  collectWarnings();
  const options = optionsIn('edited');
  const close = (group: List): Promise<void> => {
    group.close();
    return node.whenClosed(group);
  };
  const created = await node.createGroup(options);
  await created.propose('x');
  await close(created);
  const apply = (state: string[], word: string) => ({ state: [...state, word.toUpperCase()], result: 0 });
  const machine = defineMachine({ name: list.name, initial: [] as string[], apply });
  const edited = await node.openGroup({ ...options, machine, id: created.id });
  await expect(edited.propose('y')).rejects.toMatchObject({ code: 'DIVERGED', outcome: 'not-done' });
  await edited.acceptReplay();
  await edited.propose('y');
  const [{ id } = expect.fail()] = await edited.listCopies();
  await close(edited);
  const copy = await node.openGroup({ ...options, id });
  expect([edited.state, copy.state, copy.status().member.halted]).toEqual([['X', 'Y'], ['x'], null]);
  await close(copy);
});
