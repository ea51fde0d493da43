/**
 * The requests of a Worker to the object of a namespace. The Worker creates them itself and copies nothing from a
 * client's request. They are signed, so an object refuses a client's request even if the application's code forwards
 * one.
 */
import { decode, encode } from '../../encoding/msgpack.ts';
import type { ServerKey } from '../../features/server-client/server-public-key.ts';
import { bufferSource } from '../../identity/crypto.ts';
import type { EncodedError, SocketRequest } from '../cluster/peer-messages.ts';
import type { CallKind } from '../namespaces/owner-calls.ts';
import { isSigned, signatureOf } from './bindings.ts';

export type ObjectAction = SocketRequest | { readonly kind: 'call'; readonly call: CallKind };

export type ObjectHead = ObjectAction & {
  readonly name: string;
  /** The server's URL without a namespace, if the sender knows it. */
  readonly url: string | null;
};

/** The body of the response to a call, and to a WebSocket request that has failed. */
export type ObjectAnswer = { readonly kind: 'done'; readonly value: unknown } | EncodedError;

const headHeader = 'flotilla-head';
const signatureHeader = 'flotilla-signature';
/** A stub delivers a request whatever its URL is. */
const objectUrl = 'https://object.invalid/';

export function objectRequest(key: ServerKey, head: ObjectHead, argument?: unknown): Request {
  const headers = {
    [headHeader]: encodeURIComponent(JSON.stringify(head)),
    [signatureHeader]: signatureOf(key, 'request', head.name),
  };
  return head.kind === 'call'
    ? new Request(objectUrl, { method: 'POST', headers, body: bufferSource(encode(argument)) })
    : new Request(objectUrl, { headers: { ...headers, upgrade: 'websocket' } });
}

/** Returns the head of a request, or null unless a Worker with this key has sent it. */
export function headOf(key: ServerKey, { headers }: Request): ObjectHead | null {
  try {
    const head = JSON.parse(decodeURIComponent(headers.get(headHeader) ?? '')) as ObjectHead;
    return isSigned(headers.get(signatureHeader) ?? '', key, 'request', head.name) ? head : null;
  } catch {
    return null;
  }
}

export const answerWith = (answer: ObjectAnswer): Response => new Response(bufferSource(encode(answer)));

export const readBody = async (message: Request | Response): Promise<unknown> =>
  decode(new Uint8Array(await message.arrayBuffer()));
