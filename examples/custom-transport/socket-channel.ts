import type { CustomTransport } from 'flotilla/transport';

/** Adds a WebSocket to a transport. Call it for every new socket. The socket's text messages remain yours. */
export function addSocket(transport: CustomTransport, socket: WebSocket): void {
  const add = (): void => {
    const channel = transport.addChannel({ send: (message) => socket.send(message) });
    socket.addEventListener('message', ({ data }) => channel.receive(data));
    socket.addEventListener('close', channel.close);
  };
  if (socket.readyState === socket.OPEN) add();
  else socket.addEventListener('open', add);
}
