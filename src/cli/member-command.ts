/** `flotilla member`: runs always-on members until a termination signal arrives, and logs their events. */
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { listOfFlag } from '../../signaling-server/operations/ice-servers-flag.ts';
import { RaftError } from '../errors.ts';
import type { TimingOptions } from '../member/timing-option.ts';
import { AlwaysOn, type AlwaysOnEvent } from './always-on.ts';
import { type Log, logTo, openDatabase, serveMetrics } from './command-line.ts';
import { requirePackages } from '../optional-package.ts';
import type { IceServer } from '../transport/network/connection.ts';
import { checkServers, openNodeHost } from '../node/open-node-host.ts';
import { timingIn } from './timing-flags.ts';

export interface MemberCommandOptions extends TimingOptions {
  readonly data: string;
  readonly json?: boolean;
  readonly keepVote?: boolean;
  readonly iceServers?: string;
  readonly metricsPort?: number;
  readonly metricsHost: string;
}

/** How long the process waits for its links to close, in milliseconds. They retransmit their final message for 2 s. */
const maxClosingMs = 5000;

/**
 * Runs the members until `ending` aborts or no group is left.
 * @param ending requests a graceful shutdown; it may abort at any time
 * @returns the exit status: 0 after a requested shutdown, 1 if no group is left
 */
export async function runMembers(
  invites: readonly string[],
  options: MemberCommandOptions,
  ending: AbortSignal,
): Promise<number> {
  const { data: directory, json = false, metricsPort, metricsHost } = options;
  const timing = timingIn(options);
  const log = logTo(json);
  const logShutdown = (): void => {
    const signal = String(ending.reason);
    log({ event: 'closing', signal }, `shutting down after ${signal}`);
  };
  if (ending.aborted) logShutdown();
  else ending.addEventListener('abort', logShutdown, { once: true });
  await requirePackages('a member in Node', {
    'classic-level': () => import('classic-level'),
    'node-datachannel': () => import('node-datachannel'),
  });
  const iceServers = options.iceServers === undefined ? undefined : watchedServers(options.iceServers, log);
  const database = await openDatabase(directory, log, ending);
  if (database === null) return 0;
  try {
    const host = await openNodeHost({ database, iceServers });
    const members = await AlwaysOn.start(
      host,
      invites,
      (event) => log(event, describe(event)),
      ending,
      options.keepVote,
      timing,
    );
    await run(members, log, metricsPort, metricsHost);
  } finally {
    await database.close();
  }
  const status = ending.aborted ? 0 : 1;
  // The process normally exits once all links are closed. This timer is only a fallback.
  setTimeout(() => process.exit(status), maxClosingMs).unref();
  return status;
}

async function run(members: AlwaysOn, log: Log, metricsPort: number | undefined, metricsHost: string): Promise<void> {
  let metrics: Server | null = null;
  try {
    if (metricsPort !== undefined) {
      metrics = await serveMetrics(members, metricsPort, metricsHost);
      const { port } = metrics.address() as AddressInfo;
      log({ event: 'metrics', port }, `metrics at http://${metricsHost}:${port}/metrics`);
    }
    await members.ended;
  } finally {
    metrics?.close();
    await members.close();
  }
}

/**
 * Returns a function that re-reads the STUN and TURN servers from a file for each new connection, so that credentials
 * can be rotated without a restart. If a later read fails, the previous servers are used.
 * @throws Error if the first read fails
 */
export function watchedServers(file: string, log: Log): () => readonly IceServer[] {
  let servers = readIceServers(file);
  let problem = '';
  return () => {
    try {
      servers = readIceServers(file);
      problem = '';
    } catch (error) {
      const { message } = error as Error;
      if (message !== problem) log({ event: 'ice-servers', message }, `keeping the previous ICE servers: ${message}`);
      problem = message;
    }
    return servers;
  };
}

function readIceServers(file: string): readonly IceServer[] {
  const iceServers = listOfFlag(file) as IceServer[];
  try {
    checkServers({ iceServers });
    return iceServers;
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new RaftError('INVALID_ARGUMENT', `--ice-servers cannot be read from ${file}: ${reason}`, { cause });
  }
}

const roles = {
  joining: 'is waiting to be admitted by a member',
  learner: 'replicates the log as a non-voter',
  voter: 'is a voter',
  leader: 'is the leader',
} as const;

function describe(event: AlwaysOnEvent): string {
  const group = `group ${event.group}:`;
  if (event.event === 'stopped') return `${group} stopped (${event.code}): ${event.message}`;
  if (event.event === 'recovered') return `${group} rejoining after a forced recovery: ${event.message}`;
  const { role, members, voters, connected, problem } = event;
  const text = `${group} ${roles[role]}; members: ${members}, voters: ${voters}, connected peers: ${connected}`;
  return problem === null ? text : `${text}; ${problem}`;
}
