import type { Channel, CustomTransport } from 'flotilla/transport';

/** Connects a transport to the one at the other end of a `MessagePort`. */
export function addPort(transport: CustomTransport, port: MessagePort): Channel {
  const channel = transport.addChannel({ send: (message) => port.postMessage(message, [message.buffer]) });
  port.onmessage = ({ data }) => channel.receive(data);
  port.addEventListener('close', channel.close);
  return channel;
}
