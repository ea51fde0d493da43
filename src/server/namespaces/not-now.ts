/** The third result of `authorize`, for `flotilla/server` and `flotilla/edge`. */

/**
 * Return this from `authorize`, or throw it, if you cannot decide at the moment, for example because your session
 * database is down. The page is not admitted. It shows its stored state, and retries.
 */
export const notNow: unique symbol = Symbol.for('flotilla.notNow');
