/** The link cipher from Node's OpenSSL. It produces the same bytes as the pages' cipher, in a fraction of the time. */
import { createCipheriv, createDecipheriv, getCiphers } from 'node:crypto';
import type { LinkCipher } from '../../transport/socket/message-seal.ts';

const algorithm = 'chacha20-poly1305';
const tagBytes = 16;
const options = { authTagLength: tagBytes };

const cipher: LinkCipher = (key, nonce) => ({
  encrypt(message) {
    const encryption = createCipheriv(algorithm, key, nonce, options);
    return Buffer.concat([encryption.update(message), encryption.final(), encryption.getAuthTag()]);
  },
  decrypt(sealed) {
    const decryption = createDecipheriv(algorithm, key, nonce, options);
    decryption.setAuthTag(sealed.subarray(-tagBytes));
    const message = decryption.update(sealed.subarray(0, -tagBytes));
    decryption.final();
    return message;
  },
});

/** Undefined if this build of Node lacks the algorithm, as in FIPS mode. */
export const nativeCipher: LinkCipher | undefined = getCiphers().includes(algorithm) ? cipher : undefined;
