/** The output format of all benchmarks: one line of JSON for each figure, or a readable line. */

export interface Figure {
  readonly name: string;
  readonly value: number;
  readonly unit: string;
  /** Number of measurements behind the value. */
  readonly n: number;
  /** The baseline, measured in the same run: another project, or the minimum that is possible. */
  readonly floor?: number;
  /** The interquartile range, if the value is a median. */
  readonly spread?: readonly [from: number, to: number];
}

/** Rounds to four significant digits: the measurements are not more precise. */
function round(value: number): number {
  return Number(value.toPrecision(4));
}

export function print({ name, value, unit, n, floor, spread }: Figure, asJson: boolean): void {
  const compared = floor === undefined ? undefined : { floor: round(floor), ratio: round(value / floor) };
  const half = spread?.map(round);
  if (asJson) {
    console.log(JSON.stringify({ name, value: round(value), unit, n, ...(half && { spread: half }), ...compared }));
  } else {
    const against = compared === undefined ? '' : `  ${compared.ratio} times ${compared.floor}`;
    console.log(
      `${name.padEnd(32)} ${String(round(value)).padStart(10)} ${unit}  (n = ${n}${half ? `, half of them ${half.join(' to ')}` : ''})${against}`,
    );
  }
}

/** Returns a percentile of the samples, by the nearest-rank method. */
export function quantile(samples: readonly number[], share: number): number {
  const sorted = samples.toSorted((a, b) => a - b);
  return sorted[Math.min(sorted.length - 1, Math.ceil(share * sorted.length) - 1)] ?? Number.NaN;
}

/** Returns the median and interquartile range of the samples. */
export function middleOf(samples: readonly number[]): Pick<Figure, 'value' | 'n' | 'spread'> {
  const [from, value, to] = [0.25, 0.5, 0.75].map((share) => quantile(samples, share)) as [number, number, number];
  return { value, n: samples.length, spread: [from, to] };
}

/** Shows progress, on a terminal only. */
export function progress(text: string): void {
  if (process.stderr.isTTY) process.stderr.write(`\r\u001b[K${text}`);
}
