/** Without 0, 1, I and O, which look alike. */
const alphabet = '23456789ABCDEFGHJKLMNPQRSTUVWXYZ';

export const newCode = (): string =>
  Array.from(crypto.getRandomValues(new Uint8Array(6)), (byte) => alphabet[byte % alphabet.length]).join('');

/** The code stays in the page's address, so that a reload returns to the quiz. */
export const savedCode = (): string => location.hash.slice(1);
export const saveCode = (code: string): void => history.replaceState(null, '', `#${code}`);
