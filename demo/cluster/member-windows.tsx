/** The frames of a `FrameCluster` as small windows, each with its member's role and the faults that it can suffer. */
import type { ReactElement } from 'react';
import type { MemberPicture, Picture } from '../../toolkit/trace/picture.ts';
import { standing } from '../view/names.ts';
import type { Frame, FrameCluster } from './frame-cluster.ts';
import type { TraceCollector } from './trace-collector.ts';
import './member-windows.css';

interface MemberWindowsProps<Member> {
  readonly cluster: FrameCluster<Member>;
  readonly frames: readonly Frame<Member>[];
  /** Null until the group exists. */
  readonly collector: TraceCollector | null;
  readonly picture: Picture;
}

export function MemberWindows<Member>(props: MemberWindowsProps<Member>): ReactElement {
  const { cluster, frames, collector, picture } = props;
  return (
    <div className="windows">
      {frames.map((frame) => {
        const id = frame.state === 'open' ? collector?.cluster.shownId(frame.handle.id) : undefined;
        return <Window key={frame.name} {...{ cluster, frame, collector }} member={id && picture.members.get(id)} />;
      })}
    </div>
  );
}

interface WindowProps<Member> extends Pick<MemberWindowsProps<Member>, 'cluster' | 'collector'> {
  readonly frame: Frame<Member>;
  readonly member: MemberPicture | undefined;
}

function Window<Member>({ cluster, collector, frame, member }: WindowProps<Member>): ReactElement {
  const { name } = frame;
  const id = frame.state === 'open' ? frame.handle.id : null;
  const isCut = id !== null && collector?.isIsolated(id) === true;
  const isDown = frame.state === 'closed' || frame.state === 'failed';
  const isReady = id !== null && member?.condition === 'running';
  const isLeader = isReady && member.role === 'leader';
  return (
    <section
      className={['window', isDown && 'closed', isCut && 'isolated', isLeader && 'leads'].filter(Boolean).join(' ')}
      aria-label={`Frame ${name}`}
      data-name={name}
    >
      <header>
        <strong>{name}</strong>
        <span className={isLeader ? 'role crowned' : 'role'}>
          {isDown ? 'Closed' : isReady ? standing(member) : 'Starting…'}
        </span>
        <span className="faults">
          <button
            disabled={!isReady}
            aria-label={`${isCut ? 'Reconnect' : 'Isolate'} ${name}`}
            onClick={() => id !== null && collector?.setIsolated(id, !isCut)}
          >
            {isCut ? 'Reconnect' : 'Isolate'}
          </button>
          <button
            disabled={!isReady && !isDown}
            aria-label={`${isDown ? 'Reopen' : 'Close'} ${name}`}
            onClick={() => (isDown ? cluster.reopen(name) : cluster.close(name))}
          >
            {isDown ? 'Reopen' : 'Close'}
          </button>
        </span>
      </header>
      {'src' in frame ? (
        // A member that 0.6.0 saved finds its store by the frame's name.
        <iframe key={frame.src} name={`member ${name}`} data-name={name} title={`Member ${name}`} src={frame.src} />
      ) : (
        <p role={frame.state === 'failed' ? 'alert' : undefined}>
          {frame.state === 'failed' ? frame.problem : isDown && 'Its log and vote stay in IndexedDB.'}
        </p>
      )}
      {/* Keeps a newly added member from taking this one's store. */}
      {!('src' in frame) && <iframe hidden name={`member ${name}`} title="Placeholder" />}
    </section>
  );
}
