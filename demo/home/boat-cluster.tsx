/** The landing page's cluster: a prompt, three members in frames, and the lab's views of their traces. */
import type { NodeId, Picture } from 'flotilla/devtools';
import { memo, type ReactElement, useCallback, useEffect, useState, useSyncExternalStore } from 'react';
import { createRoot } from 'react-dom/client';
import { emptyPicture } from '../cluster/cluster-recording.ts';
import { type Frame, FrameCluster } from '../cluster/frame-cluster.ts';
import { MemberWindows } from '../cluster/member-windows.tsx';
import { claimSlot } from '../cluster/saved-cluster.ts';
import { longestTimeoutMs, tickMs } from '../cluster/timing.ts';
import { TraceCollector } from '../cluster/trace-collector.ts';
import { useRedrawing } from '../cluster/use-redrawing.ts';
import type { BoatMember } from '../live-example/view.ts';
import { reachableSignaling } from '../shared/signaling-probe.ts';
import { LogLegend } from '../view/log-legend.tsx';
import { Logs } from '../view/logs.tsx';
import { Ring, type Selection } from '../view/ring.tsx';
import { type TimelineEvent, leaderOf } from '../view/timeline.ts';
import { type Absence, type Step, Tour } from './tour.ts';

type OpenFrame = Extract<Frame<BoatMember>, { readonly state: 'open' }>;

const shownEvents = 8;

export async function showCluster(place: Element): Promise<void> {
  const [slot, signaling] = await Promise.all([claimSlot('boats'), reachableSignaling()]);
  createRoot(place).render(<BoatCluster cluster={new FrameCluster({ page: 'live-example/', slot, signaling })} />);
}

/** What the page knows of one group. Starting over replaces it. */
interface Watch {
  readonly collector: TraceCollector;
  readonly tour: Tour;
}

function useWatch(group: string | undefined): Watch | null {
  const [watch, setWatch] = useState<Watch | null>(null);
  useEffect(() => {
    if (group === undefined) return undefined;
    const collector: TraceCollector = new TraceCollector(group, () => {
      collector.cluster.setNames(new Map([...collector.members].map(([id, { name }]) => [id, name as NodeId])));
    });
    setWatch({ collector, tour: new Tour() });
    return () => {
      collector.stop();
      setWatch(null);
    };
  }, [group]);
  return watch;
}

function BoatCluster({ cluster }: { readonly cluster: FrameCluster<BoatMember> }): ReactElement {
  const frames = useSyncExternalStore(cluster.subscribe, cluster.getFrames);
  const watch = useWatch(cluster.saved?.group);
  const [selection, setSelection] = useState<Selection>(null);
  useRedrawing(useCallback(() => watch?.collector.cluster.advance(), [watch]));
  useEffect(() => {
    for (const { handle } of frames.filter(isOpen)) {
      handle.member.onOutcome = (outcome) => {
        if (outcome === 'added' || outcome === 'removed') watch?.tour.written();
      };
    }
  }, [frames, watch]);
  const { now = 0, recording, timeline } = watch?.collector.cluster ?? {};
  const picture = watch?.collector.cluster.pictureAt(now) ?? emptyPicture;
  const absences = watch === null ? [] : absencesOf(frames, watch.collector);
  const { text, action } = (watch?.tour ?? new Tour()).prompt({ picture, absences });
  return (
    <>
      <div className="prompt">
        <p id="story" role="status">
          {text}
        </p>
        {action && watch && (
          <button className="primary" onClick={() => void perform(action.step, cluster, watch, picture)}>
            {action.label}
          </button>
        )}
      </div>
      <MemberWindows {...{ cluster, frames, picture }} collector={watch?.collector ?? null} />
      <div className="diagram">
        <div className="members">
          <Ring
            {...{ picture, longestTimeoutMs, tickMs, selection }}
            flights={recording?.flights(now) ?? []}
            time={now}
            transports={watch?.collector.transports ?? new Map()}
            onSelect={setSelection}
          />
        </div>
        <div className="log-view">
          <h2>
            Logs, with each entry’s term <button onClick={() => void cluster.startOver()}>Start over</button>
          </h2>
          <Logs picture={picture} selection={selection} onSelect={setSelection} />
          <LogLegend />
        </div>
        <Events events={timeline?.events ?? []} count={timeline?.events.length ?? 0} />
      </div>
    </>
  );
}

/** @param count the length of `events`, which grows in place */
const Events = memo(function Events(props: { readonly events: readonly TimelineEvent[]; readonly count: number }) {
  const first = Math.max(0, props.count - shownEvents);
  const items = props.events.slice(first).map(({ text }, i) => <li key={first + i}>{text}</li>);
  return (
    <section className="events" aria-label="Events">
      <h2>Events</h2>
      <ol>{items.reverse()}</ol>
    </section>
  );
});

const isOpen = (frame: Frame<BoatMember>): frame is OpenFrame => frame.state === 'open';

function absencesOf(frames: readonly Frame<BoatMember>[], collector: TraceCollector): Absence[] {
  return frames.flatMap((frame): Absence[] => {
    const name = frame.name as NodeId;
    if (frame.state === 'closed' || frame.state === 'failed') return [{ name, kind: 'closed' }];
    return isOpen(frame) && collector.isIsolated(frame.handle.id) ? [{ name, kind: 'isolated' }] : [];
  });
}

/** Returns a free place, after making room if every place is taken. */
async function freePlace({ member }: OpenFrame['handle']): Promise<number> {
  for (let place = 1; member.freePlaces().length === 0 && place <= 12; place++) await member.click(place);
  const free = member.freePlaces();
  return free[Math.floor(free.length / 2)] ?? 1;
}

async function perform(step: Step, cluster: FrameCluster<BoatMember>, watch: Watch, picture: Picture): Promise<void> {
  const { collector, tour } = watch;
  const open = cluster.getFrames().filter(isOpen);
  const leader = open.find(({ name }) => name === leaderOf(picture)?.id);
  const [one, other] = open.filter((frame) => frame !== leader);
  if (step === 'reload') location.reload();
  if (step === 'restore') {
    for (const frame of cluster.getFrames()) {
      if (isOpen(frame)) collector.setIsolated(frame.handle.id, false);
      else if (frame.state !== 'opening') cluster.reopen(frame.name);
    }
  }
  if (leader === undefined || one === undefined || other === undefined) return;
  if (step === 'write') await one.handle.member.click(await freePlace(one.handle));
  if (step === 'close') cluster.close(leader.name);
  if (step === 'contend') {
    const place = await freePlace(one.handle);
    const outcomes = await Promise.all([one, other].map(({ handle }) => handle.member.click(place)));
    if (outcomes[1] === 'refused') tour.contested(one.name, other.name);
    else if (outcomes[0] === 'refused') tour.contested(other.name, one.name);
  }
  if (step === 'isolate') {
    const place = await freePlace(leader.handle);
    collector.setIsolated(leader.handle.id, true);
    await collector.until(() => collector.isIsolated(leader.handle.id));
    await leader.handle.member.click(place);
  }
}
