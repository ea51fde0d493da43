/**
 * How the operator's commands reach the running server: through a socket in its data directory. Only file
 * permissions protect the socket: it is accessible only to the server's user. On Windows it is a named pipe, to which
 * only that user and administrators can write.
 *
 * A connection carries one request, as a line of JSON, and one response.
 */
import { once } from 'node:events';
import { existsSync, rmSync } from 'node:fs';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { json } from 'node:stream/consumers';
import { isMainThread } from 'node:worker_threads';
import { RaftError } from '../../errors.ts';
import type { RestoreResult } from '../hosting/procedures/restore.ts';
import { messageOf } from '../hosting/catalog/server-settings.ts';
import type { Operations } from '../namespaces/operations.ts';
import { hasDirectAddress, openAdminAddress, socketFileIn, usesNamedPipe } from './admin-address.ts';
import { type AdminRequest, runAdminRequest } from './admin-requests.ts';

type AdminResponse = { readonly done: string; readonly isComplete?: boolean } | { readonly problem: string };

/**
 * Returns whether an application's own server gets an admin socket. A worker thread cannot set the umask that protects
 * the socket, and only the commands create links outside the data directory.
 */
export const canListenForAdmin = (directory: string): boolean => isMainThread && hasDirectAddress(directory);

async function readRequest(socket: Socket): Promise<AdminRequest> {
  let text = '';
  // The end of the loop would otherwise close the socket before the response.
  for await (const chunk of socket.setEncoding('utf8').iterator({ destroyOnReturn: false })) {
    text += String(chunk);
    if (text.endsWith('\n')) break;
  }
  // A paused socket would not notice that the command has disconnected.
  socket.resume();
  return JSON.parse(text) as AdminRequest;
}

async function execute(server: Operations, request: AdminRequest): Promise<AdminResponse> {
  const { report, isComplete } = await runAdminRequest(server, request);
  return { done: report, isComplete };
}

/** Listens on the admin socket. Call it after opening the database, whose lock excludes other processes. */
export async function listenForAdmin(directory: string, server: Operations): Promise<Server> {
  const admin = createServer((socket) => {
    socket.on('error', () => undefined);
    void readRequest(socket)
      .then((request) => execute(server, request))
      .catch((error: unknown): AdminResponse => ({ problem: messageOf(error) }))
      .then((response) => socket.end(JSON.stringify(response)));
  });
  // A killed process leaves its socket behind.
  rmSync(socketFileIn(directory), { force: true });
  const { path, release } = openAdminAddress(directory);
  // Closing deletes the socket by this path, so the path must stay valid until then.
  admin.once('close', release).once('error', release);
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
  if (!usesNamedPipe && !existsSync(socketFileIn(directory))) return null;
  const { path, release } = openAdminAddress(directory);
  const socket = connect(path);
  try {
    await once(socket, 'connect');
  } catch {
    return null;
  } finally {
    release();
  }
  socket.write(`${JSON.stringify(request)}\n`);
  const response = (await json(socket).catch(() => ({
    problem: 'the server stopped before it responded, so the outcome is unknown: check its log',
  }))) as AdminResponse;
  if ('problem' in response) throw new RaftError('INVALID_ARGUMENT', response.problem);
  return { report: response.done, isComplete: response.isComplete ?? true };
}
