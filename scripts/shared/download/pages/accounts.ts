/** A React page that opens a backend's group as an account, and shows who else is online. */
import { defineMachine, openRoom } from 'flotilla';
import { GroupProvider, useGroup, useOpenGroup, usePresence, useReplicated } from 'flotilla/react';
import { createElement, type ReactNode, useEffect, useState } from 'react';
import { createRoot } from 'react-dom/client';
import { reach } from './milestones.ts';
import { notes } from './notes.ts';

const query = new URLSearchParams(location.search);
const user = query.get('user') ?? '';
const expectedOthers = Number(query.get('others'));
const options = {
  machine: defineMachine(notes),
  name: 'board',
  server: query.get('server') ?? '',
  token: () => user,
  iceServers: [],
};

function Board(): ReactNode {
  const group = useGroup();
  const count = useReplicated((state: unknown) => (state as readonly string[]).length, { optimistic: true });
  const { others, set } = usePresence();
  const [hasCommitted, setCommitted] = useState(false);
  useEffect(() => {
    reach('state');
    set({ name: user });
    void group.propose('hello', { timeoutMs: 60_000 }).then(() => setCommitted(true));
  }, []);
  useEffect(() => {
    if (hasCommitted && others.length === expectedOthers) reach('done');
  }, [hasCommitted, others.length]);
  return `${count} notes, ${others.length} others`;
}

function App(): ReactNode {
  const opened = useOpenGroup(openRoom, options);
  if (opened.status === 'failed') throw opened.error;
  if (opened.status !== 'open') return null;
  return createElement(
    GroupProvider<readonly string[], string, null, unknown>,
    { group: opened.group },
    createElement(Board),
  );
}

createRoot(document.body.appendChild(document.createElement('main'))).render(createElement(App));
