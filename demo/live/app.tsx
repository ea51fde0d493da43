/** The live view: this page's own cluster, or a class that it has joined. */
import { type ReactElement, useSyncExternalStore } from 'react';
import { startProblem } from '../shared/start-problem.ts';
import { ClusterPage } from './cluster-page.tsx';
import { MemberPage } from './member-page.tsx';
import { demoSession, type Session } from './session.ts';

export function App(): ReactElement {
  const session = useSyncExternalStore(demoSession.subscribe, demoSession.get);
  return (
    <main>
      <h1>Raft in real tabs</h1>
      {page(session)}
    </main>
  );
}

function page(session: Session): ReactElement {
  switch (session.kind) {
    case 'opening':
      return <p className="quiet">Starting…</p>;
    case 'cluster':
      return <ClusterPage cluster={session.cluster} tabs={session.tabs} />;
    case 'member':
      return <MemberPage key={session.member.group.memberId} member={session.member} />;
    case 'failed':
      return (
        <section className="card start">
          <h2>{location.hash === '' ? 'The cluster cannot start' : 'You cannot join here'}</h2>
          <p role="alert">{session.error}</p>
          {startProblem() === null && location.hash !== '' && demoSession.canLeave() && (
            <button onClick={demoSession.leave}>Start your own cluster</button>
          )}
          {startProblem() !== null && <a href="../lab/">Try a simulated cluster instead</a>}
        </section>
      );
  }
}
