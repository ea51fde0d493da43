/** What a page and its build both know about the portable `Math`, without its code. */

/** The functions of `Math` that engines may round as they like. */
export const approximatedNames = [
  'acos',
  'acosh',
  'asin',
  'asinh',
  'atan',
  'atan2',
  'atanh',
  'cbrt',
  'cos',
  'cosh',
  'exp',
  'expm1',
  'hypot',
  'log',
  'log10',
  'log1p',
  'log2',
  'pow',
  'sin',
  'sinh',
  'tan',
  'tanh',
] as const;

export type ApproximatedName = (typeof approximatedNames)[number];

export type MathFunction = (...operands: number[]) => number;

/** The functions by their names in `Math`. They take numbers, and convert nothing. */
export type PortableMath = Readonly<Record<ApproximatedName, MathFunction>>;

/** The key of the registered symbol with which a build marks a machine whose releases use none of those functions. */
export const exactMathKey = 'flotilla.exactMath';
