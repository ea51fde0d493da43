/** Where the admin socket of a data directory is, for both ends of `admin-socket.ts`. */
import { createHash } from 'node:crypto';
import { mkdtempSync, rmdirSync, symlinkSync, unlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { realPathOf } from './real-paths.ts';

export interface AdminAddress {
  /** The argument for `listen` or `connect`. */
  readonly path: string;
  /** Deletes the temporary link in `path`, if it has one. */
  readonly release: () => void;
}

/** The maximum length of a Unix socket path in bytes, on the most restrictive platform. Node truncates a longer one. */
const maxSocketPath = 103;

export const usesNamedPipe: boolean = process.platform === 'win32';

export const socketFileIn = (directory: string): string => join(resolve(directory), 'server.sock');

/** Returns whether the socket can be reached without a temporary link. */
export const hasDirectAddress = (directory: string): boolean =>
  usesNamedPipe || Buffer.byteLength(socketFileIn(directory)) <= maxSocketPath;

export function openAdminAddress(directory: string): AdminAddress {
  if (!hasDirectAddress(directory)) return linkTo(directory);
  return { path: usesNamedPipe ? pipeOf(directory) : socketFileIn(directory), release: () => undefined };
}

/** Names the pipe by a hash, because a name has at most 256 characters, and a directory has many spellings. */
function pipeOf(directory: string): string {
  const hash = createHash('sha256').update(realPathOf(directory).toLowerCase()).digest('hex');
  return `\\\\?\\pipe\\flotilla-${hash}`;
}

/**
 * Shortens the address with a symbolic link in a private folder. The socket stays in the data directory, so the two
 * ends need not share a temporary folder, and no other user can take the socket's name.
 */
function linkTo(directory: string): AdminAddress {
  const parent = hasDirectAddress(join(tmpdir(), 'flotilla-XXXXXX', 'data')) ? tmpdir() : '/tmp';
  const folder = mkdtempSync(join(parent, 'flotilla-'));
  const link = join(folder, 'data');
  symlinkSync(resolve(directory), link);
  const release = (): void => {
    try {
      unlinkSync(link);
      rmdirSync(folder);
    } catch {
      // The system has cleaned its temporary folder.
    }
  };
  return { path: socketFileIn(link), release };
}
