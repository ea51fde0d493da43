/** Starts the servers of the WAN rig, each as a process in its site. All of them except coturn use TLS. */
import { join } from 'node:path';
import { createCertificate } from '../certificate.ts';
import { at } from '../pages.ts';
import { type Namespaces, typeScriptCommand } from './namespaces.ts';
import { serverAddress, turnAddress } from './network.ts';

export const stunServers: RTCIceServer[] = [{ urls: `stun:${turnAddress}:3478` }];
export const turnServers: RTCIceServer[] = [
  {
    urls: [`turn:${turnAddress}:3478?transport=udp`, `turn:${turnAddress}:3478?transport=tcp`],
    username: 'page',
    credential: 'secret',
  },
];

export class WanServers {
  /** The hash by which Chromium recognizes the servers' self-signed certificate. */
  readonly publicKeyHash: string;
  readonly #namespaces: Namespaces;
  readonly #certificate: string;
  readonly #key: string;
  #nextPort = 8000;

  constructor(namespaces: Namespaces) {
    this.#namespaces = namespaces;
    const { certificate, key, publicKeyHash } = createCertificate(namespaces.directory, serverAddress);
    this.#certificate = certificate;
    this.#key = key;
    this.publicKeyHash = publicKeyHash;
  }

  /** Starts coturn, for `stunServers` and `turnServers`. */
  async startTurn(): Promise<void> {
    const { directory } = this.#namespaces;
    const options = [
      ...[`listening-ip=${turnAddress}`, `relay-ip=${turnAddress}`, 'relay-threads=1', 'no-cli', 'no-tls', 'no-dtls'],
      ...['lt-cred-mech', 'realm=flotilla.test', 'user=page:secret', 'log-file=stdout'],
      ...[`userdb=${join(directory, 'turn.db')}`, `pidfile=${join(directory, 'turn.pid')}`],
    ];
    // Without `stdbuf`, coturn buffers its log.
    const command = ['stdbuf', '-oL', 'turnserver', '-n', ...options.map((option) => `--${option}`)];
    await this.#namespaces.start('turn', command, { ready: /Total General servers|SQLite DB connection success/ });
  }

  /** Starts the web server, and returns its URL. */
  async startWeb(): Promise<string> {
    const port = String(this.#nextPort++);
    const command = [...typeScriptCommand('scripts/shared/wan/web-server.ts'), this.#namespaces.directory, port];
    await this.#namespaces.start('server', command, { ready: /listening/ });
    return `https://${serverAddress}:${port}/`;
  }

  /** Starts `flotilla-signaling`, and returns the value of the `signaling` option. */
  async startSignaling(): Promise<string> {
    const port = this.#nextPort++;
    const command = [...typeScriptCommand('signaling-server/cli.ts'), ...this.#listenOptions(port)];
    await this.#namespaces.start('server', command, { ready: /listens on/ });
    return socketUrl(port);
  }

  /** Starts `flotilla serve`, and returns the value of the `server` option. */
  async startServe(): Promise<string> {
    const port = this.#nextPort++;
    const options = ['--json', '--url', socketUrl(port), '--data', join(this.#namespaces.directory, `data-${port}`)];
    const command = [...typeScriptCommand('toolkit/bin/cli.ts'), 'serve', ...options, ...this.#listenOptions(port)];
    const { match } = await this.#namespaces.start('server', command, { ready: /"listening","address":"([^"]+)"/ });
    return match[1] ?? '';
  }

  /**
   * Starts another project's WebSocket server behind a TLS proxy, and returns its URL.
   * @param script a Node script, relative to the repository, that reads `HOST` and `PORT` from its environment
   */
  async startBehindTls(script: string, ready: RegExp): Promise<string> {
    const port = this.#nextPort++;
    const plainPort = this.#nextPort++;
    const env = { HOST: '127.0.0.1', PORT: String(plainPort) };
    await this.#namespaces.start('server', [process.execPath, at(script)], { ready, env });
    const options = [this.#certificate, this.#key, String(port), String(plainPort)];
    const command = [...typeScriptCommand('scripts/shared/wan/tls-proxy.ts'), ...options];
    await this.#namespaces.start('server', command, { ready: /listening/ });
    return socketUrl(port);
  }

  #listenOptions(port: number): string[] {
    return ['--host', serverAddress, '--port', String(port), '--tls-cert', this.#certificate, '--tls-key', this.#key];
  }
}

const socketUrl = (port: number): string => `wss://${serverAddress}:${port}`;
