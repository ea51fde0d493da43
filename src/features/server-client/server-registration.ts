/**
 * Registers a group with its server (`POST /keep`), which then hosts it while all browsers are closed. Every tab with
 * full access registers after opening the group, unless the server is its leader, so a server that has lost its data
 * soon gets the group back. Called by `ServerHosting`.
 */
import type { Clock } from '../../clock.ts';
import { refusals } from '../../group/cause-sentences.ts';
import type { HostingStatus } from '../../group/status.ts';
import { Backoff } from '../../retry.ts';
import { notHosted, refusedBy } from './hosting-refusal.ts';
import { PolicyFailure } from './policy-fallback.ts';
import { encryptForServer } from './server-public-key.ts';
import { postToServer } from './server-request.ts';
import { TokenFailure } from '../../transport/signaling/access-token.ts';
import type { TokenOptions } from '../../transport/transport.ts';

/**
 * The first request timeout. Without it, a browser would wait for minutes on a connection that has died silently. It
 * doubles each time it expires, because the network may only be slow.
 */
const firstTimeoutMs = 10_000;
const longestTimeoutMs = 80_000;
const firstRetryMs = 1000;
/** The maximum backoff. It is long because a server that has refused a group usually refuses it again. */
const longestRetryMs = 5 * 60_000;

/**
 * Sends the encrypted invite to the server, and retries with backoff until the server accepts it.
 * @param signaling the server's WebSocket address
 * @param key the server's public key
 * @param invite an invite with full access
 * @param changed called with the result of each attempt
 * @param options has the `token` function, which is read again for each attempt
 * @returns a function that cancels the registration
 */
export function registerWithServer(
  signaling: string,
  key: string,
  invite: string,
  clock: Pick<Clock, 'after' | 'random'>,
  changed: (status: HostingStatus) => void,
  options: TokenOptions = {},
  fetch?: typeof globalThis.fetch,
): () => void {
  const backoff = new Backoff(firstRetryMs, longestRetryMs, () => clock.random());
  const timeouts = new Backoff(firstTimeoutMs, longestTimeoutMs);
  let timeoutMs = timeouts.next();
  let isCancelled = false;
  let request = new AbortController();
  let stopTimer = (): void => undefined;

  const post = async ({ signal }: AbortController): Promise<HostingStatus> => {
    const body = await encryptForServer(key, new TextEncoder().encode(invite));
    const response = await postToServer({ signaling, route: 'keep', body, options, clock, fetch, signal });
    if (response.status === 404) warnOfMissingRoute(options);
    return response.ok ? { isHosted: true, problem: null } : refusedBy(response);
  };
  const attempt = async (): Promise<void> => {
    request = new AbortController();
    stopTimer = clock.after(timeoutMs, () => request.abort());
    const status = await post(request).catch(failedWith);
    if (isCancelled) return;
    stopTimer();
    changed(status);
    if (status.isHosted) return;
    if (request.signal.aborted) timeoutMs = timeouts.next();
    stopTimer = clock.after(backoff.next(), () => void attempt());
  };
  void attempt();
  return () => {
    isCancelled = true;
    request.abort();
    stopTimer();
  };
}

function failedWith(error: unknown): HostingStatus {
  if (error instanceof TokenFailure)
    return notHosted('this page could not get an access token', { forUsers: refusals['token-failed'] });
  if (error instanceof PolicyFailure) {
    const forUsers = "this site's security settings block the request";
    return notHosted("this site's Content Security Policy (connect-src) blocks the request", { forUsers });
  }
  return notHosted(error instanceof RangeError ? 'the key in its address is damaged' : 'it cannot be reached');
}

/** The options of the open groups that have warned, because each registers many times. */
const warned = new WeakSet<TokenOptions>();

function warnOfMissingRoute(options: TokenOptions): void {
  if (warned.has(options)) return;
  warned.add(options);
  // oxlint-disable-next-line no-console -- the status is worded for users, and only the developer has the remedy
  console.warn(
    "flotilla: `/keep` responds with status 404: the group's address has only a signaling server, or a proxy does " +
      'not forward that route. A hosted group needs its server, so deploy `flotilla serve` or `hostingWorker` there ' +
      'again, with its data. To stay with signaling, pass `movedSignaling`, and if the server is gone and was not ' +
      'removed from the group, call `recover({ acceptDataLoss: true })`. See docs/server/moving.md',
  );
}
