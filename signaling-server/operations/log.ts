/**
 * Structured logging of connections, disconnections and rejections. Relayed data is never logged. Topics appear only at
 * debug level, hashed with a per-process key, so that lines can be correlated without revealing topic names.
 */
import { createHmac, randomBytes } from 'node:crypto';
import type { Logger } from 'pino';
import { defaultSignalingServerOptions, type ServerClock, type ServerEvent } from '../options.ts';

/**
 * The maximum number of log lines per second for each of the events `opened`, `closed` and `refused`, since clients can
 * cause any number of them. The next line of that type reports how many were suppressed.
 */
const linesPerSecond = 20;

/**
 * Returns a `report` callback that writes server events to a pino logger. `opened`, `closed` and `refused` events are
 * logged at info level, at most 20 lines per second each. Notices are logged at warn level without a limit. Client
 * messages are logged at debug level, except `relay` messages, which are never logged.
 */
export function logEvents(
  logger: Logger,
  clock: ServerClock = defaultSignalingServerOptions.clock,
): (event: ServerEvent) => void {
  const key = randomBytes(16);
  const windows = new Map<string, { startedAt: number; lines: number; suppressed: number }>();

  return ({ type, ...event }) => {
    if ('text' in event) {
      logger.warn(event.text);
    } else if ('message' in event) {
      if (event.message.type === 'relay' || !logger.isLevelEnabled('debug')) return;
      const topic = createHmac('sha256', key).update(event.message.topic).digest('base64url').slice(0, 12);
      logger.debug({ peer: event.peer, topic }, event.message.type);
    } else {
      const now = clock.now();
      let window = windows.get(type);
      if (window === undefined || now - window.startedAt >= 1000) {
        window = { startedAt: now, lines: 0, suppressed: window?.suppressed ?? 0 };
        windows.set(type, window);
      }
      if (++window.lines > linesPerSecond) {
        window.suppressed++;
        return;
      }
      const { suppressed } = window;
      window.suppressed = 0;
      logger.info(suppressed > 0 ? { ...event, suppressed } : event, type);
    }
  };
}
