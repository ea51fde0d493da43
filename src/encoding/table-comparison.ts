/**
 * Shows the private rows of a `Table` to deep-equality libraries, which would otherwise take any two tables for equal.
 * They look in three places, and find the rows in each:
 *
 * | Place                            | Read by, for example           |
 * | -------------------------------- | ------------------------------ |
 * | own enumerable symbols           | Lodash, Node, Chai             |
 * | `for...in`, with inherited keys  | dequal                         |
 * | `valueOf`, compared with `===`   | fast-deep-equal and its forks  |
 *
 * None is an own string key, so `structuredClone` and `Object.keys` still see an empty object (C38). Each depends on
 * the rows and not on a table's identity, which a snapshot does not restore.
 *
 * Rules that are not strict must keep their results, so `hidden-rows.ts` hides all three from them (C39).
 */
import { isBytes, isDateOfAnyRealm } from '../realms.ts';

/** The key under which a spread of a table has its pages. It is no part of plain data. */
export const rowsSymbol: unique symbol = Symbol.for('flotilla.rows');
const rowsKey = 'flotilla: rows';

interface Visibility {
  isHidden: boolean;
}

let shared: Visibility | undefined;

/** Returns the flag that `withRowsHidden` sets. It is global, because the rules may use the tables of another copy. */
export function rowVisibility(): Visibility {
  const globals = globalThis as Record<symbol, Visibility | undefined>;
  return (shared ??= globals[rowsSymbol] ??= { isHidden: false });
}

export interface TableAccess {
  /** Returns undefined unless `value` is a table. */
  pagesOf(value: object): object | undefined;
  twinOf(table: object): object;
}

export class TableComparison {
  readonly #access: TableAccess;
  readonly #rows: PropertyDescriptor;
  /** What `valueOf` has returned last, until the running code ends. Deleted rows must not stay in memory. */
  #lastValue: object | undefined;

  constructor(access: TableAccess) {
    this.#access = access;
    this.#rows = {
      enumerable: true,
      get(this: object) {
        return rowVisibility().isHidden ? undefined : access.pagesOf(this);
      },
    };
  }

  addOwnSymbol(table: object): void {
    Object.defineProperty(table, rowsSymbol, this.#rows);
  }

  /** Returns `base` with the other two places, for the prototype chain. Only a proxy can hide a key for a while. */
  extendPrototype(base: object): object {
    const valueOf = (table: object): object => this.#valueOf(table);
    function valueOfTable(this: object): object {
      return valueOf(this);
    }
    Object.defineProperties(base, {
      [rowsKey]: { ...this.#rows, configurable: true },
      // oxlint-disable-next-line typescript/unbound-method -- it is returned as a method
      valueOf: { get: () => (rowVisibility().isHidden ? Object.prototype.valueOf : valueOfTable) },
    });
    return new Proxy(base, { ownKeys: (target) => Reflect.ownKeys(target).filter(isListed) });
  }

  /** Returns a table with the same rows. Two consecutive calls return the same one exactly if their rows are equal. */
  #valueOf(table: object): object {
    if (this.#access.pagesOf(table) === undefined) return table;
    const last = this.#lastValue;
    if (last !== undefined && this.#isEqual(last, table)) return last;
    if (last === undefined) void Promise.resolve().then(() => (this.#lastValue = undefined));
    this.#lastValue = this.#access.twinOf(table);
    return this.#lastValue;
  }

  /** Compares plain data, with the order of its keys. Anything else equals only itself. Shared pages cost nothing. */
  #isEqual(one: unknown, other: unknown): boolean {
    if (Object.is(one, other)) return true;
    if (!isObject(one) || !isObject(other) || Object.getPrototypeOf(one) !== Object.getPrototypeOf(other)) return false;
    if (isDateOfAnyRealm(one)) return Number(one) === Number(other);
    const pages = this.#access.pagesOf(one);
    if (pages !== undefined) return this.#isEqual(pages, this.#access.pagesOf(other));
    if (Array.isArray(one) || isBytes(one)) {
      const parts = one as readonly unknown[];
      const others = other as readonly unknown[];
      return parts.length === others.length && parts.every((part, i) => this.#isEqual(part, others[i]));
    }
    return isRecord(one) && this.#isEqual(Object.entries(one), Object.entries(other));
  }
}

const isListed = (key: string | symbol): boolean => key !== rowsKey || !rowVisibility().isHidden;

const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null;

function isRecord(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}
