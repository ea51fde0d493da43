/** The event log, in sentences. Screen readers announce the newest. */
import type { ReactElement } from 'react';
import type { Timeline } from '../view/timeline.ts';

/** The number of recent events that are listed. Truncations and retries stay, however old they are. */
const shownEvents = 30;

export function EventLog({
  timeline,
  time,
  onSeek,
}: {
  readonly timeline: Timeline;
  readonly time: number;
  readonly onSeek: (time: number) => void;
}): ReactElement {
  const past = timeline.events.filter(({ at }) => at <= time);
  const described = [...past.entries()]
    .filter(([place, { topic }]) => topic !== undefined || place >= past.length - shownEvents)
    .reverse();
  return (
    <section className="panel story" aria-label="Events">
      <h2>Events</h2>
      {described.length === 0 && (
        <p className="quiet">No events yet. The first member whose election timer expires starts an election.</p>
      )}
      <ol aria-live="polite">
        {described.map(([place, { at, text, weight, topic }]) => (
          <li key={`${place} ${text}`} className={topic ?? weight}>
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
