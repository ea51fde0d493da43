/** What the commands of `flotilla` have in common. */
import { createServer, type Server } from 'node:http';
import { setTimeout as pause } from 'node:timers/promises';
import { InvalidArgumentError } from 'commander';
import { writeLines } from '../../signaling-server/operations/output.ts';
import { RaftError } from '../errors.ts';
import { LevelDatabase } from '../storage/leveldb.ts';
import type { AlwaysOn } from './always-on.ts';
import { prometheusContentType, prometheusText } from './prometheus.ts';

export const failure = 2;

/** Runs a command, which returns the exit status. */
export async function finish(command: () => Promise<number>): Promise<void> {
  try {
    process.exitCode = await command();
  } catch (error) {
    writeLines(process.stderr, error instanceof Error ? error.message : String(error));
    process.exitCode = failure;
  }
}

export function aPort(text: string): number {
  const port = Number(text);
  if (/^\d+$/.test(text) && port <= 65_535) return port;
  throw new InvalidArgumentError('It must be a number from 0 to 65535.');
}

/** Logs an event as JSON, or as text. */
export type Log = (event: object, text: string) => void;

export function logTo(isJson: boolean): Log {
  return (event, text) => {
    const time = new Date().toISOString();
    writeLines(process.stdout, isJson ? JSON.stringify({ time, ...event }) : `${time} ${text}`);
  };
}

/** How long to wait before a database on a full disk is opened again, in milliseconds. */
const fullMs = 5000;

/**
 * Opens a database once the disk has room: a command that ended would only be started again and again. Null when it was
 * told to end meanwhile.
 * @throws RaftError what `LevelDatabase.open` throws
 */
export async function openDatabase(directory: string, log: Log, ending: AbortSignal): Promise<LevelDatabase | null> {
  for (let attempt = 1; !ending.aborted; attempt++) {
    try {
      return await LevelDatabase.open(directory);
    } catch (error) {
      if (!(error instanceof RaftError) || error.code !== 'QUOTA_EXCEEDED') throw error;
      const { code, message } = error;
      if (attempt === 1) log({ event: 'waiting', code, message }, `waiting for disk space: ${message}`);
      await pause(fullMs, undefined, { signal: ending }).catch(() => undefined);
    }
  }
  return null;
}

export async function serveMetrics(members: Pick<AlwaysOn, 'groups'>, port: number, host: string): Promise<Server> {
  const server = createServer(({ url }, response) => {
    if (url !== '/metrics') response.writeHead(404).end();
    else response.writeHead(200, { 'Content-Type': prometheusContentType }).end(prometheusText(members.groups));
  });
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(port, host, resolve);
  });
  return server;
}
