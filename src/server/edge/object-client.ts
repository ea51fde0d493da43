/**
 * Reaches the objects of namespaces from a Worker, or from another object. It holds no connection between two calls.
 */
import { invalid } from '../../arguments.ts';
import { type Clock, pause } from '../../clock.ts';
import { RaftError } from '../../errors.ts';
import { bufferSource } from '../../identity/crypto.ts';
import { retry } from '../../retry.ts';
import { messageOf } from '../hosting/catalog/server-settings.ts';
import { SocketPair } from '../backend/local-socket.ts';
import { OwnerUnavailable, repeatableCalls } from '../namespaces/attempt.ts';
import { decodeError, type SocketRequest } from '../cluster/peer-messages.ts';
import { validateName } from '../namespaces/namespaces.ts';
import type { CallArgument, CallKind, CallResult, OwnerCaller } from '../namespaces/owner-calls.ts';
import { checkedKeyOf, namespaceOf } from './bindings.ts';
import { type ObjectAction, type ObjectAnswer, objectRequest, readBody } from './object-requests.ts';
import { closeSocket, socketOf, type WorkerSocket } from './workers-runtime.ts';

export interface ObjectClientInit {
  readonly env: unknown;
  readonly binding: string;
  readonly clock: Clock;
  /** Returns the server's URL without a namespace, if it is known. */
  readonly url: () => string | null;
}

/** The delays before a repeatable request is sent again, for example to an object that a deployment has restarted. */
const retryMs = [100, 400];
/** How long a client sends nothing to an overloaded object. Its open groups would otherwise keep asking. */
const overloadPauseMs = 5000;

/** Returns whether the runtime has refused a request because the object has too many. A retry would add to them. */
const isOverload = (error: unknown): boolean =>
  (error as { readonly overloaded?: unknown } | null)?.overloaded === true;

/** @throws RaftError INVALID_ARGUMENT */
export function validateEdgeName(name: string): string {
  if (validateName(name, 'name') === '')
    throw invalid('name must not be empty: at the edge, each group has a namespace');
  return name;
}

export class ObjectClient implements OwnerCaller {
  readonly #init: ObjectClientInit;
  readonly #overloadedUntil = new Map<string, number>();

  constructor(init: ObjectClientInit) {
    this.#init = init;
  }

  call<Kind extends CallKind>(name: string, kind: Kind, argument: CallArgument<Kind>): Promise<CallResult<Kind>> {
    return this.#send(name, { kind: 'call', call: kind }, argument);
  }

  /** Opens a WebSocket to the object of a namespace. Resolves to null for an unknown link ticket. */
  async openSocket(name: string, request: SocketRequest): Promise<WorkerSocket | null> {
    return (await this.#send(name, request)) as WorkerSocket | null;
  }

  /** See `BackendInit.connect`. */
  connect(name: string): WebSocket {
    const pair = new SocketPair(this.#init.clock);
    const end = (): void => pair.terminate();
    this.openSocket(name, { kind: 'backend' })
      .then((socket) => (socket === null ? end() : bridge(pair, socket)))
      .catch(end);
    return pair.client as unknown as WebSocket;
  }

  /**
   * @throws OwnerUnavailable if the object does not respond; RaftError CLOSED with the outcome `unknown` if the request
   *   is not repeatable; TIMEOUT if the object is overloaded; INVALID_ARGUMENT if a binding is missing; the error
   *   that the object has thrown
   */
  async #send(name: string, action: ObjectAction, argument?: unknown): Promise<unknown> {
    const { env, binding, clock, url } = this.#init;
    const namespace = namespaceOf(env, binding);
    const key = await checkedKeyOf(env);
    const id = namespace.idFromName(validateEdgeName(name));
    if (clock.now() < (this.#overloadedUntil.get(name) ?? Number.NEGATIVE_INFINITY)) {
      throw new RaftError('TIMEOUT', `the object of the namespace "${name}" is overloaded: try again later`, {
        outcome: 'not-done',
      });
    }
    const isRepeatable = action.kind !== 'call' || repeatableCalls.has(action.call);
    const fail = (cause: unknown): never => {
      const message = `the object of the namespace "${name}" failed during a request: ${messageOf(cause)}`;
      const details = { outcome: 'unknown', cause } as const;
      if (isOverload(cause)) this.#overloadedUntil.set(name, clock.now() + overloadPauseMs);
      if (!isRepeatable) throw new RaftError('CLOSED', message, details);
      throw isOverload(cause)
        ? new RaftError('TIMEOUT', message, details)
        : new OwnerUnavailable('TIMEOUT', message, details);
    };
    const isTransient = (error: unknown): boolean => error instanceof OwnerUnavailable;
    const wait = (delayMs: number): Promise<void> => pause(clock, delayMs * (1 + clock.random() / 2));
    const attempt = (): Promise<ObjectAnswer> => {
      const request = objectRequest(key, { ...action, name, url: url() }, argument);
      // A stub that has failed stays broken, so each attempt gets a new one.
      return namespace.get(id).fetch(request).then(answerOf).catch(fail);
    };
    const answer = await retry({ delaysMs: retryMs, wait, isTransient }, attempt);
    if (answer.kind === 'error') throw decodeError(answer);
    return answer.value;
  }
}

async function answerOf(response: Response): Promise<ObjectAnswer> {
  if (response.status === 101) return { kind: 'done', value: socketOf(response) };
  if (response.status !== 200) throw new Error(`status ${response.status}, ${await response.text()}`);
  return (await readBody(response)) as ObjectAnswer;
}

/** Connects the server's end of a pair to a WebSocket. The client sends nothing before the object's welcome. */
function bridge(pair: SocketPair, socket: WorkerSocket): void {
  socket.binaryType = 'arraybuffer';
  socket.accept();
  socket.addEventListener('message', ({ data }: MessageEvent<string | ArrayBuffer>) =>
    pair.send(typeof data === 'string' ? data : new Uint8Array(data)),
  );
  for (const type of ['close', 'error']) socket.addEventListener(type, () => pair.terminate());
  pair.on('message', (data: Uint8Array, isBinary: boolean) => {
    if (socket.readyState === pair.OPEN) socket.send(isBinary ? bufferSource(data) : new TextDecoder().decode(data));
  });
  pair.once('close', () => closeSocket(socket));
  if (pair.readyState !== pair.OPEN) closeSocket(socket);
}
