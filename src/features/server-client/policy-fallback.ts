/** Repeats a page's request over a WebSocket if a Content Security Policy has blocked it. Used by `postToServer`. */
import type { Clock } from '../../clock.ts';
import { protocolWith } from '../../transport/signaling/access-token.ts';
import { decodeResponse, protocolsFor, requestProtocol } from './socket-request.ts';

/** The policy blocks the request, and the server does not answer it over a WebSocket either. */
export class PolicyFailure extends Error {}

export interface BlockableRequest {
  readonly url: URL;
  readonly body: Uint8Array;
  readonly token: string | undefined;
  readonly clock: Pick<Clock, 'after'>;
  readonly signal: AbortSignal;
}

/** How long after a failed `fetch` the browser may take to report a violation of the policy. */
const violationMs = 250;

/**
 * Calls `post`, and falls back to a WebSocket if the browser reports that the policy has blocked it.
 * @throws PolicyFailure, and any error of `post`
 */
export async function unlessBlocked(request: BlockableRequest, post: () => Promise<Response>): Promise<Response> {
  if (typeof SecurityPolicyViolationEvent === 'undefined') return post();
  const { url, clock, signal } = request;
  const listening = new AbortController();
  const { promise: blocked, resolve: report } = Promise.withResolvers<boolean>();
  const violated = ({ disposition, blockedURI }: SecurityPolicyViolationEvent): void => {
    if (disposition === 'enforce' && `${blockedURI}/`.startsWith(`${url.origin}/`)) report(true);
  };
  addEventListener('securitypolicyviolation', violated, { signal: listening.signal });
  try {
    return await post();
  } catch (error) {
    if (signal.aborted) throw error;
    clock.after(violationMs, () => report(false));
    if (!(await blocked)) throw error;
    return await postOverSocket(request);
  } finally {
    listening.abort();
  }
}

function postOverSocket({ url, body, token, signal }: BlockableRequest): Promise<Response> {
  signal.throwIfAborted();
  const protocols = [...protocolsFor(body), ...(token === undefined ? [] : [protocolWith(token)])];
  const socket = new WebSocket(url.href.replace(/^http/, 'ws'), protocols);
  return new Promise<Response>((resolve, reject) => {
    const fail = (): void => reject(new PolicyFailure());
    signal.addEventListener('abort', () => reject(new Error('the request was aborted')));
    socket.onopen = () => socket.protocol === requestProtocol || fail();
    socket.onmessage = ({ data }) => {
      const response = decodeResponse(data);
      if (response === null) fail();
      else resolve(response);
    };
    socket.onclose = socket.onerror = fail;
  }).finally(() => socket.close());
}
