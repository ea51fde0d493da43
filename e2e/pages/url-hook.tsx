/** A React page in StrictMode whose routes each open the group in the URL, for `url-invite.spec.ts`. */
import { StrictMode, useState } from 'react';
import { createRoot } from 'react-dom/client';
import { openFromUrl, signOut } from '../../src/index.ts';
import { GroupProvider, useOpenGroup, useReplicated } from '../../src/react/index.ts';
import { list } from '../machine.ts';

const Items = () => useReplicated((items: readonly string[]) => items.join());

function Route({ name }: { readonly name: string }) {
  const opened = useOpenGroup(openFromUrl, { machine: list, iceServers: [] });
  if (opened.status !== 'open') return <output>{opened.status}</output>;
  const { group, stopped, reopen } = opened;
  const startNewGroup = () => {
    history.pushState(null, '', location.pathname);
    reopen();
  };
  return (
    <GroupProvider group={group}>
      <output>
        {stopped?.code ?? (
          <>
            {name}: <Items />
          </>
        )}
      </output>
      <button onClick={() => void group.propose('note')}>Add</button>
      <button onClick={() => void signOut({ discard: true, id: group.id })}>Sign out</button>
      <button onClick={startNewGroup}>New group</button>
    </GroupProvider>
  );
}

function Router() {
  const [route, setRoute] = useState('first');
  const navigate = () => {
    history.pushState(null, '', '#/second');
    setRoute('second');
  };
  return (
    <>
      <Route key={route} name={route} />
      <button onClick={navigate}>Next</button>
    </>
  );
}

createRoot(document.body).render(
  <StrictMode>
    <Router />
  </StrictMode>,
);
