/** The first page: the boards that this browser has stored. */
import { createGroup } from 'flotilla';
import { useState, useSyncExternalStore } from 'react';
import { Link, useNavigate } from 'react-router';
import { options, sentenceOf, storedBoards } from './group.ts';

export function BoardList() {
  const navigate = useNavigate();
  const boards = useSyncExternalStore(storedBoards.subscribe, storedBoards.getSnapshot);
  const [isCreating, setCreating] = useState(false);
  const [error, setError] = useState<unknown>();

  async function create() {
    setCreating(true);
    try {
      const group = await createGroup(options);
      group.close();
      await navigate(`/boards/${group.id}`);
    } catch (reason) {
      setError(reason);
      setCreating(false);
    }
  }

  return (
    <main className="list">
      <title>My boards</title>
      <header>
        <h1>My boards</h1>
        <button className="primary" onClick={create} disabled={isCreating}>
          New board
        </button>
      </header>
      {error !== undefined && <p role="alert">{sentenceOf(error)}</p>}
      {boards?.length === 0 && <p>You have no boards in this browser yet. Start one, or open a shared link.</p>}
      <ul>
        {boards?.map(({ id, name, usedAt, waiting, refused }) => (
          <li key={id}>
            <Link to={`/boards/${id}`}>{name ?? 'Not opened yet'}</Link>
            <small>
              {usedAt !== null && new Date(usedAt).toLocaleDateString(undefined, { dateStyle: 'medium' })}
              {waiting > 0 && ` · unsaved changes: ${waiting}`}
            </small>
            {refused > 0 && <span>Refused: {refused}. Open it to see why.</span>}
          </li>
        ))}
      </ul>
    </main>
  );
}
