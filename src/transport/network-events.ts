/**
 * The platform's hints that a host's connections may have died, and their rate limit. `browser/page-network.ts` reports
 * them, and `Connector.recheck` acts on them.
 */
import type { Clock } from '../clock.ts';
import { RateLimit } from './rate-limit.ts';

/** `online`: the device has a new network. `offline`: it has none. `resumed`: the page was hidden or frozen. */
export type NetworkEvent = 'online' | 'offline' | 'resumed';

/**
 * How long a probed connection may stay silent before a replacement is dialed, in milliseconds. It can be short,
 * because the connection stays open until its replacement works.
 */
export const graceMs: Readonly<Record<NetworkEvent, number>> = { online: 200, offline: 1000, resumed: 1000 };

/** The grace during a large transfer, whose fragments may arrive seconds apart on a slow link. */
export const transferGraceMs = 2500;

/** The delay before a second probe. Data that was received before the event may have passed for a response. */
export const secondProbeMs = 100;

const burst = 3;
const intervalMs = 2000;

/**
 * Returns a function that passes an event to `act` at once. In a storm, it passes one event of each kind per
 * `intervalMs`, and never drops the last one.
 */
export function limitEvents(clock: Clock, act: (event: NetworkEvent) => void): (event: NetworkEvent) => void {
  const limits: Partial<Record<NetworkEvent, RateLimit>> = {};
  const delayed = new Set<NetworkEvent>();
  const report = (event: NetworkEvent): void => {
    if (delayed.has(event)) return;
    if ((limits[event] ??= new RateLimit(burst, 1000 / intervalMs, clock.now())).take(clock.now())) {
      act(event);
      return;
    }
    delayed.add(event);
    clock.after(intervalMs / 4, () => {
      delayed.delete(event);
      report(event);
    });
  };
  return report;
}
