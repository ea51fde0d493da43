/** Creates a self-signed certificate with `openssl`, for servers that Chromium visits. */
import { execFileSync } from 'node:child_process';
import { createHash, createPublicKey } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

export interface CertificateFiles {
  readonly certificate: string;
  readonly key: string;
  /** The value for Chromium's `--ignore-certificate-errors-spki-list`. */
  readonly publicKeyHash: string;
}

export function createCertificate(folder: string, host: string): CertificateFiles {
  const certificate = join(folder, 'cert.pem');
  const key = join(folder, 'key.pem');
  const request = `req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -subj /CN=${host}`;
  execFileSync('openssl', [...request.split(' '), '-keyout', key, '-out', certificate], { stdio: 'pipe' });
  const publicKey = createPublicKey(readFileSync(key)).export({ type: 'spki', format: 'der' });
  return { certificate, key, publicKeyHash: createHash('sha256').update(publicKey).digest('base64') };
}
