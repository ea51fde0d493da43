/** Helpers shared by the subcommands of `flotilla`. */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { setTimeout as pause } from 'node:timers/promises';
import { InvalidArgumentError } from 'commander';
import { writeLines } from '../../signaling-server/operations/output.ts';
import { RaftError } from '../errors.ts';
import type { LogFields, Logger } from '../host/logger.ts';
import { LevelDatabase } from '../storage/key-value/leveldb.ts';
import type { FlotillaServer } from '../server/flotilla-server.ts';
import type { AlwaysOn } from './always-on.ts';
import { prometheusContentType, prometheusText } from '../node/prometheus.ts';

export const failure = 2;

/** Runs a command and sets the exit status that it returns. If it throws, prints the message and sets status 2. */
export async function finish(command: () => Promise<number>): Promise<void> {
  try {
    process.exitCode = await command();
  } catch (error) {
    writeLines(process.stderr, error instanceof Error ? error.message : String(error));
    process.exitCode = failure;
  }
}

export function parsePort(text: string): number {
  const port = Number(text);
  if (/^\d+$/.test(text) && port <= 65_535) return port;
  throw new InvalidArgumentError('It must be a number from 0 to 65535.');
}

/** Writes a log line: `event` with `--json`, otherwise `text`. */
export type Log = (event: object, text: string) => void;

export function logTo(isJson: boolean): Log {
  return (event, text) => {
    const time = new Date().toISOString();
    writeLines(process.stdout, isJson ? JSON.stringify({ time, ...event }) : `${time} ${text}`);
  };
}

export const logLevels = ['debug', 'info', 'warn', 'error'] as const;

/** Returns a logger that writes the events at `lowest` and above to `log`. */
export function loggerTo(log: Log, lowest: keyof Logger): Logger {
  const at = (level: keyof Logger) => (fields: LogFields, message: string) => {
    if (logLevels.indexOf(level) < logLevels.indexOf(lowest)) return;
    log({ level, ...fields, message }, `${level}: ${message} ${JSON.stringify(fields)}`);
  };
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
}

/** The delay before retrying to open a database on a full disk, in milliseconds. */
const diskFullRetryMs = 5000;

/**
 * Opens the database, retrying while the disk is full, because exiting would only cause a restart loop. Returns null if
 * `ending` aborts first.
 * @throws RaftError any other error of `LevelDatabase.open`
 */
export async function openDatabase(directory: string, log: Log, ending: AbortSignal): Promise<LevelDatabase | null> {
  for (let attempt = 1; !ending.aborted; attempt++) {
    try {
      return await LevelDatabase.open(directory);
    } catch (error) {
      if (!(error instanceof RaftError) || error.code !== 'QUOTA_EXCEEDED') throw error;
      const { code, message } = error;
      if (attempt === 1) log({ event: 'waiting', code, message }, `waiting for disk space: ${message}`);
      await pause(diskFullRetryMs, undefined, { signal: ending }).catch(() => undefined);
    }
  }
  return null;
}

/** Listens on the operator's port. For a server, it also has the server's own figures, and the causes of `/readyz`. */
export async function serveMetrics(
  members: Pick<AlwaysOn, 'groups'>,
  port: number,
  host: string,
  monitoring?: Pick<FlotillaServer, 'metrics' | 'readiness'>,
): Promise<Server> {
  async function answer({ url }: IncomingMessage, response: ServerResponse): Promise<void> {
    if (url === '/metrics') {
      const text = ((await monitoring?.metrics()) ?? '') + prometheusText(members.groups);
      response.writeHead(200, { 'Content-Type': prometheusContentType }).end(text);
    } else if (url === '/readyz' && monitoring !== undefined) {
      const readiness = await monitoring.readiness();
      response.writeHead(readiness.status === 'ok' ? 200 : 503, { 'Content-Type': 'application/json' });
      response.end(`${JSON.stringify(readiness)}\n`);
    } else response.writeHead(404).end();
  }
  const server = createServer((request, response) => void answer(request, response).catch(() => response.destroy()));
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(port, host, resolve);
  });
  return server;
}
