/** `flotilla serve`: its options, and its log. */
import { once } from 'node:events';
import { statSync } from 'node:fs';
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { resolve } from 'node:path';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { missingIceServers } from '../../signaling-server/ice-servers.ts';
import { extraOptions, type ExtraValues, loadExtras } from '../../signaling-server/operations/command.ts';
import { RaftError } from '../errors.ts';
import type { TimingOptions } from '../member/timing-option.ts';
import { isSignalingAddress } from '../identity/invite.ts';
import { requirePackages } from '../optional-package.ts';
import { parsePort, finish, type Log, loggerTo, logLevels, logTo, openDatabase, serveMetrics } from './command-line.ts';
import { endSignal } from './end-signal.ts';
import { openSite } from '../server/node/static/application-files.ts';
import type { ServerSettings } from '../server/hosting/catalog/server-settings.ts';
import { addTimingFlags, timingIn } from './timing-flags.ts';
import { DirectoryStore } from '../server/stores/directory-store.ts';
import { validateMountPath } from '../server/namespaces/http-options.ts';
import type { NamespaceStore } from '../server/namespaces/namespace-store.ts';
import { nodePlatform } from '../server/node/node-platform.ts';
import type { PostgresOption } from '../server/stores/postgres/postgres-option.ts';
import { describeEvent, problemLog, type ServerLog } from '../server/namespaces/problem-log.ts';
import { defaultDirectory, settingsOf } from '../server/server-options.ts';
import type { AdminRequest } from '../server/node/admin-requests.ts';
import type { ServerInit } from './standalone-server.ts';
import { postgresIn, type StoreOptions, storeOptions, suggestFor } from './store-options.ts';

export interface ServeOptions
  extends
    StoreOptions,
    TimingOptions,
    Pick<ExtraValues, 'allowedOrigins' | 'iceServers' | 'tokenFile' | 'trustProxy' | 'tlsCert' | 'tlsKey'> {
  readonly port: number;
  readonly host?: string;
  readonly url?: string;
  readonly mountPath?: string;
  readonly data: string;
  readonly files?: string;
  readonly json?: boolean;
  readonly logLevel?: (typeof logLevels)[number];
  readonly metricsPort?: number;
  readonly metricsHost: string;
  readonly maxGroups: number;
  readonly maxGroupMb: number;
  readonly snapshotThreshold?: number;
  readonly closeAfter: number;
  readonly hibernateAfter?: number;
  readonly forgetAfter?: number;
  readonly backup?: string;
  readonly backupEvery: number;
  readonly backupKeep: number;
  readonly keepVote?: boolean;
  readonly list?: boolean;
  readonly delete?: string;
  readonly name?: string;
  readonly recover?: string;
  readonly restore?: string;
}

/** The options shared with `flotilla-signaling`. */
const shared: ReadonlySet<string> = new Set([
  'allowed-origins',
  'ice-servers',
  'token-file',
  'trust-proxy',
  'tls-cert',
  'tls-key',
]);

function parseAmount(text: string): number {
  const amount = Number(text);
  if (text !== '' && amount > 0 && Number.isFinite(amount)) return amount;
  throw new InvalidArgumentError('It must be a number above 0.');
}

function parseCount(text: string): number {
  const count = Number(text);
  if (Number.isSafeInteger(count) && count >= 1) return count;
  throw new InvalidArgumentError('It must be a whole number of at least 1.');
}

function parseIdleSeconds(text: string): number {
  if (Number(text) >= 0.1) return Number(text);
  throw new InvalidArgumentError('It must be a number of at least 0.1.');
}

