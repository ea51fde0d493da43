/**
 * Lets `node:assert` and `util.isDeepStrictEqual` compare the rows of tables, in a process that imports a test kit.
 * Vitest, Jest and Playwright need no help, because they iterate over a table.
 *
 * Node compares only an object's prototype, its enumerable properties and its `Symbol.toStringTag`. A reducer can
 * observe each of them: through a spread, `String` or lodash, for example. The tag is therefore a getter that returns
 * the rows only when Node's comparison calls it outside a reducer, and otherwise undefined, as in production.
 *
 * Only the call stack identifies that caller. A getter that is merely off while Flotilla runs a reducer would change
 * Chai's type assertions, and what a reducer function sees when a test calls it directly.
 */
import { inspect, type InspectOptions } from 'node:util';
import { type CopiedClass, onClassRegistered, registeredClasses } from '../../src/copies.ts';
import { isTable } from '../../src/encoding/immutable-sorted-map.ts';

const comparisons = 'node:internal/util/comparisons';
const assertionMessages = 'node:internal/assert/assertion_error';

/** Prints a value completely, and regardless of the order of its keys. */
const complete: InspectOptions = {
  depth: Infinity,
  maxArrayLength: Infinity,
  maxStringLength: Infinity,
  breakLength: Infinity,
  compact: true,
  sorted: true,
  colors: false,
  showHidden: false,
  customInspect: true,
};

/** Installs the getter in every copy of Flotilla, now or when it loads, except in a page. */
export function compareTablesByRows(): void {
  if (typeof process === 'undefined' || !('captureStackTrace' in Error)) return;
  installGetters();
  onClassRegistered(installGetters);
}

function installGetters(): void {
  for (const { prototype } of registeredClasses('Table')) {
    Object.defineProperty(prototype, Symbol.toStringTag, { get: rowsForNode, configurable: true });
  }
}

function rowsForNode(this: object): string | undefined {
  // The prototype itself keeps the tag that it inherits, which reactive stores read.
  if (Object.hasOwn(this, Symbol.toStringTag)) {
    return Reflect.get(Object.getPrototypeOf(this) as object, Symbol.toStringTag, this) as string | undefined;
  }
  if (!isTable(this)) return undefined;
  const callers = callersOfGetter();
  const reducers = registeredClasses('Reducer', 'ReducerInstance');
  if (callers.some((caller) => reducers.some((kind) => isMethodOf(kind, caller)))) return undefined;
  // Built-in functions, such as `Object.prototype.toString`, have no file.
  const files = callers.flatMap((caller) => caller.getFileName() ?? []);
  const caller = files.find((file) => file !== 'node:internal/util/inspect');
  return caller === comparisons || caller === assertionMessages ? inspect(new Map(this), complete).slice(3) : undefined;
}

/** Also checks the method, because a minifier gives many classes the same name. */
function isMethodOf({ name, prototype }: CopiedClass, caller: NodeJS.CallSite): boolean {
  return caller.getTypeName() === name && Object.hasOwn(prototype, caller.getMethodName() ?? '');
}

function callersOfGetter(): readonly NodeJS.CallSite[] {
  // oxlint-disable-next-line typescript/unbound-method -- only saved and restored
  const { prepareStackTrace, stackTraceLimit } = Error;
  const holder: { stack?: readonly NodeJS.CallSite[] | string } = {};
  try {
    Error.stackTraceLimit = Infinity;
    Error.prepareStackTrace = (_, callers) => callers;
    Error.captureStackTrace(holder, rowsForNode);
    return typeof holder.stack === 'object' ? holder.stack : [];
  } finally {
    Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  }
}
