/** The application's user, as `authorize` returns it, and its validation. */
import { isRole } from '../../features/access-control/table/operations.ts';
import type { Role } from '../../machine/author.ts';

/** A user of the application. */
export interface Account {
  /** The application's user id, 1 to 256 characters. */
  readonly user: string;
  /** The user's role, 1 to 40 printable ASCII characters. `server` is reserved. */
  readonly role: Role;
  /** The display name, up to 256 characters. */
  readonly name?: string | undefined;
  /**
   * When this result expires, in Unix milliseconds, such as a JWT's `exp * 1000`. The connection then ends, and the
   * page is authorized again. A time in the past refuses the page. By default the result lasts for the connection.
   */
  readonly authorizedUntil?: number | undefined;
}

/** Selects the connections that `disconnect` ends. */
export interface DisconnectOptions {
  readonly name: string;
  /** The `user` that `authorize` has returned. */
  readonly user: string;
}

const isText = (value: unknown, max: number): value is string =>
  typeof value === 'string' && value !== '' && value.length <= max;

/**
 * Returns a copy of an account, or what is wrong with it. That text contains no value, because it is logged.
 * @param now the current time, in Unix milliseconds
 */
export function readAccount(answer: unknown, now: number): Account | string {
  if (typeof answer !== 'object' || answer === null) return `it is of type ${typeof answer}`;
  const { user, role, name, authorizedUntil } = answer as Readonly<Record<keyof Account, unknown>>;
  if (!isText(user, 256)) return '`user` must be a string of 1 to 256 characters';
  if (typeof role !== 'string' || !isRole(role)) return '`role` must be 1 to 40 printable ASCII characters';
  if (role === 'server') return 'the role `server` is reserved';
  const until = authorizedUntil ?? Infinity;
  if (typeof until !== 'number' || !(until > now)) return '`authorizedUntil` must be a future time in milliseconds';
  const account = { user, role, ...(until !== Infinity && { authorizedUntil: until }) };
  if ((name ?? '') === '') return account;
  return isText(name, 256) ? { ...account, name } : '`name` must be a string of up to 256 characters';
}
