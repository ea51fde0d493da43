/** The page of a tab or phone that has joined a class, and is one of its members. */
import type { GroupStatus } from 'flotilla';
import { type ReactElement, useEffect, useState } from 'react';
import { leaderOf } from '../view/timeline.ts';
import type { ClassMember } from './class-member.ts';
import { ClassMenu } from './class-menu.tsx';
import { ClassTask } from './class-task.tsx';
import { ClassView } from './class-view.tsx';
import { Classroom } from './classroom.ts';
import { VisitorNotice } from './cluster-notice.tsx';
import { OwnPanel } from './own-panel.tsx';
import { demoSession } from './session.ts';
import { useStatus } from './use-group.ts';

export function MemberPage({ member }: { readonly member: ClassMember }): ReactElement | null {
  const { group } = member;
  const [classroom, setClassroom] = useState<Classroom | null>(null);
  const status = useStatus(group);
  useEffect(() => {
    const named = (name: string): void => {
      if (name !== member.name.name) demoSession.rename(member, { ...member.name, name });
    };
    const opened = new Classroom({ group: group.id, home: () => member, own: { id: group.memberId, named } });
    setClassroom(opened);
    return () => opened.stop();
  }, [member, group]);
  useTitle(status);
  if (classroom === null) return null;
  return (
    <ClassTask member={member}>
      <ClassView classroom={classroom} home={() => member}>
        {({ picture }) => ({
          menu: <ClassMenu {...{ classroom, group }} />,
          notice: status.noLeader !== null && status.stopped === null && <VisitorNotice picture={picture} />,
          own: (
            <OwnPanel
              {...{ member, classroom, status }}
              me={picture.members.get(classroom.cluster.shownId(group.memberId))}
              leader={leaderOf(picture)}
            />
          ),
        })}
      </ClassView>
    </ClassTask>
  );
}

/** The title of the browser tab shows whether its member leads. */
function useTitle({ member, phase }: GroupStatus): void {
  const mark = { leader: '👑', candidate: '◔', 'pre-candidate': '◔', follower: '·' }[member.role];
  useEffect(() => {
    document.title = phase === 'running' ? `${mark} Flotilla live` : 'Flotilla live';
  }, [mark, phase]);
}
