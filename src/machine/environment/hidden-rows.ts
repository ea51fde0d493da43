/**
 * Shows rules that are not strict the tables of earlier releases, of which any two are deeply equal (C39). The getters
 * of `table-comparison.ts` follow a flag. A table's own symbol cannot, so the functions that list it are replaced.
 */
import { rowsSymbol, rowVisibility } from '../../encoding/table-comparison.ts';

const { ownKeys } = Reflect;
const { getOwnPropertySymbols, getOwnPropertyDescriptors } = Object;

function withoutRows<Key>(keys: Key[]): Key[] {
  const isListed = (key: unknown): boolean => key !== rowsSymbol;
  return keys.every(isListed) ? keys : keys.filter(isListed);
}

function descriptorsWithoutRows(value: object): object {
  const descriptors = getOwnPropertyDescriptors(value);
  Reflect.deleteProperty(descriptors, rowsSymbol);
  return descriptors;
}

const standIns = [
  [Reflect, 'ownKeys', (value: object) => withoutRows(ownKeys(value))],
  [Object, 'getOwnPropertySymbols', (value: object) => withoutRows(getOwnPropertySymbols(value))],
  [Object, 'getOwnPropertyDescriptors', descriptorsWithoutRows],
] as const;

/** Runs a synchronous action, during which the rows of tables are hidden from comparisons, or not. */
export function withRowsHidden<Value>(isHidden: boolean, action: () => Value): Value {
  const visibility = rowVisibility();
  if (visibility.isHidden === isHidden) return action();
  visibility.isHidden = isHidden;
  const replaced = isHidden ? standIns : [];
  const originals = replaced.map(([owner, name]) => Reflect.get(owner, name) as unknown);
  // `Reflect.set` does not throw. Rules without pins must still run where the built-in objects are frozen.
  for (const [owner, name, standIn] of replaced) Reflect.set(owner, name, standIn);
  try {
    return action();
  } finally {
    visibility.isHidden = !isHidden;
    for (const [i, [owner, name]] of replaced.entries()) Reflect.set(owner, name, originals[i]);
  }
}
