/** A Nostr relay on loopback for the Trystero example. It forwards events by topic, and stores and verifies none. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { type WebSocket, WebSocketServer } from 'ws';

interface NostrEvent {
  readonly id: string;
  readonly tags: readonly (readonly [name: string, value: string])[];
}

type Message = ['EVENT', NostrEvent] | ['REQ', string, { readonly '#x': readonly string[] }] | ['CLOSE', string];

export interface NostrRelay {
  readonly url: string;
  close(): void;
}

export async function startNostrRelay(): Promise<NostrRelay> {
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  /** The topics of each client, by subscription id. */
  const clients = new Map<WebSocket, Map<string, readonly string[]>>();

  function publish(event: NostrEvent): void {
    const [, topic = ''] = event.tags.find(([name]) => name === 'x') ?? [];
    for (const [socket, subscriptions] of clients)
      for (const [id, topics] of subscriptions)
        if (topics.includes(topic)) socket.send(JSON.stringify(['EVENT', id, event]));
  }

  server.on('connection', (socket) => {
    const subscriptions = new Map<string, readonly string[]>();
    clients.set(socket, subscriptions);
    socket.on('close', () => clients.delete(socket));
    socket.on('message', (data: Buffer) => {
      const message = JSON.parse(data.toString()) as Message;
      if (message[0] === 'EVENT') {
        publish(message[1]);
        socket.send(JSON.stringify(['OK', message[1].id, true, '']));
      } else if (message[0] === 'REQ') {
        subscriptions.set(message[1], message[2]['#x']);
        socket.send(JSON.stringify(['EOSE', message[1]]));
      } else subscriptions.delete(message[1]);
    });
  });
  await once(server, 'listening');
  return {
    url: `ws://127.0.0.1:${(server.address() as AddressInfo).port}`,
    close() {
      server.close();
      for (const socket of server.clients) socket.terminate();
    },
  };
}
