/** Explains why a cluster makes no progress, and offers the remedies. */
import { type ReactElement, type ReactNode, useState } from 'react';
import type { Picture } from '../../toolkit/trace/picture.ts';
import { explainOrigin } from '../cluster/cluster-origin.ts';
import type { Frame, FrameCluster, FrameHandle } from '../cluster/frame-cluster.ts';
import { isPartitioned, missingQuorum } from '../cluster/quorum.ts';
import type { TraceCollector } from '../cluster/trace-collector.ts';
import { useLinkFallback } from '../cluster/use-link-fallback.ts';
import { memberNames } from '../cluster/member-names.ts';
import { letterOf } from '../view/names.ts';
import type { ClassMember } from './class-member.ts';
import type { ClusterTabs } from './cluster-tabs.ts';
import { sentenceFor } from './sentences.ts';
import { demoSession } from './session.ts';

const list = new Intl.ListFormat('en-GB');

function describeQuorum(picture: Picture): string | null {
  if (isPartitioned(picture)) return 'Cut links separate the voters. Nothing commits until they reconnect.';
  const missing = missingQuorum(picture);
  // A voter that is not drawn yet may still be connecting.
  if (missing?.absent.every((id) => picture.members.has(id)) !== true) return null;
  const { voters, absent } = missing;
  const names = list.format(absent.map(letterOf));
  if (voters.length === 1) return `${names} is the only voter. Nothing commits until it returns.`;
  const needed = Math.floor(voters.length / 2) + 1;
  return `A commit needs ${needed} of the ${voters.length} voters, but ${names} ${absent.length === 1 ? 'is' : 'are'} absent.`;
}

interface ClusterNoticeProps {
  readonly cluster: FrameCluster<ClassMember>;
  readonly tabs: ClusterTabs;
  readonly home: ClassMember | null;
  readonly frames: readonly Frame<ClassMember>[];
  readonly collector: TraceCollector | null;
  readonly picture: Picture;
  readonly askToStartOver: () => void;
}

/** For the page that runs the cluster. */
export function ClusterNotice(props: ClusterNoticeProps): ReactElement {
  const { cluster, tabs, home, frames, collector, picture, askToStartOver } = props;
  const fallback = useLinkFallback(cluster, frames, collector);
  if (fallback !== null) return <Notice title="Still connecting" text={fallback} />;
  const failed = frames.find((frame) => frame.state === 'failed');
  const down = frames.flatMap(({ name, state }) => (state === 'closed' || state === 'failed' ? name : []));
  const quorum = frames.some(({ state }) => state === 'opening') ? null : describeQuorum(picture);
  const handle = frames
    .flatMap((frame) => (frame.state === 'open' ? frame.handle : []))
    .find(({ member }) => member === home);
  const { holders = {}, returns = {} } = tabs.layout ?? {};
  const running = [...picture.members.values()].flatMap(({ id, condition }) =>
    condition === 'running' ? letterOf(id) : [],
  );
  const downElsewhere = Object.keys(holders).filter(
    (name) => !running.includes(name) && frames.every((frame) => frame.name !== name),
  );
  const stopped = [...new Set([...down, ...downElsewhere, ...Object.keys(returns)])].sort();
  // The members of this browser can restart, which loses nothing.
  const areVotesGone = missingQuorum(picture)?.absent.some((id) => memberNames.includes(id)) === false;
  return (
    <Notice title={failed ? `${failed.name} cannot run` : 'No majority'} text={failed?.problem ?? quorum}>
      {stopped.length > 0 && <button onClick={() => tabs.bringBack()}>Bring back {list.format(stopped)}</button>}
      {stopped.length === 0 && areVotesGone && handle && <Recover handle={handle} />}
      <button onClick={askToStartOver}>Start over</button>
    </Notice>
  );
}

function Recover({ handle }: { readonly handle: FrameHandle<ClassMember> }): ReactElement {
  const [problem, setProblem] = useState<string | null>(null);
  const recover = (): void => {
    setProblem(null);
    handle.recover().catch((error: unknown) => setProblem(sentenceFor(error)));
  };
  return (
    <>
      <p>
        {problem ?? 'You can recover with the log in this browser. Commands that only the absent voters have are lost.'}
      </p>
      <button onClick={recover}>Recover</button>
    </>
  );
}

export function OriginNotice({ cluster }: Pick<ClusterNoticeProps, 'cluster'>): ReactElement | null {
  const sentences = explainOrigin(cluster);
  if (sentences.length === 0) return null;
  return (
    <div className="panel" role="status">
      {sentences.join(' ')}
    </div>
  );
}

/** For a tab or phone that has joined. It cannot tell absent voters from a fault of its own connection. */
export function VisitorNotice({ picture }: Pick<ClusterNoticeProps, 'picture'>): ReactElement {
  return (
    <Notice title="No majority in reach" text={describeQuorum(picture)}>
      {demoSession.canLeave() ? (
        <button onClick={demoSession.leave}>Start your own cluster</button>
      ) : (
        <p>This browser’s other tabs run the cluster. Bring its members back there.</p>
      )}
    </Notice>
  );
}

interface NoticeProps {
  readonly title: string;
  /** Null if there is nothing to report. */
  readonly text: string | null;
  readonly children?: ReactNode;
}

function Notice({ title, text, children }: NoticeProps): ReactElement | null {
  if (text === null) return null;
  return (
    <div className="panel cluster-notice">
      <p role="alert">
        <strong>{title}</strong> {text}
      </p>
      {children}
    </div>
  );
}
