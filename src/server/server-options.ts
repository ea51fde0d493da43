/** The options of `createServer`, their validation and their defaults. */
import type { IncomingMessage } from 'node:http';
import { resolve } from 'node:path';
import { iceServersProblem } from '../../signaling-server/ice-servers.ts';
import { type LimitName, limits, type Limits } from '../../signaling-server/options.ts';
import type { MachineDefinition } from '../machine/machine.ts';
import {
  callOptions,
  flag,
  integerInRange,
  invalid,
  text,
  validateFunction,
  validator,
  type Validator,
  type Validators,
} from '../arguments.ts';
import { type Logger, validateLogger } from '../host/logger.ts';
import { type TimingOptions, validateTiming } from '../member/timing-option.ts';
import type { IceServer } from '../transport/network/connection.ts';
import { compactionEvery, type ServerSettings } from './hosting/catalog/server-settings.ts';
import { type PostgresOption, postgres } from './stores/postgres/postgres-option.ts';
import { validateHibernateAfter } from './namespaces/hibernation/hibernation.ts';
import type { ServerLog } from './namespaces/problem-log.ts';
import { validateMountPath, validateOrigins, validateUrl } from './namespaces/http-options.ts';
import type { Authorize } from './namespaces/page-access.ts';

/** Stores all namespaces in a directory, which one process uses at a time. Requires the package `classic-level`. */
export interface DirectoryOption {
  /** The directory for the server's keys, logs and snapshots. It is created if necessary. */
  readonly directory: string;
}

/** Where and how often a server writes backups. */
export interface BackupOptions {
  /** The folder for the backups of all groups, and for the server's keys. */
  readonly directory: string;
  /** The interval between two backups of a group that changes, in milliseconds. Default: 24 hours. */
  readonly everyMs?: number;
  /** How many backups of each group are retained. Default: 7. */
  readonly keep?: number;
}

/** Options of `createServer`. All are optional. */
export interface ServerOptions {
  /**
   * The public URL that pages connect to, such as `wss://example.org/sync`. The server handles the requests below its
   * path. Given only a path, it uses the address of the attached HTTP server, which suits development. Default:
   * `/flotilla`.
   */
  readonly url?: string;
  /** The path at which requests arrive, if a proxy strips or adds a prefix. Default: the path of `url`. */
  readonly mountPath?: string;
  /** Where the data is stored: a directory, or `postgres(pool)`. Default: `{ directory: 'flotilla-data' }`. */
  readonly store?: DirectoryOption | PostgresOption;
  /** Decides whether a page may connect to a namespace, and as which user. By default every page may, anonymously. */
  readonly authorize?: Authorize;
  /**
   * Runs in the process that owns a namespace, while the namespace has a group and is in use, and after a restart if it
   * was in use before. `signal` is aborted when that ends. The groups that it opens close with `signal`, and do not
   * keep the namespace in use. If it throws, the error is logged, and it is called again with backoff.
   */
  readonly onOpen?: (name: string, signal: AbortSignal) => unknown;
  /**
   * Returns the machine of a namespace. If it has `due`, the server applies its scheduled commands without any visitor.
   * By default they wait for the next writer.
   */
  readonly machines?: (
    name: string,
  ) => Pick<MachineDefinition<unknown, never, unknown>, 'name' | 'version'> | null | undefined;
  /**
   * The origins whose pages may connect, and whose cookies `authorize` gets: a list such as
   * `['https://example.org', 'https://*.example.org']`, or a synchronous function. By default all may connect, and
   * `authorize` gets only the cookies of the server's own origin.
   */
  readonly allowedOrigins?: readonly string[] | ((origin: string) => boolean);
  /**
   * The STUN and TURN servers to announce to every accepted page, for direct links across networks. A page's own
   * `iceServers` overrides them. By default there are none, and a server that other computers can reach logs that.
   */
  readonly iceServers?: readonly IceServer[];
  /** Returns a client's IP address, for the limits per address. Default: the socket's remote address. */
  readonly addressOf?: (request: IncomingMessage) => string;
  /** The limits on connections and signaling messages. They apply to each process. */
  readonly limits?: Partial<Limits>;
  /** How many groups pages may register: per user or token with `authorize`, else in total. Default: 10,000. */
  readonly maxGroups?: number;
  /** The maximum size of a group in the store, in bytes. Default: 256 MB. */
  readonly maxGroupBytes?: number;
  /**
   * How far a change feed may lag, in bytes of log entries, before the server stops retaining the log for it. At most a
   * third of `maxGroupBytes`. Default: a quarter of `maxGroupBytes`, and at most 64 MB.
   */
  readonly maxFeedBytes?: number;
  /**
   * After how many log entries the server copies a snapshot of a group from a member, and compacts its log. With a
   * lower value, newcomers replay fewer commands, but a recovery of a rolled-back store can merge fewer. At least 1.
   * Default: 10,000.
   */
  readonly snapshotThreshold?: number;
  /**
   * Whether `time` follows the server's clock in all groups that the backend has created, as it does for machines with
   * `due`. Otherwise a pause counts as at most one day. Default: false.
   */
  readonly serverTime?: boolean;
  /** How long a group and its namespace stay loaded without clients, in milliseconds. Default: 30 seconds. */
  readonly closeAfterMs?: number;
  /**
   * How long a namespace with connected pages is idle before it hibernates, in milliseconds: it is unloaded until a
   * page or the backend needs it, and its sockets stay open. At least 100. Default: `Infinity`, which disables
   * hibernation.
   */
  readonly hibernateAfterMs?: number;
  /** Deletes the groups that no client has opened for this many milliseconds. By default none are deleted. */
  readonly forgetAfterMs?: number;
  /**
   * Whether to stay the leader at shutdown, so that a restart never waits for a browser. Pass `false` to retire the
   * server: it then hands each group to a connected page, and the group waits for that browser if it closes. Default:
   * true.
   */
  readonly keepVote?: boolean;
  /** The heartbeat interval and election timeout of the server's members. */
  readonly timing?: TimingOptions;
  /** Enables periodic backups. */
  readonly backup?: BackupOptions;
  /** Receives the server's problems and the events of its groups: pass `console` or a pino logger. */
  readonly logger?: Logger | undefined;
  /**
   * Receives only the problems that need an operator's attention, with the messages that `authorize` and `onOpen` have
   * thrown. Without `log` and `logger`, they go to `console.warn`.
   */
  readonly log?: ServerLog;
}

