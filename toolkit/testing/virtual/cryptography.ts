/**
 * Patches Web Crypto to count its pending calls. They take real time, so virtual time is paused while any is pending;
 * otherwise timeouts would expire during key derivation on a busy machine.
 */
const { subtle } = crypto;
const names = [
  'decrypt',
  'deriveBits',
  'digest',
  'encrypt',
  'exportKey',
  'generateKey',
  'importKey',
  'sign',
  'verify',
] as const;
let pending = 0;

for (const name of names) {
  const call = subtle[name].bind(subtle) as (...all: readonly unknown[]) => Promise<unknown>;
  const counted = async (...all: readonly unknown[]): Promise<unknown> => {
    pending++;
    try {
      return await call(...all);
    } finally {
      pending--;
    }
  };
  Object.defineProperty(subtle, name, { configurable: true, value: counted });
}

export const isCryptographyPending = (): boolean => pending > 0;
