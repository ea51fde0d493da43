/** The page of an open class: this member's role and actions, and a visualization of all members. */
import type { GroupStatus, NodeId } from 'flotilla';
import type { MemberPicture, Picture } from 'flotilla/devtools';
import { GroupProvider, useConnection, useReplicated } from 'flotilla/react';
import { memo, type ReactElement, useCallback, useEffect, useMemo, useState } from 'react';
import { Button } from 'react-aria-components';
import { flushSync } from 'react-dom';
import { Story } from '../lab/story.tsx';
import { UntrustedValue } from '../shared/untrusted-value.tsx';
import { Logs } from '../view/logs.tsx';
import { beforeFrame, keepDoing } from '../view/pace.ts';
import { Ring, type Selection } from '../view/ring.tsx';
import { SpaceTime } from '../view/space-time.tsx';
import { leaderOf } from '../view/timeline.ts';
import { ClassMenu } from './class-menu.tsx';
import { ClassTask } from './class-task.tsx';
import { crowd, idOf } from './classmates.ts';
import { Classmember, cutMs } from './classmember.tsx';
import { Classroom, type ClassView } from './classroom.ts';
import type { Table } from './machine.ts';
import { keepOwnName, MyPlace, ownName } from './my-place.tsx';
import type { DemoGroup } from './session.ts';
import '../view/workbench.css';

const longestTimeoutMs = 2000;

export function ClassPage({ group }: { readonly group: DemoGroup }): ReactElement {
  const [classroom, setClassroom] = useState<Classroom | null>(null);
  useEffect(() => {
    const opened = new Classroom(group, ownName(), keepOwnName);
    setClassroom(opened);
    return () => {
      opened.stop();
    };
  }, [group]);
  return (
    <GroupProvider group={group}>
      {classroom !== null && (
        <ClassTask group={group} classroom={classroom}>
          <OpenClass group={group} classroom={classroom} />
        </ClassTask>
      )}
    </GroupProvider>
  );
}

function OpenClass({ group, classroom }: { readonly group: DemoGroup; readonly classroom: Classroom }): ReactElement {
  const { now, view } = useDrawings(classroom);
  const status = useConnection();
  const [selection, setSelection] = useState<Selection>(null);
  const [seen, setSeen] = useState<number | null>(null);
  const time = seen ?? now;
  const picture = seen === null ? view.picture : classroom.pictureAt(seen);
  const member = selection?.kind === 'member' ? picture.members.get(selection.id) : undefined;
  const self = idOf(view.name, true);
  const few = useMemo(() => closest(picture, self, member), [picture, self, member]);
  const cut = useCallback(
    (one: NodeId, other: NodeId) => {
      classroom.cut(one, other, cutMs);
    },
    [classroom],
  );
  const rename = useCallback(
    (name: string) => {
      classroom.rename(name);
    },
    [classroom],
  );
  useTitle(status);
  return (
    <div className="class">
      <ClassMenu group={group} classroom={classroom} />
      <div className="stage">
        <Ring
          picture={picture}
          flights={classroom.recording.flights(time)}
          time={time}
          longestTimeoutMs={longestTimeoutMs}
          tickMs={1}
          selection={selection}
          onSelect={setSelection}
          onLink={cut}
        />
      </div>
      <div className="side">
        <MyPlace
          group={group}
          status={status}
          name={view.name}
          rename={rename}
          me={view.picture.members.get(self)}
          leader={leaderOf(view.picture)}
          strangers={view.strangers}
        />
        {member !== undefined && <Classmember group={group} classroom={classroom} member={member} />}
        <section className="log-view" aria-label="Logs of all members">
          <Logs picture={few} selection={selection} onSelect={setSelection} />
          {few !== picture && (
            <p className="quiet">
              Showing the voters and you, out of {picture.members.size} members. Tap another member to see its log.
            </p>
          )}
        </section>
        <Aside classroom={classroom} view={view} seen={seen} onSeek={setSeen} />
      </div>
      <section className="time-view" aria-label="Space-time diagram">
        {seen !== null && (
          <p className="past">
            This was {((now - seen) / 1000).toFixed(0)} seconds ago.{' '}
            <Button
              className="primary"
              onPress={() => {
                setSeen(null);
              }}
            >
              Back to now
            </Button>
          </p>
        )}
        <SpaceTime
          recording={classroom.recording}
          timeline={classroom.timeline}
          members={few.members}
          time={now}
          span={20_000}
          hidesHeartbeats
          selection={selection}
          onSeek={(at) => {
            setSeen(Math.max(0, Math.min(at, now)));
          }}
        />
      </section>
    </div>
  );
}

/** In a crowd, those whose logs say something: who votes, this page's member, and the chosen one. */
function closest(picture: Picture, self: NodeId, chosen: MemberPicture | undefined): Picture {
  if (picture.members.size <= crowd) return picture;
  const { voters = [] } = leaderOf(picture) ?? picture.members.get(self) ?? {};
  const isClose = (id: NodeId): boolean => id === self || id === chosen?.id || voters.includes(id);
  return { ...picture, members: new Map([...picture.members].filter(([id]) => isClose(id))) };
}

/** The state that the page shows now, recomputed for each render. */
function useDrawings(classroom: Classroom): { readonly now: number; readonly view: ClassView } {
  const [drawing, setDrawing] = useState({ now: classroom.now, view: classroom.view });
  useEffect(
    () =>
      keepDoing(() => {
        flushSync(() => {
          setDrawing({ now: classroom.now, view: classroom.view });
        });
      }, beforeFrame),
    [classroom],
  );
  return drawing;
}

/** The parts that usually stay the same between renders. */
const Aside = memo(function Aside({
  classroom,
  seen,
  onSeek,
}: {
  readonly classroom: Classroom;
  /** The event log is rebuilt when this changes. */
  readonly view: ClassView;
  /** The moment that is looked at; null for now. */
  readonly seen: number | null;
  readonly onSeek: (time: number) => void;
}): ReactElement {
  return (
    <aside>
      <section className="panel agreed" aria-label="State">
        <h2>Replicated state</h2>
        <State />
      </section>
      <Story timeline={classroom.timeline} time={seen ?? Number.POSITIVE_INFINITY} onSeek={onSeek} />
    </aside>
  );
});

/** The title of the browser tab shows whether its member leads. */
function useTitle({ member, phase }: GroupStatus): void {
  const mark = { leader: '★', candidate: '◔', 'pre-candidate': '◔', follower: '·' }[member.role];
  useEffect(() => {
    document.title = phase === 'running' ? `${mark} Flotilla live` : 'Flotilla live';
  }, [mark, phase]);
}

function State(): ReactElement {
  const state = useReplicated((table: Table) => table);
  const rows = Object.entries(state);
  if (rows.length === 0) return <p className="quiet">Nothing is set yet.</p>;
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
}
