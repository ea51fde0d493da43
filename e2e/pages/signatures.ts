/** Exposes command signature verification, so that a test can check which signatures this browser accepts. */
import { WebCryptoKeys } from '../../src/features/access-control/keys/device-keys.ts';
import { hostSigner, makeIdentity } from '../../src/identity/host-keys.ts';

export type IsSigned = (
  key: readonly number[],
  signature: readonly number[],
  text: readonly number[],
) => Promise<boolean>;

const isSigned: IsSigned = async (key, signature, text) => {
  const keys = new WebCryptoKeys(await hostSigner(await makeIdentity()));
  return new Promise((resolve) => {
    keys.check(Uint8Array.from(key), Uint8Array.from(signature), Uint8Array.from(text), (by) => resolve(by !== null));
  });
};

Object.assign(globalThis, { isSigned });
