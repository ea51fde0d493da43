/** The server's link cipher. Node's OpenSSL matches the output of the pages' cipher, and is faster for long data. */
import { chacha20poly1305 } from '@noble/ciphers/chacha.js';
import { createCipheriv, createDecipheriv, getCiphers } from 'node:crypto';
import type { LinkCipher } from '../../../transport/socket/message-cipher.ts';

const algorithm = 'chacha20-poly1305';
const tagBytes = 16;
const options = { authTagLength: tagBytes };

/** Below this size, setting up OpenSSL's cipher takes longer than encrypting in JavaScript. */
const minNativeBytes = 1024;

const openSsl: LinkCipher = (key, nonce) => ({
  encrypt(message) {
    const encryption = createCipheriv(algorithm, key, nonce, options);
    return Buffer.concat([encryption.update(message), encryption.final(), encryption.getAuthTag()]);
  },
  decrypt(encrypted) {
    const decryption = createDecipheriv(algorithm, key, nonce, options);
    decryption.setAuthTag(encrypted.subarray(-tagBytes));
    const message = decryption.update(encrypted.subarray(0, -tagBytes));
    decryption.final();
    return message;
  },
});

const cipherFor = ({ byteLength }: Uint8Array): LinkCipher =>
  byteLength < minNativeBytes ? chacha20poly1305 : openSsl;

const cipher: LinkCipher = (key, nonce) => ({
  encrypt: (message) => cipherFor(message)(key, nonce).encrypt(message),
  decrypt: (encrypted) => cipherFor(encrypted)(key, nonce).decrypt(encrypted),
});

/** Undefined if this build of Node lacks the algorithm, as in FIPS mode. */
export const nativeCipher: LinkCipher | undefined = getCiphers().includes(algorithm) ? cipher : undefined;
