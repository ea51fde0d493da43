/** Validates the options of `signalingWorker`, and fills in their defaults. Runs in a Worker's global scope. */
import {
  completeOptions,
  defaultSignalingServerOptions,
  type SignalingServerOptions,
} from '../../../../signaling-server/options.ts';
import { originsProblem } from '../../../../signaling-server/origins.ts';
import {
  callOptions,
  integerInRange,
  orInvalid,
  orNull,
  validateFunction,
  type Validators,
} from '../../../arguments.ts';
import type { ProblemLog } from '../../hosting/catalog/server-settings.ts';
import { validateOrigins } from '../../namespaces/http-options.ts';
import { describeEvent, problemLog } from '../../namespaces/problem-log.ts';
import { cloudflareStun } from './ice-servers.ts';
import type { SignalingWorkerLimits, SignalingWorkerOptions } from './signaling-worker.ts';

type Options = SignalingWorkerOptions<unknown>;

export interface SignalingConfig extends Omit<Options, 'limits'> {
  readonly signaling: SignalingServerOptions;
  readonly maxDailyRequestsPerAddress: number;
  readonly silentMs: number;
  readonly logProblem: ProblemLog;
}

/** This many topics of the greatest length fit into a socket's attachment of 16 KiB. */
const maxTopicsPerPeer = 32;
const limit = integerInRange(1, 1e9);

export const signalingValidators: Validators<Options> = {
  allowedOrigins: orNull(validateOrigins),
  authorize: validateFunction,
  limits: callOptions<SignalingWorkerLimits>({
    maxDailyRequestsPerAddress: limit,
    maxConnections: limit,
    maxConnectionsPerAddress: limit,
    maxTopicsPerPeer: integerInRange(1, maxTopicsPerPeer),
    maxPeersPerTopic: limit,
    maxMessageBytes: limit,
    maxMessagesPerSecond: limit,
    maxFaults: limit,
    handshakeMs: limit,
    silentMs: limit,
  }),
};

/** @throws RaftError INVALID_ARGUMENT */
export function configOf(given: Options): SignalingConfig {
  const { limits = {}, ...access } = callOptions<Options>(signalingValidators)(given);
  const { maxDailyRequestsPerAddress = 10_000, silentMs = 180_000, ...shared } = limits;
  // oxlint-disable-next-line no-console -- the console is the log of a Worker
  const logProblem = problemLog((event) => console.warn(`flotilla: ${describeEvent(event)}`), '');
  const problem = orInvalid(() => originsProblem(access.allowedOrigins ?? null));
  logProblem('allowedOrigins', problem);
  const signaling = completeOptions({
    maxConnectionsPerAddress: 256,
    maxTopicsPerPeer,
    iceServers: cloudflareStun,
    pingMs: silentMs,
    // Saved times must be valid in the object's next instance.
    clock: { ...defaultSignalingServerOptions.clock, now: () => Date.now() },
    ...shared,
  });
  return { ...access, signaling, maxDailyRequestsPerAddress, silentMs, logProblem };
}
