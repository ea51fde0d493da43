/** The authenticated author of a command, as the machine of an access-controlled group receives it. */
import type { PersonId } from '../ids.ts';

/** A user's role. Any other string is a custom role, which has the built-in permissions of `editor`. */
export type Role = 'owner' | 'editor' | 'reader' | 'server' | (string & {});

/** The user who proposed a command, authenticated by the signature of one of their devices. */
export interface Author {
  /** The user's id, which is stable across tabs, restarts and devices. */
  readonly id: PersonId;
  readonly role: Role;
}
