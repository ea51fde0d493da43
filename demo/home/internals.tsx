/** What the landing page shows on request: the ring with its messages, and the latest events. */
import { type ReactElement, useEffect, useRef, useState } from 'react';
import { longestTimeoutMs, tickMs } from '../cluster/timing.ts';
import { Ring, type Selection } from '../view/ring.tsx';
import type { Challenge } from './challenge.ts';

const shownEvents = 9;

export function Internals({ challenge }: { readonly challenge: Challenge }): ReactElement {
  const [selection, setSelection] = useState<Selection>(null);
  const element = useRef<HTMLElement>(null);
  useEffect(() => {
    element.current?.scrollIntoView({ block: 'nearest' });
  }, []);
  const { picture, collector } = challenge;
  const { now, recording, timeline } = collector.cluster;
  const first = Math.max(0, timeline.events.length - shownEvents);
  const events = timeline.events.slice(first).map(({ text }, i) => <li key={first + i}>{text}</li>);
  return (
    <section ref={element} className="internals" aria-label="Messages and events">
      <div className="members">
        <Ring
          {...{ picture, longestTimeoutMs, tickMs, selection }}
          flights={recording.flights(now)}
          time={now}
          transports={collector.transports}
          onSelect={setSelection}
        />
      </div>
      <div>
        <h2>Latest events</h2>
        <ol>{events.reverse()}</ol>
      </div>
    </section>
  );
}
