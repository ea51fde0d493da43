/** The functions of `Math` that strict rules get. Their results are a stored format. */
import { createHash } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { seededRandom } from '../../src/core/random.ts';
import type { ApproximatedName } from '../../src/machine/environment/approximated-math.ts';
import { portableMath } from '../../src/machine/environment/portable-math.ts';

type MathFunction = (...operands: number[]) => number;

const names = Object.keys(portableMath);
const portable = (name: string): MathFunction => portableMath[name as ApproximatedName];
const builtIn = (name: string): MathFunction => Reflect.get(Math, name) as MathFunction;
const hasTwo = (name: string): boolean => ['atan2', 'hypot', 'pow'].includes(name);

/** Returns operands of either sign, from 2^-20 to 2^20. Every step is exact. */
function operandsOf(name: string): number[][] {
  const random = seededRandom(1, 2, 3);
  const next = (): number =>
    (((random.below(2 ** 30) - 2 ** 29) / 2 ** 29) * Number(1n << BigInt(random.below(41)))) / 2 ** 20;
  return Array.from({ length: 5000 }, () => (hasTwo(name) ? [next(), next()] : [next()]));
}

const magnitudes = [0, 5e-324, 1 / 3, 0.5, 1, 2, 3, 10, 710, 710.4, 2 ** 53, 1e22, 1e308, Infinity];
const special = [Number.NaN, ...magnitudes.flatMap((x) => [x, -x])];

const isClose = (actual: number, expected: number): boolean =>
  Object.is(actual, expected) || (actual !== 0 && Math.abs(actual / expected - 1) < 1e-15);

describe('C39 the portable functions of Math', () => {
  test('return the values that stored logs depend on', () => {
    const digestOf = (name: string): string => {
      const results = operandsOf(name).map((operands) => portable(name)(...operands));
      return createHash('sha256').update(results.join()).digest('hex').slice(0, 12);
    };
    expect(Object.fromEntries(names.map((name) => [name, digestOf(name)]))).toEqual({
      acos: 'db3c10dc9542',
      acosh: 'fbef2c1e573c',
      asin: '30c661e9da59',
      asinh: '3f2848585d00',
      atan: '22536d98c7c1',
      atan2: '1a9d5aa9b6bb',
      atanh: '7bfdde498bf4',
      cbrt: 'd859341bf0be',
      cos: '08dd43e6534e',
      cosh: 'd2a4dc9ce7e2',
      exp: 'cff7e3578dc1',
      expm1: 'ab4180878280',
      hypot: '5f0d1ed1f00c',
      log: '9831ff804e4d',
      log10: '56720532ec23',
      log1p: '434a3f5fb639',
      log2: '1ab89dc65a09',
      pow: '5f5fc5bc2dc3',
      sin: 'b5487ee0aa9b',
      sinh: '108290f0e1c8',
      tan: 'c78e9625660b',
      tanh: '97a7a79cef00',
    });
  });

  test.each(names)('%s agrees with the built-in function, except in the last digit', (name) => {
    const edges = special.flatMap((x) => (hasTwo(name) ? special.map((y) => [x, y]) : [[x]]));
    const differs = (operands: number[]): boolean => !isClose(portable(name)(...operands), builtIn(name)(...operands));
    expect([...edges, ...operandsOf(name)].filter(differs)).toEqual([]);
  });

  test.each<[string, number[], number]>([
    ['exp', [1], Math.E],
    ['pow', [10, -5], 1e-5],
    ['pow', [-10, 23], -1e23],
    ['pow', [3, 33], 5_559_060_566_555_523],
    ['log10', [1000], 3],
    ['log2', [8], 3],
    ['cbrt', [27], 3],
    ['hypot', [], 0],
    ['hypot', [-3], 3],
    ['hypot', [3, 4, 12], 13],
    ['hypot', [Number.NaN, 1, -Infinity], Infinity],
  ])('%s of %j is exactly %d', (name, operands, expected) => {
    expect(portable(name)(...operands)).toBe(expected);
  });
});
