/** Measures what a seal adds to a command that reads a weekday. The baseline is the same command without a seal. */
import type { NodeId } from '../src/core/types.ts';
import { hostRegion } from '../src/machine/environment/host-region.ts';
import { CommandContext } from '../src/machine/machine.ts';
import { defineMachine } from '../src/machine/define/reducer.ts';
import type { Seal } from '../src/machine/environment/seal.ts';
import { type Measure, timed } from './measure.ts';
import { runRules } from '../src/machine/environment/run-rules.ts';

/** Short enough that other processes interrupt few rounds. */
const roundMs = 0.5;

const machine = defineMachine({
  name: 'weekdays',
  initial: 0,
  apply: (sum, _: null, { wallTime }) => ({ state: sum + new Date(wallTime).getDay(), result: null }),
});

function commandsUnder(seal: Seal | null): () => void {
  const instance = machine.create(1);
  const body = machine.encode(null);
  let index = 0;
  return () => {
    const time = Date.UTC(2030, 0) + ++index * 1000;
    const context = new CommandContext({ index, term: 1 }, time, time, 'member' as NodeId, 1);
    runRules({ seal }, () => instance.apply(body, context));
  };
}

export const seal: Measure = (report, { rounds = 1001 }) => {
  const own: Seal = { ...hostRegion(), seed: [1, 2], options: null, index: 0, version: 1, strictSince: 0 };
  const other = { ...own, timeZone: own.timeZone === 'Europe/Berlin' ? 'Asia/Tokyo' : 'Europe/Berlin' };
  // The baseline comes first, because replacing the globals makes the engine compile code that uses them again.
  const [floor = Number.NaN] = timed(rounds, [commandsUnder(null)], roundMs);
  for (const [zone, sealed] of Object.entries({ own, other })) {
    const [value = Number.NaN] = timed(rounds, [commandsUnder(sealed)], roundMs);
    report({ name: `seal.${zone}-zone`, value, floor, unit: 'ms', n: rounds });
  }
};
