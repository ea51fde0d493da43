/** Draws a class with the lab's views: the ring, the logs, the events and the space-time diagram. */
import type { NodeId } from 'flotilla';
import { memo, type ReactElement, type ReactNode, useCallback, useMemo, useState } from 'react';
import { Button } from 'react-aria-components';
import type { Picture } from '../../toolkit/trace/picture.ts';
import { emptyPicture } from '../cluster/cluster-recording.ts';
import { longestTimeoutMs, tickMs } from '../cluster/timing.ts';
import { useRedrawing } from '../cluster/use-redrawing.ts';
import { EventLog } from '../lab/event-log.tsx';
import { UntrustedValue } from '../shared/untrusted-value.tsx';
import { LogLegend } from '../view/log-legend.tsx';
import { Logs } from '../view/logs.tsx';
import { Ring, type Selection } from '../view/ring.tsx';
import { SpaceTime } from '../view/space-time.tsx';
import { leaderOf, type Timeline } from '../view/timeline.ts';
import type { ClassMember } from './class-member.ts';
import { largeClassSize, type DemoGroup } from './class-presence.ts';
import { MemberPanel } from './member-panel.tsx';
import type { Classroom } from './classroom.ts';
import { useTable } from './use-group.ts';
import '../view/workbench.css';

/** The parts in which the two kinds of page differ. */
interface Parts {
  readonly above?: ReactNode;
  readonly menu: ReactNode;
  readonly windows?: ReactNode;
  readonly notice: ReactNode;
  readonly own: ReactNode;
}

interface ClassViewProps {
  /** Null until the group exists. */
  readonly classroom: Classroom | null;
  readonly home: () => ClassMember | null;
  /** Called for each drawing, with the current picture. */
  readonly children: (now: { readonly picture: Picture; readonly home: ClassMember | null }) => Parts;
}

export function ClassView({ classroom, home: homeOf, children }: ClassViewProps): ReactElement {
  useRedrawing(useCallback(() => classroom?.cluster.advance(), [classroom]));
  const [selection, setSelection] = useState<Selection>(null);
  /** The moment that the user looks at; null for now. */
  const [seen, setSeen] = useState<number | null>(null);
  const { now = 0, recording, timeline } = classroom?.cluster ?? {};
  const time = seen ?? now;
  const current = classroom?.pictureAt(now) ?? emptyPicture;
  const picture = seen === null ? current : (classroom?.pictureAt(seen) ?? current);
  const home = homeOf();
  const group = home?.group ?? null;
  const member = selection?.kind === 'member' ? picture.members.get(selection.id) : undefined;
  const self = group === null ? undefined : classroom?.cluster.shownId(group.memberId);
  const few = useMemo(() => closest(picture, self, member?.id), [picture, self, member?.id]);
  const cut = useCallback((one: NodeId, other: NodeId) => classroom?.cut(one, other), [classroom]);
  const { above, menu, windows, notice, own } = children({ picture: current, home });
  const { incompatible = 0 } = classroom ?? {};
  const transports = classroom?.collector.transports ?? new Map<string, string>();
  return (
    <>
      {above}
      <div className="class">
        {menu}
        {windows}
        <div className="stage">
          <Ring
            {...{ picture, time, longestTimeoutMs, tickMs, selection }}
            flights={recording?.flights(time) ?? []}
            transports={transports}
            onSelect={setSelection}
            onLink={cut}
          />
          <p className="transports">{describeTransports(transports)}</p>
        </div>
        <div className="side">
          {notice}
          {own}
          {incompatible > 0 && (
            <p className="quiet">{incompatible} more are using another version of this page and need to reload it.</p>
          )}
          {member !== undefined && classroom !== null && <MemberPanel {...{ group, classroom, member }} />}
          <section className="log-view" aria-label="Logs of all members">
            <h2>Logs</h2>
            <Logs picture={few} selection={selection} onSelect={setSelection} />
            <LogLegend />
            {few !== picture && (
              <p className="quiet">
                Showing the voters and you, out of {picture.members.size} members. Tap another member to see its log.
              </p>
            )}
          </section>
          <aside>
            {timeline && <Events {...{ timeline, seen }} count={timeline.events.length} onSeek={setSeen} />}
            <section className="panel agreed" aria-label="State">
              <h2>Replicated state</h2>
              <State group={group} hasLeader={group?.status().noLeader === null} />
            </section>
          </aside>
        </div>
        <section className="time-view" aria-label="Space-time diagram">
          {seen !== null && (
            <p className="past">
              This was {((now - seen) / 1000).toFixed(0)} seconds ago.{' '}
              <Button className="primary" onPress={() => setSeen(null)}>
                Back to now
              </Button>
            </p>
          )}
          {recording && timeline && (
            <SpaceTime
              {...{ recording, timeline, selection }}
              members={few.members}
              time={now}
              span={20_000}
              hidesHeartbeats
              onSeek={(at) => setSeen(Math.max(0, Math.min(at, now)))}
            />
          )}
        </section>
      </div>
    </>
  );
}

/** Counts the links of this browser's members by transport. Among many members, the ring has no room for labels. */
function describeTransports(transports: ReadonlyMap<string, string>): string {
  const names = [...transports.values()];
  const counts = [...new Set(names)].map((name) => `${names.filter((each) => each === name).length / 2} ${name}`);
  return counts.length === 0 ? '' : `Links: ${counts.join(', ')}`;
}

/** In a crowd, keeps those whose logs say something: the voters, this page's member, and the selected one. */
function closest(picture: Picture, self: NodeId | undefined, selected: NodeId | undefined): Picture {
  if (picture.members.size <= largeClassSize) return picture;
  const { voters = [] } = leaderOf(picture) ?? (self && picture.members.get(self)) ?? {};
  const isClose = (id: NodeId): boolean => id === self || id === selected || voters.includes(id);
  return { ...picture, members: new Map([...picture.members].filter(([id]) => isClose(id))) };
}

interface EventsProps {
  readonly timeline: Timeline;
  /** The number of events, because the timeline grows in place. */
  readonly count: number;
  readonly seen: number | null;
  readonly onSeek: (time: number) => void;
}

const Events = memo(function Events({ timeline, seen, onSeek }: EventsProps): ReactElement {
  return <EventLog timeline={timeline} time={seen ?? Number.POSITIVE_INFINITY} onSeek={onSeek} />;
});

interface StateProps {
  readonly group: DemoGroup | null;
  readonly hasLeader: boolean;
}

/** Only a member that is in touch with a leader can tell that the cluster has no data. */
function explainEmptyState({ group, hasLeader }: StateProps): string {
  if (group === null) return 'No member is running in this tab, so it cannot show the state.';
  return hasLeader
    ? 'Nothing is set yet.'
    : 'This member’s copy is empty. It may be behind until it hears from a leader.';
}

const State = memo(function State(props: StateProps): ReactElement {
  const rows = Object.entries(useTable(props.group));
  if (rows.length === 0) return <p className="quiet">{explainEmptyState(props)}</p>;
  return (
    <table className="state">
      <thead>
        <tr>
          <th scope="col">Key</th>
          <th scope="col">Value</th>
        </tr>
      </thead>
      <tbody>
        {rows.map(([key, value]) => (
          <tr key={key}>
            <td>
              <bdi>{key}</bdi>
            </td>
            <td>
              <UntrustedValue value={value}>
                <bdi>{value}</bdi>
              </UntrustedValue>
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
});
