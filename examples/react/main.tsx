import { openFromUrl, type RaftError } from 'flotilla';
import { hooksFor, useOpenGroup } from 'flotilla/react';
import { type SubmitEvent, useState } from 'react';
import { createRoot } from 'react-dom/client';
import { films } from './films.ts';

const { GroupProvider, useGroup, useReplicated } = hooksFor(films);

function App() {
  const opened = useOpenGroup(openFromUrl, { machine: films, signaling: 'ws://127.0.0.1:8787' });
  if (opened.status !== 'open')
    return <p>{opened.status === 'failed' ? (opened.error as RaftError).userMessage : 'Opening…'}</p>;
  if (opened.stopped)
    return (
      <p>
        {opened.stopped.userMessage} <button onClick={opened.reopen}>Open again</button>
      </p>
    );
  return (
    <GroupProvider group={opened.group}>
      <Films />
    </GroupProvider>
  );
}

function Films() {
  const group = useGroup();
  const votes = useReplicated((state) => state, { optimistic: true });
  const [film, setFilm] = useState('');
  const suggest = (event: SubmitEvent<HTMLFormElement>) => {
    event.preventDefault();
    void group.propose(film);
    setFilm('');
  };
  return (
    <>
      <h1>Which film?</h1>
      {Object.entries(votes).map(([film, count]) => (
        <p key={film}>
          <button onClick={() => void group.propose(film)}>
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
    </>
  );
}

createRoot(document.querySelector('main')!).render(<App />);
