/**
 * The command-line options for optional features: tokens, proxies, TLS, Redis, metrics and logging. A feature's npm
 * dependency is loaded only if its option is given.
 */
import { InvalidArgumentError, Option } from 'commander';
import { checkVersion, type OptionalPeer } from '../optional-peers.ts';
import type { ServerEvent, SignalingServerOptions } from '../options.ts';
import type { SignalingServer } from '../server.ts';
import { readIceServersFlag } from './ice-servers-flag.ts';
import { escapeLine, writeLines } from './output.ts';
import { createTlsServer, type ReloadListener } from './tls-server.ts';
import { readTokenFile } from './token-file.ts';

export interface ExtraValues {
  readonly allowedOrigins?: readonly string[];
  readonly iceServers?: string;
  readonly tokenFile?: string;
  readonly trustProxy?: readonly string[];
  readonly tlsCert?: string;
  readonly tlsKey?: string;
  readonly redis?: string;
  readonly redisPrefix: string;
  readonly redisTtlMs: number;
  readonly metricsPort?: number;
  readonly metricsHost?: string;
  readonly logLevel?: string;
}

const list = (text: string): string[] => text.split(',').map((item) => item.trim());

/**
 * Returns the definitions of the command-line options for optional features.
 * @param wholeNumber parses the value of an integer option
 */
export function extraOptions(wholeNumber: (text: string) => number): Option[] {
  return [
    new Option(
      '--allowed-origins <list>',
      'comma-separated origins that may connect, such as https://example.org or https://*.example.org',
    ).argParser(list),
    new Option(
      '--ice-servers <urls-or-file>',
      'what pages use to connect across networks: comma-separated STUN URLs, or a JSON file of STUN and TURN servers',
    ),
    new Option('--token-file <file>', 'file of accepted bearer tokens, one per line'),
    new Option(
      '--trust-proxy <list>',
      'proxies trusted for X-Forwarded-For: addresses, CIDR ranges or loopback',
    ).argParser(list),
    new Option('--tls-cert <file>', 'TLS certificate chain (PEM); reloaded on SIGHUP'),
    new Option('--tls-key <file>', 'TLS private key (PEM)'),
    new Option('--redis <url>', 'share topics with other servers through Redis: redis://host:port'),
    new Option('--redis-prefix <text>', 'prefix of all Redis keys and channels').default('flotilla:'),
    new Option('--redis-ttl-ms <n>', 'heartbeat timeout of a server').default(15_000).argParser(wholeNumber),
    new Option('--metrics-port <n>', 'port for Prometheus metrics at /metrics').argParser(wholeNumber),
    new Option(
      '--metrics-host <address>',
      'address for --metrics-port, which has no authentication (default: 127.0.0.1)',
    ),
    new Option('--log-level <level>', 'write JSON logs of this level and above to stdout').choices([
      'debug',
      'info',
      'warn',
      'error',
    ]),
  ];
}

export interface Extras {
  readonly options: Partial<SignalingServerOptions>;
  /**
   * Starts the features that need the running server, such as the metrics endpoint. Call it once the server is
   * listening.
   */
  readonly started: (server: SignalingServer) => Promise<void>;
}

const logReload: ReloadListener = (problem) => {
  if (problem === null) writeLines(process.stdout, 'Reloaded the TLS certificate');
  else writeLines(process.stderr, `Cannot reload the TLS certificate, keeping the previous one: ${problem}`);
};

/**
 * Loads the optional features selected on the command line, and returns the server options that enable them.
 * @throws Error that names the invalid option, or the package to install
 */
export async function loadExtras(
  values: ExtraValues,
  certificateReloaded: ReloadListener = logReload,
): Promise<Extras> {
  const { tokenFile, trustProxy, tlsCert, tlsKey, redis, metricsPort, metricsHost = '127.0.0.1', logLevel } = values;
  const reports: ((event: ServerEvent) => void)[] = [];
  const report = (event: ServerEvent): void => {
    for (const each of reports) each(event);
  };
  const options: { -readonly [Name in keyof SignalingServerOptions]?: SignalingServerOptions[Name] } = { report };
  let started: Extras['started'] = () => Promise.resolve();
  if (values.iceServers !== undefined) options.iceServers = readIceServersFlag(values.iceServers);
  if (tokenFile !== undefined) {
    const { acceptTokens } = await import('./tokens.ts');
    options.authorize = acceptTokens(readTokenFile(tokenFile));
  }
  if (trustProxy !== undefined) {
    const { behindProxies } = await load('--trust-proxy', 'proxy-addr', () => import('./proxies.ts'));
    options.addressOf = behindProxies(trustProxy);
  }
  if (tlsCert !== undefined || tlsKey !== undefined) {
    if (tlsCert === undefined || tlsKey === undefined)
      throw new InvalidArgumentError('--tls-cert and --tls-key must be used together');
    options.http = createTlsServer(tlsCert, tlsKey, certificateReloaded);
  }
  if (logLevel !== undefined) {
    const { pino } = await load('--log-level', 'pino', () => import('pino'));
    const { logEvents } = await import('./log.ts');
    const hooks = { streamWrite: (line: string) => `${escapeLine(line.trimEnd())}\n` };
    reports.push(logEvents(pino({ level: logLevel, base: null, timestamp: pino.stdTimeFunctions.isoTime, hooks })));
  }
  if (metricsPort !== undefined) {
    const { Metrics } = await load('--metrics-port', 'prom-client', () => import('./metrics.ts'));
    const metrics = new Metrics();
    reports.push(metrics.report);
    started = async (server) =>
      console.log(`The metrics are at ${await metrics.listen(server, metricsPort, metricsHost)}`);
  }
  if (redis !== undefined) {
    if (!/^rediss?:\/\//.test(redis))
      throw new InvalidArgumentError('--redis must be a URL such as redis://127.0.0.1:6379');
    const { openRedisTopics } = await load('--redis', '@redis/client', () => import('../redis/redis-topics.ts'));
    const { redisPrefix: prefix, redisTtlMs: ttlMs } = values;
    options.topics = await openRedisTopics({ url: redis, prefix, ttlMs, report });
  }
  return { options, started };
}

async function load<Module>(
  flag: string,
  packageName: OptionalPeer,
  importing: () => Promise<Module>,
): Promise<Module> {
  checkVersion(packageName);
  try {
    return await importing();
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== 'ERR_MODULE_NOT_FOUND') throw cause;
    throw new Error(`${flag} needs a package that is not installed: npm install ${packageName}`, { cause });
  }
}
