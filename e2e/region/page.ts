/** Gives `region.spec.ts` the probes of a region, and the clocks as sealed rules see them. */
import { hostRegion } from '../../src/machine/environment/host-region.ts';
import { withPins } from '../../src/machine/environment/pinning.ts';
import { withGroupRegion } from '../../src/machine/environment/region.ts';
import type { GroupRegion } from '../../src/machine/environment/seal.ts';
import { probe } from '../../test/machine/region-probes.ts';
import { runRules } from '../../src/machine/environment/run-rules.ts';

declare const Temporal: { Now: { zonedDateTimeISO(): object } };

export function clocksAt(wallTime: number, region: GroupRegion): unknown[] {
  const read = (): unknown[] => [
    performance.timeOrigin + performance.now(),
    new Intl.DateTimeFormat('en-US', { timeStyle: 'short', hour12: false }).format(),
    JSON.stringify(Temporal.Now.zonedDateTimeISO()),
  ];
  return runRules({ seal: { ...region, seed: [1, 2], options: null, index: 0, version: 1, strictSince: 0 } }, () =>
    withPins({ index: 1, term: 1, wallTime }, () => withGroupRegion(region, read)),
  );
}

Object.assign(globalThis, { probe, hostRegion, clocksAt });
