/** A student's main panel: their own name, the current leader, and the available actions. */
import type { GroupStatus } from 'flotilla';
import type { MemberPicture } from 'flotilla/devtools';
import { type ReactElement, useState } from 'react';
import { EditableText } from '../shared/editable-text.tsx';
import { LoadingBar } from '../shared/loading-bar.tsx';
import { keepUserName, userName } from '../shared/user-name.ts';
import { letterOf } from '../view/names.ts';
import { longestName, tidy } from './classmates.ts';
import type { ClassName } from './classroom.ts';
import { CommandLine } from './command-line.tsx';
import { type DemoGroup, demoSession } from './session.ts';
import { troubleOf } from './sentences.ts';

const nameKey = 'flotilla-class-name';

/** The name of this tab: the one that its user has chosen in any tab, or else a random one. */
export function ownName(): ClassName {
  const kept = sessionStorage.getItem(nameKey);
  if (kept !== null) return JSON.parse(kept) as ClassName;
  const name: ClassName = { name: userName(), namedAt: Date.now() };
  keepOwnName(name);
  return name;
}

/** For this tab alone: a number behind the name is nothing for the others. */
export function keepOwnName(name: ClassName): void {
  sessionStorage.setItem(nameKey, JSON.stringify(name));
}

interface MyPlaceProps {
  readonly group: DemoGroup;
  readonly status: GroupStatus;
  readonly name: string;
  readonly rename: (name: string) => void;
  /** This page's member; undefined before it is drawn. */
  readonly me: MemberPicture | undefined;
  readonly leader: MemberPicture | null;
  readonly strangers: number;
}

export function MyPlace({ group, status, name, rename, me, leader, strangers }: MyPlaceProps): ReactElement {
  const trouble = troubleOf(status);
  const [isLeaving, setIsLeaving] = useState(false);
  return (
    <section className="panel my-place" aria-label="You">
      <p>
        You are{' '}
        <EditableText
          label="Your name"
          value={name}
          maxLength={longestName}
          save={(text) => {
            const tidied = tidy(text);
            if (tidied === '') return;
            keepUserName(tidied);
            rename(tidied);
          }}
        />
      </p>
      <p role="status" className={trouble === null ? '' : 'error'}>
        {trouble ?? whatIDo(me, leader)}
      </p>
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
      <CommandLine group={group} isStopped={status.stopped !== null} />
      {strangers > 0 && (
        <p className="quiet">{strangers} more are using another version of this page and need to reload it.</p>
      )}
    </section>
  );
}

function whatIDo(me: MemberPicture | undefined, leader: MemberPicture | null): string {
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
