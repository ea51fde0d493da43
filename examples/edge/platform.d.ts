/** Types of the non-standard Workers APIs that this example uses. */
declare module 'cloudflare:node' {
  /** Lets a server of `node:http` in the same worker answer a request. */
  export function handleAsNodeRequest(port: number, request: Request): Promise<Response>;
}

/** Both ends of a WebSocket: `0` is returned to the client in the response, and `1` is accepted by the worker. */
declare class WebSocketPair {
  readonly 0: WebSocket;
  readonly 1: WebSocket & { accept(): void };
}

interface ResponseInit {
  readonly webSocket?: WebSocket;
}
