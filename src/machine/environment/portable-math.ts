/**
 * The 22 functions of `Math` that ECMAScript lets each engine round in its own way, computed only with operations that
 * it defines exactly. Strict rules get these instead (C39). Their results are a stored format, so neither this file nor
 * the pinned packages may change one.
 */
import acos from '@stdlib/math-base-special-acos';
import acosh from '@stdlib/math-base-special-acosh';
import asin from '@stdlib/math-base-special-asin';
import asinh from '@stdlib/math-base-special-asinh';
import atan from '@stdlib/math-base-special-atan';
import atan2 from '@stdlib/math-base-special-atan2';
import atanh from '@stdlib/math-base-special-atanh';
import cbrt from '@stdlib/math-base-special-cbrt';
import cos from '@stdlib/math-base-special-cos';
import cosh from '@stdlib/math-base-special-cosh';
import exp from '@stdlib/math-base-special-exp';
import expm1 from '@stdlib/math-base-special-expm1';
import hypot from '@stdlib/math-base-special-hypot';
import log from '@stdlib/math-base-special-ln';
import log10 from '@stdlib/math-base-special-log10';
import log1p from '@stdlib/math-base-special-log1p';
import log2 from '@stdlib/math-base-special-log2';
import pow from '@stdlib/math-base-special-pow';
import sin from '@stdlib/math-base-special-sin';
import sinh from '@stdlib/math-base-special-sinh';
import tan from '@stdlib/math-base-special-tan';
import tanh from '@stdlib/math-base-special-tanh';
import type { PortableMath } from './approximated-math.ts';

/** From here on, the packages' `cosh` and `sinh` can overflow although the result is finite. */
const nearOverflow = 709;

function halfExp(x: number): number {
  const root = exp(x / 2);
  return (root / 2) * root;
}

const isZeroOrNotFinite = (x: number): boolean => x === 0 || !Number.isFinite(x);

/** The package departs from ECMAScript for special operands, and for a negative base with a huge exponent. */
function power(base: number, exponent: number): number {
  // For these operands, the standard prescribes the result of `**`.
  if (isZeroOrNotFinite(base) || isZeroOrNotFinite(exponent)) return base ** exponent;
  if (base < 0) return Number.isInteger(exponent) ? (exponent % 2 === 0 ? 1 : -1) * power(-base, exponent) : Number.NaN;
  // Code that rounds to decimal places expects `Math.pow(10, -5)` to equal `1e-5`.
  return base === 10 && Number.isSafeInteger(exponent) ? Number(`1e${exponent}`) : pow(base, exponent);
}

function length(...sides: number[]): number {
  if (sides.some((side) => Math.abs(side) === Infinity)) return Infinity;
  return sides.reduce((sum, side) => hypot(sum, side), 0);
}

export const portableMath: PortableMath = {
  acos,
  acosh,
  asin,
  asinh,
  atan,
  // The package returns +π instead of -π if `y / x` underflows.
  atan2: (y, x) => (y < 0 ? -atan2(-y, x) : atan2(y, x)),
  atanh,
  cbrt,
  cos,
  cosh: (x) => (Math.abs(x) > nearOverflow ? halfExp(Math.abs(x)) : cosh(x)),
  exp: (x) => (x === 1 ? Math.E : exp(x)),
  expm1,
  hypot: length,
  log,
  log10,
  log1p,
  log2,
  pow: power,
  sin,
  sinh: (x) => (Math.abs(x) > nearOverflow ? Math.sign(x) * halfExp(Math.abs(x)) : sinh(x)),
  tan,
  tanh,
};
