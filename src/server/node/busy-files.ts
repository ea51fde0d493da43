/**
 * Retries file operations that Windows refuses while another program, such as a virus scanner or a sync client, has
 * the file open. Every rename of the server, the commands and the Vite plugins goes through this file.
 */
import { rename } from 'node:fs/promises';
import { pause } from '../../clock.ts';
import { isError } from '../../realms.ts';
import { retry } from '../../retry.ts';
import { systemClock } from '../../system-clock.ts';

/** About ten seconds in total. A missing permission has the same error codes, and is reported only after that time. */
const delaysMs = [10, 20, 50, 100, 200, ...new Array<number>(38).fill(250)];
const busyCodes: ReadonlySet<unknown> = new Set(['EACCES', 'EBUSY', 'EPERM']);

const isBusy = (error: unknown): error is Error =>
  process.platform === 'win32' && isError(error) && 'code' in error && busyCodes.has(error.code);

const wait = (milliseconds: number): Promise<void> => pause(systemClock, milliseconds);

export async function retryWhileBusy<Result>(operation: () => Promise<Result>): Promise<Result> {
  try {
    return await retry({ delaysMs, wait, isTransient: isBusy }, operation);
  } catch (error) {
    if (isBusy(error)) error.message += ': close any program that has the file open, and check its permissions';
    throw error;
  }
}

/** Renames a file or a folder. An existing file is replaced atomically. */
export const renameWithRetries = (from: string, to: string): Promise<void> => retryWhileBusy(() => rename(from, to));