function parseAddress(text: string): string {
  const address = text.replace(/\/$/, '');
  if (isSignalingAddress(address) && !/[?#]/.test(address)) return address;
  throw new InvalidArgumentError('It must be an address such as wss://sync.example.org.');
}

export function addServe(program: Command): void {
  const command = program
    .command('serve')
    .summary('runs a signaling server and a persistent member of every group, on one port')
    .description(
      'Connects browsers and hosts their groups, so that the data stays available when all tabs are closed. Browsers ' +
        'without WebRTC connect over WebSocket. Prints the address for the `server` option of createGroup and openRoom.',
    )
    .addOption(
      new Option('--port <n>', 'the port to listen on; 0 picks a free one')
        .default(8080)
        .env('PORT')
        .argParser(parsePort),
    )
    .option('--host <address>', 'the interface to listen on (default: all with --url, otherwise loopback)')
    .addOption(
      new Option(
        '--url <address>',
        'the public address that pages connect to, such as wss://sync.example.org',
      ).argParser(parseAddress),
    )
    .option('--mount-path <path>', 'the path at which requests arrive, if a proxy rewrites the path of --url')
    .option('--data <directory>', 'the directory for its keys, logs and snapshots', defaultDirectory)
    .option('--files <directory>', "serve the application's static files from this directory")
    .option('--json', 'log one line of JSON for each event; with --list, print JSON')
    .addOption(
      new Option('--log-level <level>', 'also log the events of the groups, from this level up').choices(logLevels),
    )
    .addOption(
      new Option('--metrics-port <n>', 'serve /metrics, and /readyz with its causes, on this port').argParser(
        parsePort,
      ),
    )
    .option('--metrics-host <address>', 'the address for --metrics-port', '127.0.0.1');
  for (const option of storeOptions()) command.addOption(option);
  for (const option of extraOptions(Number)) if (shared.has(option.name())) command.addOption(option);
  addTimingFlags(command);
  const amounts = [
    new Option('--max-groups <n>', 'maximum number of groups per token, or in total without tokens').default(10_000),
    new Option('--max-group-mb <n>', 'maximum size of a group on disk, in megabytes').default(256),
    new Option('--close-after <seconds>', 'how long a group stays loaded without clients').default(30),
    new Option('--forget-after <days>', 'delete groups that no client has opened for this many days (default: never)'),
    new Option('--backup-every <hours>', 'the interval between backups of a group that changes').default(24),
    new Option('--backup-keep <n>', 'number of backups to retain per group').default(7),
  ];
  for (const option of amounts) command.addOption(option.argParser(parseAmount));
  command
    .option(
      '--hibernate-after <seconds>',
      'unload a namespace whose pages are idle for this long (default: never)',
      parseIdleSeconds,
    )
    .option(
      '--snapshot-threshold <entries>',
      'compact the log of a group after this many entries; with 1000, newcomers start sooner (default: 10000)',
      parseCount,
    )
    .option('--backup <directory>', 'back up all groups and the keys of the server to this directory')
    .option('--no-keep-vote', 'hand each group to a connected browser when shutting down, to retire this server')
    .option('--list', 'list the groups of all namespaces')
    .option('--delete <group-or-name>', 'delete a group, or all groups of a namespace')
    .option('--name <name>', 'the namespace that --list, --delete, --recover or --restore applies to')
    .option('--recover <group>', 'tell the running server to force-recover a group that has lost its quorum')
    .option(
      '--restore <file>',
      'roll one group of the running server back to this backup file; given a backup directory, restore the whole server',
    )
    .addHelpText('after', '\nExit status: 0 after SIGTERM or SIGINT, 2 if it could not start.')
    .action((options: ServeOptions) => finish(() => run(options, command.getOptionValueSource('data') !== 'default')));
}

/** How long the process waits for its links to close before it exits anyway, in milliseconds. */
const maxClosingMs = 5000;
const hourMs = 3_600_000;

function adminRequestIn({ list, json, delete: target, recover, restore, name }: ServeOptions): AdminRequest | null {
  const requests: AdminRequest[] = [];
  if (list === true) requests.push({ list: json === true ? 'json' : 'table' });
  if (target !== undefined) requests.push({ delete: target });
  if (recover !== undefined) requests.push({ recover });
  if (restore !== undefined) requests.push({ restore: resolve(restore) });
  const [request, another] = requests;
  const choices = 'one of --list, --delete, --recover and --restore';
  if (another !== undefined) throw new RaftError('INVALID_ARGUMENT', `pass only ${choices}`);
  if (request === undefined && name !== undefined) throw new RaftError('INVALID_ARGUMENT', `--name needs ${choices}`);
  return request === undefined ? null : { ...request, ...(name !== undefined && { name }) };
}

/** Opens the store of a server. Returns null if `ending` aborts first. */
async function openStore(
  store: PostgresOption | null,
  init: ServerInit,
  log: Log,
  ending: AbortSignal,
): Promise<NamespaceStore | null> {
  if (store !== null) {
    const { openPostgres } = await import('../server/stores/postgres/open-postgres.ts');
    return openPostgres(store, { clock: nodePlatform().clock, log: init.log });
  }
  const database = await openDatabase(init.data, log, ending);
  return database && DirectoryStore.open(database);
}

/** @param hasData whether `--data` was passed */
async function run(options: ServeOptions, hasData: boolean): Promise<number> {
  const request = adminRequestIn(options);
  const postgres = await postgresIn(options);
  if (postgres !== null && options.moveTo !== undefined) {
    if (request !== null) throw new RaftError('INVALID_ARGUMENT', 'run --move-to by itself, without another operation');
    const { runMove } = await import('./admin-command.ts');
    return runMove(resolve(options.data), postgres);
  }
  if (postgres !== null && hasData) {
    const remedy = 'pass only one, or move the directory with --move-to';
    throw new RaftError(
      'INVALID_ARGUMENT',
      `--data and --postgres (or FLOTILLA_POSTGRES_URL) are two stores: ${remedy}`,
    );
  }
  const settings = { ...settingsIn(options), ...(postgres && { suggest: suggestFor(postgres) }) };
  if (request !== null) {
    const { runAdminCommand } = await import('./admin-command.ts');
    return runAdminCommand(request, settings, postgres);
  }
  const ending = endSignal();
  // Ignore errors on stdout: a closed log pipe must not interrupt the leadership transfer at shutdown.
  process.stdout.removeAllListeners('error').on('error', () => undefined);
  if (postgres === null) await requirePackages('a server', { 'classic-level': () => import('classic-level') });
  const log = logTo(options.json === true);
  log({ event: 'starting' }, 'starting');
  const { startServer } = await import('./standalone-server.ts');
  const init = { ...settings, ...(await initOf(options, log)) };
  const store = await openStore(postgres, init, log, ending);
  if (store === null) return 0;
  const server = await startServer(store, init);
  let metrics: Server | undefined;
  try {
    log({ event: 'listening', address: server.address }, `listening; connect with server: '${server.address}'`);
    if (options.iceServers === undefined) {
      const message = missingIceServers('--ice-servers');
      log({ event: 'no-ice-servers', message }, message);
    }
    if (options.metricsPort !== undefined) {
      metrics = await serveMetrics(server.members, options.metricsPort, options.metricsHost, server.monitoring);
      const { port } = metrics.address() as AddressInfo;
      log({ event: 'metrics', port }, `metrics at http://${options.metricsHost}:${port}/metrics`);
    }
    if (!ending.aborted) await once(ending, 'abort');
    const signal = String(ending.reason);
    log({ event: 'closing', signal }, `shutting down after ${signal}`);
  } finally {
    await server.close();
    metrics?.close().closeAllConnections();
  }
  // The process normally exits once all links are closed. This timer is only a fallback.
  setTimeout(() => process.exit(0), maxClosingMs).unref();
  return 0;
}

const isFolder = (path: string): boolean => statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;

async function initOf(options: ServeOptions, log: Log): Promise<Omit<ServerInit, keyof ServerSettings>> {
  // Omit `metricsPort`, or `loadExtras` would start the separate metrics endpoint of `flotilla-signaling`.
  const { metricsPort: _, ...given } = options;
  const { port, url, files, allowedOrigins = null, tokenFile } = options;
  if (files !== undefined && !isFolder(files)) {
    throw new RaftError('INVALID_ARGUMENT', `--files: ${resolve(files)} is not a directory`);
  }
  const host = options.host ?? (url === undefined ? '127.0.0.1' : '::');
  const logProblem: ServerLog = (event) => {
    const { name, subject, problem: advice } = event;
    log(
      { event: advice === null ? 'settled' : 'advice', ...(name && { name }), subject, advice },
      describeEvent(event),
    );
  };
  const logOwnProblem = problemLog(logProblem, '');
  const extras = await loadExtras({ ...given, redisPrefix: '', redisTtlMs: 0 }, (problem) =>
    logOwnProblem('certificate', problem && `keeping the previous certificate: ${problem}`),
  );
  if (url !== undefined && allowedOrigins === null && tokenFile === undefined) {
    logOwnProblem(
      'access',
      'any website can store groups here: restrict that with --allowed-origins, or use --token-file',
    );
  }
  const secrets = [
    options.postgres === undefined ? options.data : undefined,
    options.backup,
    tokenFile,
    // The file can contain TURN credentials.
    options.iceServers,
    options.tlsCert,
    options.tlsKey,
  ].filter((path) => path !== undefined);
  return {
    url,
    mountPath: options.mountPath && validateMountPath(options.mountPath, '--mount-path'),
    files:
      files === undefined ? undefined : await openSite(files, secrets, (problem) => logOwnProblem('files', problem)),
    signaling: { host, port, allowedOrigins, ...extras.options },
    log: logProblem,
    logger: options.logLevel && loggerTo(log, options.logLevel),
  };
}

function settingsIn(options: ServeOptions): Omit<ServerSettings, 'logProblem'> {
  const { backup, forgetAfter, snapshotThreshold, hibernateAfter = Infinity } = options;
  const timing = timingIn(options);
  return settingsOf({
    store: { directory: options.data },
    keepVote: options.keepVote ?? true,
    ...(timing && { timing }),
    maxGroups: options.maxGroups,
    maxGroupBytes: options.maxGroupMb * 1e6,
    ...(snapshotThreshold !== undefined && { snapshotThreshold }),
    closeAfterMs: options.closeAfter * 1000,
    hibernateAfterMs: hibernateAfter * 1000,
    ...(forgetAfter !== undefined && { forgetAfterMs: forgetAfter * 24 * hourMs }),
    ...(backup !== undefined && {
      backup: { directory: backup, everyMs: options.backupEvery * hourMs, keep: options.backupKeep },
    }),
  });
}
