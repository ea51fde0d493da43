/** The page of the demo: the start page, or the open group. */
import { type ReactElement, useSyncExternalStore } from 'react';
import { ClassPage } from './class-page.tsx';
import { notSecure } from './sentences.ts';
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
  if (!isSecureContext) {
    return (
      <section className="card start">
        <h2>You cannot join here</h2>
        <p role="alert">{notSecure}</p>
      </section>
    );
  }
  switch (session.kind) {
    case 'opening':
      return <p className="quiet">Opening this tab’s storage…</p>;
    case 'in':
      return <ClassPage key={session.group.id} group={session.group} />;
    case 'none':
      return <Start session={session} />;
  }
}

function Start({ session }: { readonly session: Extract<Session, { kind: 'none' }> }): ReactElement {
  return (
    <section className="card start">
      <h2>Raft in real tabs</h2>
      <p>
        Every tab that joins, on this computer or another, is a member of one Raft cluster. Every screen shows the
        leader, the votes and each member’s log. Propose commands, cut links, and hide or close tabs to see how the
        cluster reacts.
      </p>
      <button className="primary" onClick={() => void demoSession.create()} autoFocus>
        Start a cluster
      </button>
      {session.stored.length > 0 && (
        <>
          <h3>Or rejoin</h3>
          <p>This tab was a member of:</p>
          <ul className="stored">
            {session.stored.map(({ id }) => (
              <li key={id}>
                <button onClick={() => void demoSession.reopen(id)}>
                  Group <code>{id.slice(0, 6)}</code>
                </button>
              </li>
            ))}
          </ul>
        </>
      )}
      {session.error !== null && (
        <p role="alert" className="error">
          {session.error}
        </p>
      )}
    </section>
  );
}
