/** The page of a visitor's own cluster, whose members run in the frames of her tabs. Phones can join them. */
import { type ReactElement, useCallback, useEffect, useState, useSyncExternalStore } from 'react';
import type { FrameCluster } from '../cluster/frame-cluster.ts';
import { MemberWindows } from '../cluster/member-windows.tsx';
import type { ClassMember } from './class-member.ts';
import { ClassMenu } from './class-menu.tsx';
import { Score } from './class-task.tsx';
import { ClassView } from './class-view.tsx';
import { Classroom } from './classroom.ts';
import { ClusterNotice, OriginNotice } from './cluster-notice.tsx';
import type { ClusterTabs } from './cluster-tabs.ts';
import { CommandLine } from './command-line.tsx';
import { StartOverDialog } from './start-over.tsx';
import { TabsPanel } from './tabs-panel.tsx';

type Cluster = FrameCluster<ClassMember>;

/** Returns the first open member that is not isolated, or else any open one. */
function homeOf(cluster: Cluster, classroom: Classroom | null): ClassMember | null {
  const handles = cluster.getFrames().flatMap((frame) => (frame.state === 'open' ? frame.handle : []));
  const connected = handles.find(({ id }) => classroom?.collector.isIsolated(id) !== true);
  return (connected ?? handles[0])?.member ?? null;
}

interface ClusterPageProps {
  readonly cluster: Cluster;
  readonly tabs: ClusterTabs;
}

export function ClusterPage({ cluster, tabs }: ClusterPageProps): ReactElement {
  const frames = useSyncExternalStore(cluster.subscribe, cluster.getFrames);
  const [classroom, setClassroom] = useState<Classroom | null>(null);
  const [writerName, setWriterName] = useState('A');
  const [isAsking, setIsAsking] = useState(false);
  const askToStartOver = useCallback(() => setIsAsking(true), []);
  const group = cluster.saved?.group;
  useEffect(() => {
    if (group === undefined) return undefined;
    const opened: Classroom = new Classroom({ group, home: () => homeOf(cluster, opened) });
    setClassroom(opened);
    return () => {
      opened.stop();
      setClassroom(null);
    };
  }, [cluster, group]);
  const open = frames.flatMap((frame) => (frame.state === 'open' ? frame : []));
  const writer = open.find(({ name }) => name === writerName) ?? open[0];
  return (
    <ClassView classroom={classroom} home={() => homeOf(cluster, classroom)}>
      {({ picture, home }) => ({
        above: home && <Score group={home.group} />,
        menu: (
          <ClassMenu
            {...{ classroom, cluster, askToStartOver }}
            group={home?.group ?? null}
            canAdd={cluster.canAdd}
            lacksWebRtc={cluster.lacksWebRtc}
          />
        ),
        notice: (
          <>
            {tabs.layout && <TabsPanel layout={tabs.layout} picture={picture} />}
            <ClusterNotice
              {...{ cluster, tabs, frames, picture, home, askToStartOver }}
              collector={classroom?.collector ?? null}
            />
            <OriginNotice cluster={cluster} />
            <StartOverDialog isOpen={isAsking} close={() => setIsAsking(false)} startOver={() => cluster.startOver()} />
          </>
        ),
        windows: <MemberWindows {...{ cluster, frames, picture }} collector={classroom?.collector ?? null} />,
        own: (
          <section className="panel my-place" aria-label="Client">
            <CommandLine
              key={group}
              group={writer?.handle.member.group ?? null}
              running={open.map(({ handle }) => handle.member.group)}
              classroom={classroom}
            >
              <select
                aria-label="Member that proposes"
                value={writer?.name ?? ''}
                onChange={({ target }) => setWriterName(target.value)}
              >
                {open.map(({ name }) => (
                  <option key={name} value={name}>
                    In {name}
                  </option>
                ))}
              </select>
            </CommandLine>
          </section>
        ),
      })}
    </ClassView>
  );
}
