/** The earlier names of renamed types. */
import type { UserEntry, Users } from './users.ts';
import type { InvalidPresence } from './presence.ts';

/** @deprecated Renamed to `InvalidPresence`. */
export type Unfit = InvalidPresence;

/** @deprecated Renamed to `Users`. */
export type People = Users;

/** @deprecated Renamed to `UserEntry`. */
export type PersonEntry = UserEntry;
