/** A term as number, colour and shape, so that it can be told from others without seeing colours. */
import type { ReactElement } from 'react';
import { termClass } from './names.ts';

const shapes = [
  <circle key="0" r={10} />,
  <path key="1" d="M-10 -9H10V9H-10Z" />,
  <path key="2" d="M0 -13L12 8H-12Z" />,
  <path key="3" d="M0 -13L13 0L0 13L-13 0Z" />,
  <path key="4" d="M0 -12L12 -3L7 10H-7L-12 -3Z" />,
  <path key="5" d="M-6 -11H6L12 0L6 11H-6L-12 0Z" />,
] as const;

export function TermBadge({
  term,
  x,
  y,
}: {
  readonly term: number;
  readonly x: number;
  readonly y: number;
}): ReactElement {
  return (
    <g className={`term-badge ${termClass(term)}`} transform={`translate(${x} ${y}) scale(1.5)`}>
      {shapes[term % shapes.length]}
      <text y={term % shapes.length === 2 ? 6 : 4}>{term}</text>
    </g>
  );
}
