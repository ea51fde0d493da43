/** Validates the options of `edgeServer`, and fills in their defaults. Runs in a Worker's global scope, without I/O. */
import { type AllowedOrigins, originsProblem } from '../../../signaling-server/origins.ts';
import { completeOptions, type SignalingServerOptions } from '../../../signaling-server/options.ts';
import {
  callOptions,
  flag,
  integerInRange,
  invalid,
  orInvalid,
  text,
  validateFunction,
  validator,
  type Validators,
} from '../../arguments.ts';
import { validateLogger } from '../../host/logger.ts';
import type { ServerSettings } from '../hosting/catalog/server-settings.ts';
import { validateHibernateAfter } from '../namespaces/hibernation/hibernation.ts';
import { prefixOf, validateMountPath, validateOrigins, validateUrl } from '../namespaces/http-options.ts';
import { describeEvent, problemLog, type ServerLog } from '../namespaces/problem-log.ts';
import { serverLogOf } from '../namespaces/server-logger.ts';
import type { EdgeLimits, EdgeOptions } from './edge-server.ts';
import { cloudflareStun } from './signaling/ice-servers.ts';

type Options = EdgeOptions<unknown>;

export interface EdgeConfig extends Required<Pick<Options, 'binding' | 'addressOf' | 'log' | 'hibernateAfterMs'>> {
  /** The origin of `url`, with the scheme of a WebSocket; null if `url` is a path. */
  readonly origin: string | null;
  /** The path of `url`, without a trailing slash. */
  readonly prefix: string;
  /** The path at which requests arrive, without a trailing slash. */
  readonly mountPath: string;
  readonly authorize: Options['authorize'];
  readonly onOpen: Options['onOpen'];
  readonly machines: Options['machines'];
  readonly logger: Options['logger'];
  readonly allowedOrigins: AllowedOrigins | null;
  readonly signaling: SignalingServerOptions;
  readonly settings: Omit<ServerSettings, 'logProblem'>;
}

const placeholder = 'ws://localhost';
const positive = validator('a number above 0', (given) => typeof given === 'number' && given > 0);
const limit = integerInRange(1, 1e9);

export const edgeValidators: Validators<Options> = {
  url: validateUrl,
  mountPath: validateMountPath,
  binding: text(256),
  authorize: validateFunction,
  onOpen: validateFunction,
  machines: validateFunction,
  allowedOrigins: validateOrigins,
  addressOf: validateFunction,
  limits: callOptions<EdgeLimits>({
    maxConnections: limit,
    maxConnectionsPerAddress: limit,
    maxTopicsPerPeer: limit,
    maxPeersPerTopic: limit,
    maxMessageBytes: limit,
    maxMessagesPerSecond: limit,
    maxFaults: limit,
    handshakeMs: limit,
    pingMs: limit,
  }),
  maxGroups: positive,
  maxGroupBytes: positive,
  maxFeedBytes: positive,
  serverTime: flag,
  closeAfterMs: positive,
  hibernateAfterMs: validateHibernateAfter,
  log: validateFunction,
  logger: validateLogger,
};
const validateOptions = callOptions<Options>(edgeValidators);

// oxlint-disable-next-line no-console -- the console is the log of a Worker
const logToConsole: ServerLog = (event) => console.warn(`flotilla: ${describeEvent(event)}`);

/** @throws RaftError INVALID_ARGUMENT */
export function configOf(given: Options): EdgeConfig {
  const options = validateOptions(given);
  // Objects share 128 MB of memory, and a member keeps its log there.
  const { url = '/', allowedOrigins = null, maxGroupBytes = 32e6, maxFeedBytes } = options;
  if (maxFeedBytes !== undefined && 3 * maxFeedBytes > maxGroupBytes) {
    throw invalid(`maxFeedBytes must be at most a third of maxGroupBytes (${maxGroupBytes}): raise that as well`);
  }
  const log = serverLogOf(options, logToConsole);
  const problem = orInvalid(() => originsProblem(allowedOrigins));
  problemLog(log, '')('allowedOrigins', problem);
  const { origin } = new URL(url.replace(/^http/, 'ws'), placeholder);
  return {
    origin: url.startsWith('/') ? null : origin,
    prefix: prefixOf(url),
    mountPath: prefixOf(options.mountPath ?? url),
    binding: options.binding ?? 'GROUPS',
    authorize: options.authorize,
    onOpen: options.onOpen,
    machines: options.machines,
    allowedOrigins,
    addressOf: options.addressOf ?? (({ headers }) => headers.get('cf-connecting-ip') ?? ''),
    hibernateAfterMs: options.hibernateAfterMs ?? 10_000,
    log,
    logger: options.logger,
    // An object cannot send pings, and a hidden page may be silent for a minute.
    signaling: completeOptions({ pingMs: 60_000, iceServers: cloudflareStun, ...options.limits }),
    settings: {
      data: '',
      suggest: (operation, id, name) => `backend(env).${operation}(${JSON.stringify({ name, id })})`,
      // An object gets no notice of a shutdown, and always returns as the same member.
      keepsVote: true,
      maxGroups: options.maxGroups ?? 16,
      maxGroupBytes,
      sharesSizeLimit: true,
      maxFeedBytes,
      serverTime: options.serverTime,
      closeAfterMs: options.closeAfterMs ?? 10_000,
      forgetAfterMs: null,
      backups: null,
    },
  };
}

/** Returns the server's URL without a namespace, or null if that depends on a request and there is none. */
export function urlOf({ origin, prefix }: EdgeConfig, request?: Request): string | null {
  const known = origin ?? (request && new URL(request.url).origin.replace(/^http/, 'ws'));
  return known === undefined ? null : known + prefix;
}
