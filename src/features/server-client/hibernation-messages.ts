/**
 * The messages of hibernation (signaling-protocol.md). Each is one exact text, so that both sides recognize it
 * without parsing. A page sends them only to a server that has sent `idle`, and a page before 0.3 ignores that.
 */

/** The messages from a server to a page. */
export const fromServer = {
  /** Asks whether the page is idle and can wake the server. */
  idle: '{"type":"idle"}',
  /** The server has ended the page's link and forgotten its topics. A new `welcome` follows when it has woken up. */
  hibernating: '{"type":"hibernating"}',
  /** A page has disconnected during the hibernation. Only a server that also sends `low-share` reports this. */
  departure: '{"type":"departure"}',
  /** The response to `ping`. It has the form of a probe's echo, which `SignalingClient` waits for. */
  pong: '{"type":"relay","topic":"","from":"","data":""}',
} as const;

/** The messages from a page to a server. */
export const fromPage = {
  /** The response to `idle`. A page that is busy does not respond. */
  canWake: '{"type":"can-wake"}',
  wake: '{"type":"wake"}',
  /** The liveness probe while the server hibernates. The runtime responds without running the server's code. */
  ping: '{"type":"ping"}',
} as const;
