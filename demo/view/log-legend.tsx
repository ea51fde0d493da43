/** The key to the marks in `Logs`. Its samples share their styles with the entries, in `logs.css`. */
import { type ReactElement, useContext } from 'react';
import { type Notation, NotationContext, type NotationPart } from './notation.ts';

type Mark = readonly [sample: string, sign: string, meaning: string, part: NotationPart];

function marksOf(notation: Notation): readonly Mark[] {
  const marks: readonly Mark[] = [
    ['entry open', '', 'not known to be committed', 'commitment'],
    [notation.has('entry-stages') ? 'entry committed' : 'entry', '', 'committed', 'commitment'],
    ['entry applied', '', 'applied', 'entry-stages'],
    ['last-committed', '', 'commit index', 'commit-index'],
    ['entry open volatile', '', 'not on disk', 'entry-stages'],
    ['entry open conflict', '', 'conflict', 'conflicts'],
    ['compacted', '', 'in snapshot', 'snapshots'],
    ['sign', '·', 'no-op', 'no-ops'],
    ['crowned', '', 'leader', 'roles'],
    ['match', '', 'matchIndex', 'progress'],
    ['next', '', 'nextIndex', 'progress'],
  ];
  return marks.filter(([, , , part]) => notation.has(part));
}

export function LogLegend(): ReactElement | null {
  const marks = marksOf(useContext(NotationContext));
  if (marks.length === 0) return null;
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