const positive = validator('a number above 0', (given) => typeof given === 'number' && given > 0);
const path = text(4096);
const limitValidators = Object.fromEntries(Object.keys(limits).map((name) => [name, integerInRange(1, 1e9)]));

const validateDirectory = callOptions<DirectoryOption>({ directory: path }, 'directory');

const validateStore: Validator = <Value>(given: Value, name?: string): Value => {
  // The message leaves out the value, which may be a URL with a password.
  if (typeof given !== 'object' || given === null || 'connect' in given) {
    throw invalid(`${name} must be \`{ directory }\`, or \`postgres(pool)\` with a Pool of the package pg`);
  }
  if (!('pool' in given)) return validateDirectory(given, name);
  const { pool, address, ...rest } = given as unknown as PostgresOption;
  return postgres(pool, { ...rest, address: address ?? undefined }) as Value;
};

const validateIceServerList: Validator = (given, name) => {
  const problem = iceServersProblem(given);
  if (problem !== null) throw invalid(`${name} ${problem}`);
  return given;
};

export const serverValidators: Validators<ServerOptions> = {
  url: validateUrl,
  mountPath: validateMountPath,
  store: validateStore,
  authorize: validateFunction,
  onOpen: validateFunction,
  machines: validateFunction,
  allowedOrigins: validateOrigins,
  iceServers: validateIceServerList,
  addressOf: validateFunction,
  limits: callOptions<Limits>(limitValidators as Record<LimitName, Validator>),
  maxGroups: positive,
  maxGroupBytes: positive,
  maxFeedBytes: positive,
  snapshotThreshold: integerInRange(1),
  serverTime: flag,
  closeAfterMs: positive,
  hibernateAfterMs: validateHibernateAfter,
  forgetAfterMs: positive,
  keepVote: flag,
  timing: validateTiming,
  backup: callOptions<BackupOptions>({ directory: path, everyMs: positive, keep: positive }, 'directory'),
  log: validateFunction,
  logger: validateLogger,
};

export const validateServerOptions: Validator = callOptions<ServerOptions>(serverValidators);

export const defaultUrl = '/flotilla';
export const defaultDirectory = 'flotilla-data';

/** @throws RaftError INVALID_ARGUMENT if the limits contradict each other */
export function settingsOf(options: ServerOptions): Omit<ServerSettings, 'logProblem'> {
  const { store, backup, maxGroupBytes = 256e6, maxFeedBytes, snapshotThreshold } = options;
  // The log of a lagging feed can grow to twice the limit, and the server gives up a group that is too large.
  if (maxFeedBytes !== undefined && 3 * maxFeedBytes > maxGroupBytes) {
    throw invalid(`maxFeedBytes must be at most a third of maxGroupBytes (${maxGroupBytes}): raise that as well`);
  }
  return {
    data: resolve(store !== undefined && 'directory' in store ? store.directory : defaultDirectory),
    keepsVote: options.keepVote ?? true,
    maxGroups: options.maxGroups ?? 10_000,
    maxGroupBytes,
    maxFeedBytes,
    ...(snapshotThreshold !== undefined && { compaction: compactionEvery(snapshotThreshold) }),
    serverTime: options.serverTime,
    timing: options.timing,
    closeAfterMs: options.closeAfterMs ?? 30_000,
    hibernateAfterMs: options.hibernateAfterMs,
    forgetAfterMs: options.forgetAfterMs ?? null,
    backups:
      backup === undefined
        ? null
        : { directory: resolve(backup.directory), everyMs: backup.everyMs ?? 86_400_000, kept: backup.keep ?? 7 },
  };
}
