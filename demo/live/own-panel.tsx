/** A student's main panel: their own name, the current leader, and the available actions. */
import type { GroupStatus } from 'flotilla';
import { type ReactElement, useState } from 'react';
import type { MemberPicture } from '../../toolkit/trace/picture.ts';
import { EditableText } from '../shared/editable-text.tsx';
import { LoadingBar } from '../shared/loading-bar.tsx';
import { keepUserName } from '../shared/user-name.ts';
import { letterOf } from '../view/names.ts';
import type { ClassMember } from './class-member.ts';
import { longestName, tidy } from './class-presence.ts';
import type { Classroom } from './classroom.ts';
import { CommandLine } from './command-line.tsx';
import { troubleOf, warningOf } from './sentences.ts';
import { demoSession } from './session.ts';

interface OwnPanelProps {
  readonly member: ClassMember;
  readonly classroom: Classroom;
  readonly status: GroupStatus;
  /** This page's member; undefined before it is drawn. */
  readonly me: MemberPicture | undefined;
  readonly leader: MemberPicture | null;
}

export function OwnPanel({ member, classroom, status, me, leader }: OwnPanelProps): ReactElement {
  const { group } = member;
  const trouble = troubleOf(status);
  const warning = warningOf(status);
  const [isLeaving, setIsLeaving] = useState(false);
  return (
    <section className="panel my-place" aria-label="You">
      <p>
        You are{' '}
        <EditableText
          label="Your name"
          value={member.name.name}
          maxLength={longestName}
          save={(text) => {
            const tidied = tidy(text);
            if (tidied === '') return;
            keepUserName(tidied);
            demoSession.rename(member, { name: tidied, namedAt: Date.now() });
          }}
        />
      </p>
      <p role="status" className={trouble === null ? '' : 'error'}>
        {trouble ?? describeRole(me, leader)}
      </p>
      {warning !== null && <p className="error">{warning}</p>}
      <LoadingBar cause={status.cause} />
      {status.stopped?.code === 'REMOVED' && (
        <button
          className="primary"
          disabled={isLeaving}
          onClick={() => {
            setIsLeaving(true);
            void demoSession.rejoin(group);
          }}
        >
          Join again
        </button>
      )}
      <CommandLine group={status.stopped === null ? group : null} running={[group]} classroom={classroom} />
    </section>
  );
}

function describeRole(me: MemberPicture | undefined, leader: MemberPicture | null): string {
  if (me === undefined) return 'One moment…';
  if (me.role === 'leader') return `You are the leader in term ${me.term}: all commands go through you.`;
  if (me.role !== 'follower') return `You are a candidate in term ${me.term}.`;
  if (leader === null) return 'There is no leader right now.';
  const follows = `You follow ${letterOf(leader.id)}, the leader in term ${leader.term}`;
  if (me.voters.includes(me.id)) return `${follows}. You are a voter.`;
  return me.voters.length > 1
    ? `${follows}. You are a learner; the cluster has ${me.voters.length} voters.`
    : `${follows} and the only voter.`;
}
