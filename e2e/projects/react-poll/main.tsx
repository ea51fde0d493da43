/** The film poll of the Vue and Svelte examples in React, for the tests that run all three. */
import { openFromUrl, RaftError } from 'flotilla';
import { hooksFor, useConnection, useOpenGroup } from 'flotilla/react';
import { type SubmitEvent, useState } from 'react';
import { createRoot } from 'react-dom/client';
import { type Command, films, nameOf } from './films.ts';

const { GroupProvider, useGroup, usePresence, useReplicated } = hooksFor(films);
const sentenceOf = (error: unknown): string => (error instanceof RaftError ? error.userMessage : String(error));

function App() {
  const opened = useOpenGroup(openFromUrl, { machine: films, signaling: 'ws://127.0.0.1:8787' });
  if (opened.status === 'opening') return <p>{opened.waiting?.reason ?? 'Opening…'}</p>;
  if (opened.status === 'failed') return <p role="alert">{sentenceOf(opened.error)}</p>;
  if (opened.stopped)
    return (
      <p>
        {opened.stopped.userMessage} <button onClick={opened.reopen}>Open again</button>
      </p>
    );
  return (
    <GroupProvider group={opened.group}>
      <Films />
      <Name />
      <Status />
    </GroupProvider>
  );
}

function Films() {
  const group = useGroup();
  const { title, votes } = useReplicated((state) => state, { optimistic: true });
  const [film, setFilm] = useState('');
  const [problem, setProblem] = useState('');
  const send = (command: Command) => {
    setProblem('');
    group.propose(command).catch((error: unknown) => setProblem((error as RaftError).userMessage));
  };
  const suggest = (event: SubmitEvent<HTMLFormElement>) => {
    event.preventDefault();
    send(film);
    setFilm('');
  };
  return (
    <>
      <h1>Which film?</h1>
      <label>
        Title <input value={title} onChange={({ target }) => send({ title: target.value })} />
      </label>
      {Object.entries(votes).map(([film, count]) => (
        <p key={film}>
          <button onClick={() => send(film)}>
            {film}: {count}
          </button>
        </p>
      ))}
      <form onSubmit={suggest}>
        <input value={film} onChange={({ target }) => setFilm(target.value)} aria-label="A film" required />{' '}
        <button>Suggest</button>
      </form>
      <p>
        <a href={location.href} target="_blank">
          A link to share
        </a>
      </p>
      <p role="alert">{problem}</p>
    </>
  );
}

function Name() {
  const { self, set } = usePresence(({ self, set }) => ({ self, set }));
  return (
    <label>
      Your name <input value={nameOf(self)} maxLength={60} onChange={({ target }) => set({ name: target.value })} />
    </label>
  );
}

function Status() {
  const problem = useConnection((status) => status.problem);
  const names = usePresence(({ all }) => all.map(({ value }) => nameOf(value)).filter(Boolean));
  return <p role="status">{problem ?? `Online ${names.join(', ')}`}</p>;
}

createRoot(document.body.appendChild(document.createElement('main'))).render(<App />);
