/** The code that a page loads when it or a peer first sets a presence value. */
export { PeerValues } from './peer-values.ts';
export { PresenceExchange } from './presence-exchange.ts';
