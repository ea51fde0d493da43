/**
 * Terminates TLS for another project's server, as a process: `tls-proxy.ts CERTIFICATE KEY PORT TARGET_PORT`. It uses
 * Node's TLS, as Flotilla's servers do, so that every handshake takes the same number of round trips.
 */
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { pipeline } from 'node:stream';
import { createServer } from 'node:tls';

const [certificate = '', key = '', port = '', targetPort = ''] = process.argv.slice(2);

createServer({ cert: readFileSync(certificate), key: readFileSync(key), noDelay: true }, (client) => {
  const target = connect({ host: '127.0.0.1', port: Number(targetPort), noDelay: true });
  pipeline(client, target, client, () => undefined);
}).listen(Number(port), () => console.log('listening'));
