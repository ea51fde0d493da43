/** Reads the server key and the Durable Object namespace from a Worker's `env`, and derives secrets from the key. */
import { Buffer } from 'node:buffer';
import { createHmac, timingSafeEqual } from 'node:crypto';
import { invalid } from '../../arguments.ts';
import type { RaftError } from '../../errors.ts';
import { openFromPage, encryptForServer, type ServerKey } from '../../features/server-client/server-public-key.ts';
import { keyVariable, parseKey } from '../hosting/catalog/key-secret.ts';
import type { ObjectNamespace } from './workers-runtime.ts';

/** The length of a signature in base64url, which is 132 bits. */
const signatureLength = 22;

const bindingOf = (env: unknown, name: string): unknown => (Object(env) as Readonly<Record<string, unknown>>)[name];

const keyError = (problem: 'missing' | 'malformed'): RaftError =>
  invalid(
    `the Worker's secret ${keyVariable} is ${problem}. Create it with \`npx flotilla key --file .dev.vars\` for ` +
      `development, or with \`npx flotilla key | npx wrangler secret put ${keyVariable}\` for a deployment`,
  );

/** @throws RaftError INVALID_ARGUMENT if the secret is missing or has the wrong form */
export function keyOf(env: unknown): ServerKey {
  const secret = bindingOf(env, keyVariable);
  const key = typeof secret === 'string' ? parseKey(secret) : null;
  if (key === null) throw keyError(secret === undefined ? 'missing' : 'malformed');
  return key;
}

/** The last key that was found to be a pair. Requests can share this value, but not a pending promise. */
let checked: ServerKey | null = null;

/** Like `keyOf`, and also checks that both halves of the key belong together. */
export async function checkedKeyOf(env: unknown): Promise<ServerKey> {
  const key = keyOf(env);
  if (checked?.publicKey === key.publicKey && checked.privateKey === key.privateKey) return checked;
  try {
    await openFromPage(key, await encryptForServer(key.publicKey, new Uint8Array(1)));
  } catch {
    throw keyError('malformed');
  }
  return (checked = key);
}

/** @throws RaftError INVALID_ARGUMENT if the binding is missing */
export function namespaceOf(env: unknown, binding: string): ObjectNamespace {
  const namespace = bindingOf(env, binding) as Partial<ObjectNamespace> | null | undefined;
  if (typeof namespace?.idFromName === 'function') return namespace as ObjectNamespace;
  const entry = JSON.stringify({ name: binding, class_name: 'GroupObject' });
  throw invalid(`env has no Durable Object binding ${binding}: add ${entry} to durable_objects.bindings`);
}

/** What a signature is for: the Worker's requests to the object of a namespace, or that object's link tickets. */
type Purpose = 'request' | 'ticket';

export const signatureOf = ({ privateKey }: ServerKey, purpose: Purpose, name: string): string =>
  createHmac('sha256', privateKey)
    .update(`flotilla edge ${purpose} ${name}`)
    .digest('base64url')
    .slice(0, signatureLength);

/** Returns whether a text ends with the signature for a purpose and a name. */
export function isSigned(text: string, key: ServerKey, purpose: Purpose, name: string): boolean {
  const given = Buffer.from(text.slice(-signatureLength));
  return given.length === signatureLength && timingSafeEqual(given, Buffer.from(signatureOf(key, purpose, name)));
}
