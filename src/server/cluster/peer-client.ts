/** Sends calls to the other processes of a server, and authenticates the sockets that are forwarded to them. */
import type { Clock } from '../../clock.ts';
import { toBase64Url } from '../../encoding/base64url.ts';
import type { ServerKey } from '../../features/server-client/server-public-key.ts';
import { randomBytes } from '../../identity/crypto.ts';
import { messageOf } from '../hosting/catalog/server-settings.ts';
import type { LeasePeers, RemoteOwner } from '../namespaces/namespace-store.ts';
import type { CallArgument, CallKind, CallResult } from '../namespaces/owner-calls.ts';
import { type Attempt, type FailedAttempt, repeatableCalls } from '../namespaces/attempt.ts';
import {
  type Answer,
  decodeError,
  type Destination,
  PeerCipher,
  type RequestHead,
  type SocketRequest,
} from './peer-messages.ts';

/** A request to another process, without its content. */
export interface PeerRequest {
  readonly address: string;
  /** The encrypted `RequestHead`. */
  readonly head: string;
  /** Cancels the request. It has no effect on a socket that is open. */
  readonly signal: AbortSignal;
}

export interface PeerTransport {
  /**
   * Sends a request, and resolves to the body of its response. Never rejects.
   * @param isRepeatable whether the request may use an idle connection, which the other end may be closing
   */
  post(request: PeerRequest, body: Uint8Array, isRepeatable: boolean): Promise<Attempt<Uint8Array>>;
}

/** The process that an attempt goes to. */
export interface Target {
  readonly process: string;
  readonly address: string;
  readonly destination: Destination;
  /** Aborted when the process has lost its lease, or this one is closing. */
  readonly signal: AbortSignal;
  /** Also aborted when the wait for an owner has timed out. */
  readonly deadline: AbortSignal;
}

type Peer = Omit<Target, 'destination'>;

interface Session {
  readonly cipher: PeerCipher;
  readonly challenge: string;
  readonly expiresAt: number;
}

/** How long a challenge is used. Its process accepts it for at least three times as long. */
const sessionMs = 10_000;
const askLeaseMs = 3000;
const noBytes = new Uint8Array(0);

const newId = (): string => toBase64Url(randomBytes(16));

/**
 * A process has no session until it has answered a `hello` with a challenge. The session ends after `sessionMs`, when
 * an attempt in it fails, or when a call that is not repeatable begins.
 *
 * Only `hello` is sent without a session. If it fails, the attempt counts as `unreachable`, because the request itself
 * was never sent.
 */
export class PeerClient implements LeasePeers {
  readonly #key: ServerKey;
  readonly #clock: Clock;
  readonly #transport: PeerTransport;
  /** The processes that have recently proved that they are at their address. */
  readonly #sessions = new Map<string, Session>();

  constructor(key: ServerKey, clock: Clock, transport: PeerTransport) {
    this.#key = key;
    this.#clock = clock;
    this.#transport = transport;
  }

  /** @throws the error that the call has thrown at the owner */
  async call<Kind extends CallKind>(
    target: Target,
    call: Kind,
    argument: CallArgument<Kind>,
  ): Promise<Attempt<CallResult<Kind>>> {
    const isRepeatable = repeatableCalls.has(call);
    // A frozen process accepts connections. Ask it first, or the outcome would be unknown.
    if (!isRepeatable) this.#sessions.delete(target.process);
    return this.#inSession(target, async ({ cipher, challenge }) => {
      const id = newId();
      const body = await cipher.encrypt(`body ${id}`, argument);
      const head = { kind: 'call', id, bodyBytes: body.byteLength, challenge, call, ...target.destination } as const;
      const answer = await this.#exchange(target, cipher, head, body, isRepeatable);
      if (answer.kind === 'error') throw decodeError(answer);
      return answer;
    });
  }

  async askLease(peer: RemoteOwner, process: string): ReturnType<LeasePeers['askLease']> {
    const { address } = peer;
    if (address === null) return 'unknown';
    const late = new AbortController();
    const stopTimer = this.#clock.after(askLeaseMs, () => late.abort());
    const target = { process: peer.process, address, signal: late.signal, deadline: late.signal };
    const asking = this.#inSession(target, async ({ cipher, challenge }) => {
      const head = { kind: 'lease', id: newId(), bodyBytes: 0, challenge, process } as const;
      const answer = await this.#exchange(target, cipher, head, noBytes, true);
      if (answer.kind === 'error') throw decodeError(answer);
      return answer;
    });
    const attempt = await asking.catch(() => null).finally(stopTimer);
    if (attempt?.kind !== 'done') return 'unknown';
    return attempt.value === false ? 'expired' : 'valid';
  }

  /** Authenticates a socket, which `dial` then opens in the way of its runtime. */
  connect<Socket>(
    target: Target,
    socket: SocketRequest,
    dial: (request: PeerRequest) => Promise<Attempt<Socket>>,
  ): Promise<Attempt<Socket>> {
    return this.#inSession(target, async ({ cipher, challenge }) => {
      const head: RequestHead = { id: newId(), bodyBytes: 0, challenge, ...target.destination, ...socket };
      const { address, deadline } = target;
      return dial({ address, head: toBase64Url(await cipher.encrypt('head', head)), signal: deadline });
    });
  }

  async #inSession<Value>(target: Peer, send: (session: Session) => Promise<Attempt<Value>>): Promise<Attempt<Value>> {
    const now = this.#clock.now();
    for (const [process, { expiresAt }] of this.#sessions) if (expiresAt <= now) this.#sessions.delete(process);
    const session = this.#sessions.get(target.process) ?? (await this.#greet(target));
    if ('why' in session) return session;
    const attempt = await send(session);
    if (attempt.kind !== 'done') this.#sessions.delete(target.process);
    return attempt;
  }

  async #greet(target: Peer): Promise<Session | FailedAttempt> {
    const cipher = new PeerCipher(this.#key, target.process);
    const expiresAt = this.#clock.now() + sessionMs;
    const head = { kind: 'hello', id: newId(), bodyBytes: 0 } as const;
    const answer = await this.#exchange({ ...target, signal: target.deadline }, cipher, head, noBytes, true);
    if (answer.kind !== 'done') return { kind: 'unreachable', why: 'why' in answer ? answer.why : answer.message };
    const session = { cipher, challenge: answer.value as string, expiresAt };
    this.#sessions.set(target.process, session);
    return session;
  }

  async #exchange(
    { address, signal }: Peer,
    cipher: PeerCipher,
    head: RequestHead,
    body: Uint8Array,
    isRepeatable: boolean,
  ): Promise<Answer> {
    const request = { address, signal, head: toBase64Url(await cipher.encrypt('head', head)) };
    const response = await this.#transport.post(request, body, isRepeatable);
    if (response.kind !== 'done') return signal.aborted ? { ...response, why: messageOf(signal.reason) } : response;
    return cipher.open(`answer ${head.id}`, response.value).then(
      (answer) => answer as Answer,
      () => ({ kind: 'interrupted', why: 'the response is from another process or program' }),
    );
  }
}
