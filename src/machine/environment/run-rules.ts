/**
 * Runs the application's code. `runRules` is the only way into the seal, the pins, the region and the byte guard, and
 * enters them in that order. Under a strict seal, all of this code also gets the portable `Math`, and in other groups
 * `hidden-rows.ts` applies. A call names what it adds, and inherits the rest from the call around it:
 *
 * | Code                          | Pins                  | Region | Byte guard |
 * | ----------------------------- | --------------------- | ------ | ---------- |
 * | `apply`, `may`                | its entry             | yes    | yes        |
 * | `migrate`                     | an upgrade's entry    | yes    | yes        |
 * | `due`                         | no                    | yes    | yes        |
 * | the schema                    | a committed command's | yes    | no         |
 * | the conversions of a command  | no                    | yes    | no         |
 *
 * Code outside `machine/` reaches the rules of a group through `ReplicatedMachine`, which names the seal.
 * Within `inBatch`, the replaced globals stay in place for the next command.
 */
import type { Pinning } from '../machine.ts';
import { guardBytes } from './byte-guard.ts';
import { withRowsHidden } from './hidden-rows.ts';
import { asTrial, type PinSource, withInheritedPins, withPins } from './pinning.ts';
import { utcRegion, withGroupRegion, withRegion } from './region.ts';
import { optionsOf, rulesScope, type ScopedRules } from './rules-scope.ts';
import { isStrict, regionOf, type Seal } from './seal.ts';
import { isHostRegion } from './host-region.ts';
import { prepareGlobals, type SetUp } from './rules-batch.ts';
import { withStrictMath } from './strict-math.ts';

export interface Pins {
  /** The log entry from which the clock and the random numbers follow. */
  readonly entry: PinSource;
  readonly pinning: Pinning;
  /** Does the same as the action, without effects. Inherited pins run it first. Default: the action. */
  readonly trial?: () => unknown;
}

export interface RulesCall<State = undefined> {
  /** Starts a call for a group that has this seal, or for an unsealed one. It is no part of an outer prediction. */
  readonly seal?: Seal | null;
  /** Whether the call must leave the committed state as it is, also in an unsealed group. */
  readonly isPrediction?: boolean;
  /** Whether other members may skip the call, so that it must not use up the entry's random numbers. */
  readonly isTrial?: boolean;
  readonly pins?: Pins;
  /** The machine version whose time zone and locale apply. The action must not run the code of another version. */
  readonly rules?: ScopedRules;
  /** A canonical state, which the action receives with its byte arrays guarded. See `guardBytes`. */
  readonly state?: State;
}

/** Whether a call with pins or a region is running. */
let isInside = false;

/**
 * Runs a synchronous action that calls code of the application.
 * @throws RaftError MACHINE_EXHAUSTED if this member cannot provide the environment; ByteWrite; or whatever `action`
 *   throws
 */
export function runRules<Value, State = undefined>(call: RulesCall<State>, action: (state: State) => Value): Value {
  const scope = rulesScope();
  const { seal, rules, isPredicting } = scope;
  if (call.seal !== undefined) {
    scope.seal = call.seal;
    scope.rules = null;
    // Development mode may replay its log in the middle of a prediction.
    scope.isPredicting = false;
  }
  if (call.isPrediction === true) scope.isPredicting = true;
  const wasInside = isInside;
  try {
    const entersRules = (call.pins ?? call.rules) !== undefined;
    if (!isInside && entersRules) {
      prepareGlobals(() => setUpOf(call));
      isInside = true;
    }
    const guarded = (): Value => ('state' in call ? guardBytes(call.state, action) : action(undefined as State));
    const pinned = (): Value => enterPins(call.pins, () => enterRegion(call.rules, guarded));
    const entered = entersRules && isStrict(scope.seal) ? (): Value => withStrictMath(pinned) : pinned;
    const hidesRows = scope.seal !== undefined && !isStrict(scope.seal);
    return withRowsHidden(hidesRows, call.isTrial === true ? () => asTrial(entered) : entered);
  } finally {
    isInside = wasInside;
    scope.seal = seal;
    scope.rules = rules;
    scope.isPredicting = isPredicting;
  }
}

/** Only the usual case is worth keeping: a sealed command that is pinned. */
function setUpOf({ pins, rules }: RulesCall<unknown>): SetUp | null {
  const { seal } = rulesScope();
  if (!seal || pins?.pinning !== 'own' || rules === undefined) return null;
  const { region } = optionsOf(rules);
  const hasRegion = region === 'utc' || (region === 'group' && !isHostRegion(regionOf(seal)));
  return { hasRegion, hasMath: isStrict(seal) };
}

function enterPins<Value>(pins: Pins | undefined, action: () => Value): Value {
  if (pins === undefined || pins.pinning === 'none') return action();
  return pins.pinning === 'own' ? withPins(pins.entry, action) : withInheritedPins(pins.entry, action, pins.trial);
}

function enterRegion<Value>(rules: ScopedRules | undefined, action: () => Value): Value {
  const scope = rulesScope();
  const outer = scope.rules;
  if (rules === undefined || rules === outer) return action();
  const { region } = optionsOf(rules);
  scope.rules = rules;
  try {
    if (region === 'utc') return withRegion(utcRegion, action);
    return region === 'group' && scope.seal ? withGroupRegion(regionOf(scope.seal), action) : action();
  } finally {
    scope.rules = outer;
  }
}
