/** The key to the marks in `Logs`. Its samples share their styles with the entries, in `logs.css`. */
import type { ReactElement } from 'react';

const marks: readonly (readonly [sample: string, sign: string, meaning: string])[] = [
  ['entry open', '', 'not committed'],
  ['entry committed', '', 'committed'],
  ['entry applied', '', 'applied'],
  ['last-committed', '', 'commit index'],
  ['entry open volatile', '', 'not on disk'],
  ['entry open conflict', '', 'conflict'],
  ['compacted', '', 'in snapshot'],
  ['sign', '·', 'no-op'],
  ['sign', '★', 'leader'],
  ['match', '', 'matchIndex'],
  ['next', '', 'nextIndex'],
];

export function LogLegend(): ReactElement {
  return (
    <ul className="log-legend term-1" aria-label="Legend of the logs">
      {marks.map(([sample, sign, meaning]) => (
        <li key={meaning}>
          <span className={`sample ${sample}`}>{sign}</span>
          {meaning}
        </li>
      ))}
    </ul>
  );
}
