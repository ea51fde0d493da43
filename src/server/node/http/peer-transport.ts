/** Opens the HTTP requests and WebSockets from this process to the other processes of its server. */
import { Agent, type ClientRequest, type IncomingMessage, request as httpRequest } from 'node:http';
import { Agent as TlsAgent, request as httpsRequest, type RequestOptions } from 'node:https';
import { isIP, type Socket } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { WebSocket } from 'ws';
import { messageOf } from '../../hosting/catalog/server-settings.ts';
import type { Attempt, FailedAttempt } from '../../namespaces/attempt.ts';
import type { PeerRequest, PeerTransport } from '../../cluster/peer-client.ts';

/** The path of all requests between processes, relative to the server's URL. */
export const peerPath = '/peer';
/** The header with the encrypted head of a request. */
export const peerHeader = 'flotilla-peer';
/** The silence after which TCP checks that the other machine still exists. */
export const keepAliveMs = 5000;

/** Idle connections close before the 5 s after which a Node server closes them. */
const pooling = { keepAlive: true, timeout: 4000 } as const;

/** A page's WebSocket handshake, as the owner has answered it. */
export interface Tunnel {
  readonly socket: Socket;
  /** The value of `Sec-WebSocket-Accept`. */
  readonly accept: string;
}

export class HttpPeerTransport implements PeerTransport {
  readonly #agents = { http: new Agent(pooling), https: new TlsAgent(pooling) };
  readonly #publicUrl: () => string;

  /** @param publicUrl returns the server's URL, for whose host a TLS server has a certificate */
  constructor(publicUrl: () => string = () => 'ws://localhost') {
    this.#publicUrl = publicUrl;
  }

  /** A certificate is for the public host and not for a private address. The server key authenticates the process. */
  get #tls(): { readonly rejectUnauthorized: false; readonly servername?: string } {
    const host = new URL(this.#publicUrl()).hostname;
    return { rejectUnauthorized: false, ...(isIP(host) === 0 && !host.startsWith('[') && { servername: host }) };
  }

  #open({ address, head }: PeerRequest, options: RequestOptions, isPooled: boolean): ClientRequest {
    const all = { ...options, headers: Object.assign({ [peerHeader]: head }, options.headers) };
    return address.startsWith('https:')
      ? httpsRequest(address + peerPath, { ...all, ...this.#tls, agent: isPooled && this.#agents.https })
      : httpRequest(address + peerPath, { ...all, agent: isPooled && this.#agents.http });
  }

  post(request: PeerRequest, body: Uint8Array, isRepeatable: boolean): Promise<Attempt<Uint8Array>> {
    const headers = { 'content-type': 'application/octet-stream', 'content-length': body.byteLength };
    const outgoing = this.#open(request, { method: 'POST', headers }, isRepeatable);
    return attemptWith(outgoing.end(body), request.signal, (settle) =>
      outgoing.on('response', (response) => {
        if (response.statusCode !== 200) {
          settle({ kind: 'interrupted', why: `another process or program responds there (${response.statusCode})` });
          return;
        }
        buffer(response).then(
          (value) => settle({ kind: 'done', value }),
          (error: unknown) => settle({ kind: 'interrupted', why: messageOf(error) }),
        );
      }),
    );
  }

  /** Repeats a page's WebSocket handshake, without its credentials. Resolves to null if the handshake is invalid. */
  tunnel(request: PeerRequest, { method, headers: given }: IncomingMessage): Promise<Attempt<Tunnel | null>> {
    const copied = ['upgrade', 'sec-websocket-key', 'sec-websocket-version'].map((name) => [name, given[name] ?? '']);
    if (method !== 'GET') return Promise.resolve({ kind: 'done', value: null });
    const headers = { connection: 'upgrade', ...(Object.fromEntries(copied) as Record<string, string>) };
    const outgoing = this.#open(request, { headers }, false);
    return attemptWith<Tunnel | null>(outgoing.end(), request.signal, (settle) =>
      outgoing
        .on('response', ({ statusCode }) => {
          settle(statusCode === 400 ? { kind: 'done', value: null } : refusedWith(statusCode));
          outgoing.destroy();
        })
        .on('upgrade', (response, socket, head) => {
          socket.on('error', () => undefined).unshift(head);
          settle({ kind: 'done', value: { socket, accept: response.headers['sec-websocket-accept'] ?? '' } });
        }),
    );
  }

  /** Opens a WebSocket. `take` is called before its first message. */
  webSocket({ address, head, signal }: PeerRequest, take: (socket: WebSocket) => void): Promise<Attempt<null>> {
    return new Promise((resolve) => {
      const options = { headers: { [peerHeader]: head }, perMessageDeflate: false, ...this.#tls };
      const socket = new WebSocket(address + peerPath, options);
      const cancel = (): void => socket.terminate();
      const settle = (attempt: Attempt<null>): void => {
        signal.removeEventListener('abort', cancel);
        resolve(attempt);
      };
      socket.on('error', (error) => settle({ kind: isUnsent(error) ? 'unreachable' : 'refused', why: error.message }));
      socket.on('upgrade', (response) => response.socket.setKeepAlive(true, keepAliveMs));
      socket.on('open', () => {
        settle({ kind: 'done', value: null });
        take(socket);
      });
      signal.addEventListener('abort', cancel);
      if (signal.aborted) cancel();
    });
  }

  close(): void {
    for (const agent of Object.values(this.#agents)) agent.destroy();
  }
}

const refusedWith = (status: number | undefined): FailedAttempt => ({
  kind: 'refused',
  why: `the process that was asked does not serve it (${status})`,
});

const isUnsent = (error: Error): boolean =>
  error instanceof AggregateError || ['connect', 'getaddrinfo'].includes((error as { syscall?: string }).syscall ?? '');

/** Resolves with the first outcome of a request, and destroys the request unless that is `done`. */
function attemptWith<Value>(
  request: ClientRequest,
  signal: AbortSignal,
  listen: (settle: (attempt: Attempt<Value>) => void) => void,
): Promise<Attempt<Value>> {
  return new Promise((resolve) => {
    const cancel = (): void => settle({ kind: 'interrupted', why: messageOf(signal.reason) });
    const settle = (attempt: Attempt<Value>): void => {
      signal.removeEventListener('abort', cancel);
      resolve(attempt);
      if (attempt.kind !== 'done') request.destroy();
    };
    request.setNoDelay(true);
    request.setSocketKeepAlive(true, keepAliveMs);
    request.on('error', (error) => {
      const why = error.message || 'the connection was refused';
      settle({ kind: isUnsent(error) ? 'unreachable' : 'interrupted', why });
    });
    listen(settle);
    signal.addEventListener('abort', cancel);
    if (signal.aborted) cancel();
  });
}
