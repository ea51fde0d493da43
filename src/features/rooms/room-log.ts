/** Logs the search for a room's group, during which no group is open that could log. Used by `enterRoom`. */
import type { WaitingListener } from '../../group/status.ts';
import { originOf, writeEvent } from '../../host/log-events.ts';
import type { Logger } from '../../host/logger.ts';

/** Returns a `waiting` callback that logs each new cause, without the room's name, and then calls `waiting`. */
export function logSearch(logger: Logger, signaling: string | null, waiting?: WaitingListener): WaitingListener {
  let logged = '';
  return (why, cause) => {
    const reason = cause.kind === 'server-refused' ? cause.reason : undefined;
    const key = `${cause.kind} ${reason}`;
    if (key !== logged) writeEvent(logger, 'room.waiting', { cause: cause.kind, reason, origin: originOf(signaling) });
    logged = key;
    waiting?.(why, cause);
  };
}
