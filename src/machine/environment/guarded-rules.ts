/**
 * Runs a reducer or a migration on a canonical state, and returns its canonical output. It enforces what freezing
 * cannot: that the code writes to no byte array of the state (C37), and loses no table in a copy (C38).
 */
import { jsonConversions } from '../../encoding/immutable-sorted-map.ts';
import { repaired } from './byte-guard.ts';
import { outerTablesOf, refuseClonedTables, replacesTable, withTableHint } from './cloned-table.ts';
import { type ApplyContext, checkPermission, copyContext, type May } from '../machine.ts';
import type { Applied } from '../define/machine-options.ts';
import { type canonical, holdsTables } from '../data/plain-data.ts';
import { currentSeal, isPredicting, type ScopedRules } from './rules-scope.ts';
import { runRules } from './run-rules.ts';

/** One version of a reducer. */
interface Rules {
  readonly scope: ScopedRules;
  readonly initial: unknown;
  readonly definedBy: object;
  readonly may: May<unknown, unknown> | undefined;
  readonly canonical: typeof canonical;
  decode(body: Uint8Array): unknown;
  apply(state: unknown, command: unknown, context: ApplyContext): Applied<unknown, unknown>;
}

/** @throws Error to reject the command */
export function runCommand(
  rules: Rules,
  before: unknown,
  body: Uint8Array,
  context: ApplyContext,
): Applied<unknown, unknown> {
  const conversions = jsonConversions();
  let emptyObjects = 0;
  const onEmptyObject = (): void => {
    emptyObjects++;
  };
  const options = { onEmptyObject, limitsMemory: isPredicting() };
  let command: unknown;
  let state: unknown;
  let result: unknown;
  const checksTables = (): boolean =>
    !!currentSeal() && (holdsTables(before) || holdsTables(rules.initial) || outerTablesOf(command).length > 0);
  try {
    const applied = runRules({ rules: rules.scope, state: before }, (intact) => {
      command = rules.decode(body);
      checkPermission(rules.may, intact, command, context);
      return rules.apply(intact, command, context);
    });
    if (applied.state === undefined) throw new Error('the machine must return { state, result }, synchronously');
    state = rules.canonical(applied.state, before, options);
    result = repaired(rules.canonical(applied.result, undefined, options));
  } catch (cause) {
    throw cause instanceof TypeError && checksTables() ? withTableHint(cause) : cause;
  }
  const mayHaveCopy = emptyObjects > 0 || jsonConversions() !== conversions || replacesTable(before, state);
  if (mayHaveCopy && checksTables()) {
    const trial = (...given: [unknown, unknown]): Applied<unknown, unknown> =>
      rules.apply(...given, copyContext(context));
    refuseClonedTables(before, rules.decode(body), trial, Reflect.get(rules.definedBy, 'initial'));
  }
  return { state, result };
}

/** @throws Error if the migration fails */
export function runMigration(
  rules: { readonly scope: ScopedRules; canonical(state: unknown): unknown },
  before: unknown,
  migrate: (state: unknown) => unknown,
): unknown {
  const state = rules.canonical(runRules({ rules: rules.scope, state: before }, migrate));
  if (holdsTables(before) && currentSeal()) {
    const trial = (marked: unknown): unknown => runRules({ rules: rules.scope }, () => migrate(marked));
    refuseClonedTables(before, null, (marked) => ({ state: trial(marked), result: null }));
  }
  return state;
}
