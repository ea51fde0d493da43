/** The event log, in sentences. Screen readers announce the newest. */
import type { ReactElement } from 'react';
import type { Timeline } from '../view/timeline.ts';

const shownHeadlines = 30;

export function Story({
  timeline,
  time,
  onSeek,
}: {
  readonly timeline: Timeline;
  readonly time: number;
  readonly onSeek: (time: number) => void;
}): ReactElement {
  const told = timeline.headlines
    .filter(({ at }) => at <= time)
    .slice(-shownHeadlines)
    .reverse();
  return (
    <section className="panel story" aria-label="Events">
      <h2>Events</h2>
      {told.length === 0 && (
        <p className="quiet">No events yet. The first member whose election timer expires starts an election.</p>
      )}
      <ol aria-live="polite">
        {told.map(({ at, text, weight }) => (
          <li key={`${at} ${text}`} className={weight}>
            <button
              type="button"
              title="Jump to this event"
              onClick={() => {
                onSeek(at);
              }}
            >
              <time>{(at / 1000).toFixed(1)}</time> {text}
            </button>
          </li>
        ))}
      </ol>
    </section>
  );
}
