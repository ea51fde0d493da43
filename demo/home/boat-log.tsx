/** A member's log as a row of boats. Membership entries, no-ops and repeats of a retried command are left out. */
import { memo, type ReactElement } from 'react';
import type { MemberPicture } from '../../toolkit/trace/picture.ts';
import { type Boats, boatSvg, parseMove } from '../live-example/boat.ts';

const labels = { committed: 'committed', pending: 'not known to be committed', refused: 'refused' } as const;
const shownEntries = 7;

export interface BoatEntry {
  readonly index: number;
  readonly term: number;
  readonly place: number;
  readonly state: keyof typeof labels;
}

export function boatEntries({ log, commit }: MemberPicture, boats: Boats): readonly BoatEntry[] {
  const entries = new Map<string, BoatEntry>();
  for (const { index, term, text } of log.entries) {
    const move = parseMove(text);
    if (move === null || entries.has(move.boat)) continue;
    const owner = index <= commit ? boats[move.place] : undefined;
    const state = owner === undefined ? 'pending' : owner === move.boat ? 'committed' : 'refused';
    entries.set(move.boat, { index, term, place: move.place, state });
  }
  return [...entries.values()];
}

const Boat = memo(function Boat({ place }: { readonly place: number | null }) {
  return <span dangerouslySetInnerHTML={{ __html: boatSvg(place) }} />;
});

export function BoatLog(props: { readonly name: string; readonly entries: readonly BoatEntry[] }): ReactElement {
  const { name, entries } = props;
  return (
    <div className="boat-log">
      <span aria-hidden="true">Log{entries.length > shownEntries && `, last\u00a0${shownEntries}`}</span>
      {entries.length === 0 && <i>Boats that you add appear here.</i>}
      <ol hidden={entries.length === 0} aria-label={`Log of ${name}`}>
        {entries.slice(-shownEntries).map(({ index, term, place, state }) => {
          const label = `Boat ${place}, ${labels[state]}: entry ${index} of term ${term}`;
          return (
            <li key={index} data-state={state} title={label}>
              <Boat place={place} />
              <span className="for-readers">{label}</span>
            </li>
          );
        })}
      </ol>
    </div>
  );
}

/** Explains the kinds of entries that the logs show, once there is more than one. */
export function Legend({ logs }: { readonly logs: readonly (readonly BoatEntry[])[] }): ReactElement {
  const shown = new Set<string>(logs.flatMap((log) => log.slice(-shownEntries).map(({ state }) => state)));
  const kinds = shown.size > 1 ? Object.entries(labels).filter(([state]) => shown.has(state)) : [];
  return (
    <ul className="boat-legend" aria-label="Legend">
      {kinds.map(([state, label]) => (
        <li key={state} data-state={state}>
          <Boat place={null} />
          {label}
        </li>
      ))}
    </ul>
  );
}
