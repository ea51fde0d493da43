/** `flotilla/transport`: connects hosts over channels that the application supplies, such as a `MessagePort`. */
export type { Channel, ChannelOptions } from './channel.ts';
export { createTransport, type CustomTransport } from './custom-transport.ts';
export type { TransportStatus } from './router.ts';
