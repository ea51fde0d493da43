/** A server key as one line of text, for a platform that provides secrets as variables. */
import { makeServerKey, type ServerKey } from '../../../features/server-client/server-public-key.ts';

/** The variable from which `flotilla/edge` reads the key. */
export const keyVariable = 'FLOTILLA_KEY';

/** Generates a value for the secret `FLOTILLA_KEY`, like the command `flotilla key`. */
export async function generateKey(): Promise<string> {
  const { publicKey, privateKey } = await makeServerKey();
  return `${publicKey}.${privateKey}`;
}

/** Parses a result of `generateKey`. Returns null for any other form. Does not check that the halves are a pair. */
export function parseKey(text: string): ServerKey | null {
  const [, publicKey, privateKey] = /^([A-Za-z\d]{43})\.([\w-]{43})$/.exec(text.trim()) ?? [];
  return publicKey === undefined || privateKey === undefined ? null : { publicKey, privateKey };
}
