/** The HTTPS server for `--tls-cert` and `--tls-key`, which reloads its certificate on SIGHUP. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { createServer, type Server } from 'node:https';
import { createSecureContext } from 'node:tls';
import { InvalidArgumentError } from 'commander';
import { readTextFile } from './text-file.ts';

/**
 * Called after each attempt to reload the TLS certificate.
 * @param problem why the new files were rejected; null if the server now uses them
 */
export type ReloadListener = (problem: string | null) => void;

interface Credentials {
  readonly pem: { readonly cert: string; readonly key: string };
  readonly leaf: X509Certificate;
}

/**
 * Creates the HTTPS server. On SIGHUP it reloads both files, but keeps the previous pair if the new one is unusable.
 * @throws InvalidArgumentError if the files are not a certificate and its private key
 */
export function createTlsServer(certFile: string, keyFile: string, reloaded: ReloadListener): Server {
  let current = readCredentials(certFile, keyFile);
  const server = createServer(current.pem);
  process.on('SIGHUP', () => {
    try {
      const next = readCredentials(certFile, keyFile);
      if (isValidNow(current.leaf) && !isValidNow(next.leaf)) {
        throw new InvalidArgumentError(`--tls-cert is only valid from ${next.leaf.validFrom} to ${next.leaf.validTo}`);
      }
      server.setSecureContext(next.pem);
      current = next;
      reloaded(null);
    } catch (error) {
      reloaded(messageOf(error));
    }
  });
  return server;
}

/**
 * Reads and validates the certificate and its key. Node itself accepts empty files and a key whose type differs from
 * the certificate's, after which every handshake fails.
 */
function readCredentials(certFile: string, keyFile: string): Credentials {
  const pem = { cert: readTextFile('--tls-cert', certFile).text, key: readTextFile('--tls-key', keyFile).text };
  const leaf = parse(`--tls-cert: ${certFile} has no PEM certificate`, () => new X509Certificate(pem.cert));
  const key = parse(`--tls-key: ${keyFile} has no unencrypted PEM private key`, () => createPrivateKey(pem.key));
  if (!leaf.checkPrivateKey(key)) {
    throw new InvalidArgumentError(`--tls-key: ${keyFile} is not the key of the first certificate in ${certFile}`);
  }
  parse(`--tls-cert: ${certFile} cannot be used`, () => createSecureContext(pem));
  return { pem, leaf };
}

function parse<Value>(problem: string, read: () => Value): Value {
  try {
    return read();
  } catch (error) {
    throw new InvalidArgumentError(`${problem} (${messageOf(error)})`);
  }
}

const isValidNow = ({ validFrom, validTo }: X509Certificate): boolean =>
  Date.parse(validFrom) <= Date.now() && Date.now() <= Date.parse(validTo);

const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));
