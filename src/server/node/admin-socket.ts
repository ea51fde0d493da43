/**
 * How the operator's commands reach the running server: through a socket in its data directory. Only file
 * permissions protect the socket: it is accessible only to the server's user.
 */
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { connect, createServer, type Server } from 'node:net';
import { join, resolve } from 'node:path';
import { json } from 'node:stream/consumers';
import { isMainThread } from 'node:worker_threads';
import { RaftError } from '../../errors.ts';
import type { RestoreResult } from '../hosting/procedures/restore.ts';
import { messageOf } from '../hosting/catalog/server-settings.ts';
import type { Operations } from '../namespaces/operations.ts';
import { type AdminRequest, runAdminRequest } from './admin-requests.ts';

type AdminResponse = { readonly done: string; readonly isComplete?: boolean } | { readonly problem: string };

/** The maximum length of a Unix socket path in bytes, on the most restrictive platform. */
const maxSocketPath = 103;

/** Returns the path of the admin socket in a data directory, or of the equivalent named pipe on Windows. */
function socketIn(directory: string): string {
  const path = join(resolve(directory), 'server.sock');
  return process.platform === 'win32' ? join('\\\\?\\pipe', path) : path;
}

/** Node would silently truncate a longer path, and the stale socket could then not be removed after a crash. */
const fitsSocket = (directory: string): boolean =>
  process.platform === 'win32' || Buffer.byteLength(socketIn(directory)) <= maxSocketPath;

/** Returns whether `listenForAdmin` is possible. A worker thread cannot set the umask that protects the socket. */
export const canListenForAdmin = (directory: string): boolean => isMainThread && fitsSocket(directory);

async function execute(server: Operations, request: AdminRequest): Promise<AdminResponse> {
  const { report, isComplete } = await runAdminRequest(server, request);
  return { done: report, isComplete };
}

/** Listens on the admin socket. Call it after opening the database, whose lock excludes other processes. */
export async function listenForAdmin(directory: string, server: Operations): Promise<Server> {
  const path = socketIn(directory);
  if (!fitsSocket(directory)) {
    throw new RaftError('INVALID_ARGUMENT', `${path} is too long for a socket: use a shorter path for --data`);
  }
  const admin = createServer({ allowHalfOpen: true }, (socket) => {
    socket.on('error', () => undefined);
    // Reading to the end would otherwise close the socket before the response.
    void json(socket.iterator({ destroyOnReturn: false }))
      .then((request) => execute(server, request as AdminRequest))
      .catch((error: unknown): AdminResponse => ({ problem: messageOf(error) }))
      .then((response) => socket.end(JSON.stringify(response)));
  });
  // A killed process leaves its socket behind.
  rmSync(path, { force: true });
  // `listen` creates the socket synchronously. A `chmod` afterwards would leave a moment in which others can connect.
  const umask = process.umask(0o077);
  try {
    admin.listen(path);
  } finally {
    process.umask(umask);
  }
  await once(admin, 'listening');
  return admin;
}

/**
 * Sends a request over the admin socket and waits for the result.
 * @returns null if the socket cannot be reached, usually because no server is running with this data directory
 * @throws RaftError if the server refuses the request, or stops before responding (the outcome is then unknown)
 */
export async function sendAdminRequest(directory: string, request: AdminRequest): Promise<RestoreResult | null> {
  if (!fitsSocket(directory)) return null;
  const socket = connect(socketIn(directory));
  try {
    await once(socket, 'connect');
  } catch {
    return null;
  }
  socket.end(JSON.stringify(request));
  const response = (await json(socket).catch(() => ({
    problem: 'the server stopped before it responded, so the outcome is unknown: check its log',
  }))) as AdminResponse;
  if ('problem' in response) throw new RaftError('INVALID_ARGUMENT', response.problem);
  return { report: response.done, isComplete: response.isComplete ?? true };
}
