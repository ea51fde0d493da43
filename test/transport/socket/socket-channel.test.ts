/** A link's channel on a signaling connection, between a client's `SocketChannel` and the server's acceptor. */
import { expect, test } from 'vitest';
import type { SharedSocket } from '../../../src/transport/signaling/signaling-channel.ts';
import { SocketAcceptor, type WebSocketLike } from '../../../src/transport/socket/socket-acceptor.ts';
import { SocketChannel } from '../../../src/transport/socket/socket-channel.ts';

/** Connects a client to `acceptor`. The server's messages stay in flight until `deliver` is called. */
function connect(acceptor: SocketAcceptor) {
  const inFlight: Uint8Array[] = [];
  const server = acceptor.share((message) => inFlight.push(message));
  const member = { peer: 'peer', host: 'host', run: 'run' };
  const socket: SharedSocket = { member, isOpen: true, send: (message) => void server.receive(message) };
  const deliver = (): void => {
    for (const message of inFlight.splice(0)) socket.channel?.receive(message);
  };
  return { server, socket, deliver };
}

function eventsOf(end: WebSocketLike | null): unknown[] {
  const events: unknown[] = [];
  end?.addEventListener('close', () => events.push('closed'));
  end?.addEventListener('message', ({ data }) => events.push(...(data as Uint8Array)));
  return events;
}

const newAcceptor = (): SocketAcceptor => new SocketAcceptor(() => 'ws://unused');

test('a channel is taken once, delivers early messages in order, and reports a close to the other end', () => {
  const acceptor = newAcceptor();
  const { socket, deliver } = connect(acceptor);
  const client = SocketChannel.open(socket, 'key');
  const server = acceptor.takeChannel('key');
  expect(acceptor.takeChannel('key')).toBeNull();
  server?.send(Uint8Array.of(1));
  server?.send(Uint8Array.of(2));
  deliver();
  const atClient = eventsOf(client);
  const atServer = eventsOf(server);
  client.send(Uint8Array.of(3));
  server?.close();
  deliver();
  expect([atClient, atServer]).toEqual([
    [1, 2, 'closed'],
    [3, 'closed'],
  ]);
});

test('a new channel ends its predecessor, and ignores the messages of that one that are in flight', () => {
  const acceptor = newAcceptor();
  const { socket, deliver } = connect(acceptor);
  const first = eventsOf(SocketChannel.open(socket, 'first'));
  const firstAtServer = acceptor.takeChannel('first');
  firstAtServer?.send(Uint8Array.of(1));
  const second = eventsOf(SocketChannel.open(socket, 'second'));
  acceptor.takeChannel('second')?.send(Uint8Array.of(2));
  deliver();
  expect([first, second, firstAtServer?.readyState]).toEqual([['closed'], [2], 3]);
});

test('the server retains no channel that was replaced, closed or disconnected before its offer', () => {
  const acceptor = newAcceptor();
  const { server, socket } = connect(acceptor);
  SocketChannel.open(socket, 'replaced');
  SocketChannel.open(socket, 'closed').close();
  SocketChannel.open(socket, 'disconnected');
  server.ended();
  expect(['replaced', 'closed', 'disconnected'].map((name) => acceptor.takeChannel(name))).toEqual([null, null, null]);
});

test('a second connection cannot replace a channel that waits for its offer', () => {
  const acceptor = newAcceptor();
  const one = connect(acceptor);
  const other = connect(acceptor);
  const ends = [one, other].map(({ socket }) => eventsOf(SocketChannel.open(socket, 'key')));
  acceptor.takeChannel('key')?.send(Uint8Array.of(1));
  one.deliver();
  other.deliver();
  expect(ends).toEqual([[1], ['closed']]);
});

test('messages that no link takes are subject to the signaling rate limit, and few are buffered', () => {
  const acceptor = newAcceptor();
  const { server, socket, deliver } = connect(acceptor);
  const atClient = eventsOf(SocketChannel.open(socket, 'key'));
  const messages = [[], [9], ...Array.from({ length: 5 }, () => [1, 0, 7])];
  expect(messages.filter((bytes) => server.receive(Uint8Array.from(bytes)))).toEqual([]);
  deliver();
  expect([atClient, acceptor.takeChannel('key')]).toEqual([['closed'], null]);
});

test('the server buffers no message of a client whose offer it has not answered', () => {
  const acceptor = newAcceptor();
  const { socket } = connect(acceptor);
  SocketChannel.open(socket, 'key').send(new Uint8Array(100_000));
  expect(acceptor.takeChannel('key')).toBeNull();
});
