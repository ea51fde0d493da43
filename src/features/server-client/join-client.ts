/** Sends a page's `POST /g/NAME/join`, and classifies the response. Used by `account-room.ts`. */
import type { Clock } from '../../clock.ts';
import { RaftError, type RaftErrorCode } from '../../errors.ts';
import { unlessAborted } from '../../group/calls.ts';
import { otherUserError } from '../../host/other-user.ts';
import type { HostSigner } from '../../identity/host-keys.ts';
import { TokenFailure } from '../../transport/signaling/access-token.ts';
import type { TokenOptions } from '../../transport/transport.ts';
import { type JoinAnswer, type JoinRequest, encryptJoinRequest } from './join-messages.ts';
import { postToServer } from './server-request.ts';

export interface JoinTarget {
  readonly signaling: string;
  readonly serverKey: string;
  readonly name: string;
  readonly device: HostSigner;
  readonly clock: Clock;
  readonly fetch?: typeof fetch | undefined;
}

export type JoinOutcome =
  | { readonly kind: 'admitted'; readonly answer: JoinAnswer }
  | { readonly kind: 'refused'; readonly code: string; readonly error: RaftError }
  /** The user has no account, or pages have created the namespace's groups. A public server has no `authorize`. */
  | { readonly kind: 'room'; readonly isPublic?: true }
  /** Something responds that does not know the route, such as a server before 0.3. */
  | { readonly kind: 'unsupported' }
  /** The request has failed. A browser does not reveal whether the network or CORS is the cause. */
  | { readonly kind: 'failed' }
  /** The server may know accounts, but the request has to be repeated. */
  | { readonly kind: 'unavailable' };

const errorCodes: ReadonlyMap<unknown, RaftErrorCode> = new Map<string, RaftErrorCode>([
  ['token', 'NOT_ALLOWED'],
  ['origin', 'NOT_ALLOWED'],
  ['not-allowed', 'NOT_ALLOWED'],
  ['other-user', 'NOT_ALLOWED'],
  ['removed', 'REMOVED'],
  ['no-group', 'NO_SUCH_GROUP'],
  ['invalid', 'INVALID_ARGUMENT'],
]);

const userMessage: Partial<Record<RaftErrorCode, string>> = {
  NOT_ALLOWED: 'You do not have access to this. Check that you are signed in.',
  NO_SUCH_GROUP: 'There is nothing here yet. Check the link, or come back later.',
};

/** Signing in does not help a page whose origin is refused. */
const originRefused = 'The server does not accept connections from this site. Contact the people who run it.';

const maxReasonLength = 300;

/** Never rejects. After `timeoutMs`, or when `signal` is aborted, the outcome is `unavailable`. */
export async function requestJoin(
  { signaling, serverKey, name, device, clock, fetch }: JoinTarget,
  request: JoinRequest,
  {
    options,
    timeoutMs,
    signal,
  }: { readonly options: TokenOptions; readonly timeoutMs: number; readonly signal: AbortSignal },
): Promise<JoinOutcome> {
  const cancel = new AbortController();
  const abort = (): void => cancel.abort();
  const send = async (): Promise<JoinOutcome> => {
    const encrypted = await encryptJoinRequest(serverKey, name, device, request).catch(() => null);
    if (encrypted === null) return refused('invalid', 'INVALID_ARGUMENT', "the key in the server's address is damaged");
    const { body, open } = encrypted;
    return outcomeOf(
      await postToServer({ signaling, route: 'join', body, options, clock, fetch, signal: cancel.signal }),
      open,
    );
  };
  const stopTimer = clock.after(timeoutMs, abort);
  signal.addEventListener('abort', abort);
  if (signal.aborted) abort();
  try {
    return await unlessAborted(cancel.signal, send());
  } catch (error) {
    return { kind: cancel.signal.aborted || error instanceof TokenFailure ? 'unavailable' : 'failed' };
  } finally {
    stopTimer();
    signal.removeEventListener('abort', abort);
  }
}

function refused(code: string, errorCode: RaftErrorCode, message: string): JoinOutcome {
  const text = code === 'origin' ? originRefused : userMessage[errorCode];
  const error =
    code === 'other-user' ? otherUserError() : new RaftError(errorCode, message, text ? { userMessage: text } : {});
  return { kind: 'refused', code, error };
}

async function outcomeOf(response: Response, open: (encrypted: string) => Promise<JoinAnswer>): Promise<JoinOutcome> {
  const { status } = response;
  if (status === 204) return { kind: 'room' };
  const json: unknown = await response.json().catch(() => null);
  const { sealed: encrypted, isPublic, code, message } = (json ?? {}) as Readonly<Record<string, unknown>>;
  if (isPublic === true) return { kind: 'room', isPublic };
  if (typeof encrypted === 'string') {
    return open(encrypted).then(
      (answer) => ({ kind: 'admitted', answer }),
      () => ({ kind: 'unavailable' }),
    );
  }
  const errorCode = errorCodes.get(code);
  if (errorCode !== undefined && typeof message === 'string') {
    return refused(String(code), errorCode, `the server has refused this page: ${message.slice(0, maxReasonLength)}`);
  }
  return { kind: status >= 500 || status === 408 || status === 429 ? 'unavailable' : 'unsupported' };
}
