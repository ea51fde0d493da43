/**
 * The applications whose groups are in `b11e9923/sealed.br`. Their rules store what depends on the engine, the locale
 * or the library, so that a replay under any other run options gives another state.
 */
import { isDeepStrictEqual } from 'node:util';
import type { defineMachine, MachineDefinition, Table } from '../../src/index.ts';

export interface Library {
  readonly defineMachine: typeof defineMachine;
  readonly Table: typeof Table;
}

export type Measurements = MachineDefinition<readonly string[], string, string>;

/** The region of the seals. Its zone has two names. */
export const sealedRegion = { timeZone: 'Asia/Kolkata', locale: 'sv-SE' } as const;

/** The members themselves ran in this zone, and in `en-US`. */
export const membersZone = 'America/Los_Angeles';

const inputs = Array.from({ length: 500 }, (_, i) => (i + 1) / 503);

/** Returns a hash of every bit of a function's results. */
function hashOf(compute: (x: number) => number): number {
  const view = new DataView(new ArrayBuffer(8));
  return inputs.reduce((hash, x) => {
    view.setFloat64(0, compute(x));
    return Math.imul(Math.imul(hash ^ view.getInt32(0), 16_777_619) ^ view.getInt32(4), 16_777_619);
  }, 0);
}

interface Localized {
  toLocaleString(): string;
}
type TemporalTypes = Record<'Instant' | 'PlainDate' | 'PlainTime', { from(text: string): Localized }>;

function measure({ Table }: Library, what: string): unknown {
  switch (what) {
    case 'math': {
      const names = ['cos', 'sin', 'tan', 'exp', 'expm1', 'log', 'log2', 'log10', 'cbrt', 'sinh', 'tanh'] as const;
      return [
        ...names.map((name) => hashOf((x) => Math[name](x * 37))),
        ...(['atan2', 'hypot', 'pow'] as const).map((name) => hashOf((x) => Math[name](x * 37, 7.3 - x * 11))),
        hashOf((x) => (x * 37) ** (7.3 - x * 11)),
      ];
    }
    case 'locale':
      return [
        ['z', 'ä', 'a', 'Ö'].sort((one, other) => one.localeCompare(other)),
        new Intl.DateTimeFormat().resolvedOptions().timeZone,
        new Date(0).getHours(),
      ];
    case 'temporal': {
      const { Instant, PlainDate, PlainTime } = Reflect.get(globalThis, 'Temporal') as TemporalTypes;
      const values = [PlainDate.from('2030-06-07'), PlainTime.from('20:15'), Instant.from('2030-06-07T20:15Z')];
      return values.map((value) => value.toLocaleString());
    }
    case 'tables': {
      const one = new Table([['A1', 'ann']]);
      const other = new Table([['A1', 'ben']]);
      return [isDeepStrictEqual(one, other), Reflect.ownKeys(one).length, one.valueOf === Object.prototype.valueOf];
    }
    case 'pins':
      return [Date.now(), Math.random()];
    default:
      return null;
  }
}

/** Any other command is only listed. */
export const measured = ['math', 'locale', 'temporal', 'tables', 'pins'] as const;

export function measurementsBy(library: Library, more: object = {}): Measurements {
  return library.defineMachine({
    name: 'measurements',
    initial: [] as readonly string[],
    apply(lines, what: string) {
      const value = measure(library, what);
      const line = value === null ? what : `${what} ${JSON.stringify(value)}`;
      return { state: [...lines, line], result: line };
    },
    ...more,
  });
}

export type Rules = 'plain' | 'roles' | 'without previous' | 'gained roles';

/** The machine with which each folder was last opened. */
export const machines: Readonly<Record<Rules, (library: Library) => Measurements>> = {
  plain: (library) => measurementsBy(library),
  roles: (library) => measurementsBy(library, { may: 'editor' }),
  'without previous': (library) => measurementsBy(library, { version: 2 }),
  'gained roles': (library) =>
    measurementsBy(library, { version: 2, previous: measurementsBy(library), may: 'editor' }),
};
