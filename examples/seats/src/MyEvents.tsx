/** The first page: the events that this browser has stored. */
import { type ListedGroup, listGroups, RaftError, signOut } from 'flotilla';
import { type SyntheticEvent, useEffect, useState } from 'react';
import { Link, useNavigate } from 'react-router';
import { createEvent, pathOf } from './group.ts';
import { machine, maxTitleLength } from './rules.ts';
import { useAction } from './use-action.tsx';

export function MyEvents() {
  const navigate = useNavigate();
  const [events, setEvents] = useState<readonly ListedGroup[]>();
  const [title, setTitle] = useState('');
  const { run, isBusy, failure } = useAction();

  async function load() {
    const groups = await listGroups({ copies: false, countKept: true });
    setEvents(groups.filter((group) => group.machine === machine.name));
  }
  useEffect(() => void run(load), []);

  function create(event: SyntheticEvent) {
    event.preventDefault();
    void run(async () => navigate(await createEvent({ title, holders: {} })));
  }

  async function forget({ id }: ListedGroup) {
    if (!confirm('Delete this event from this browser? To return, you need your personal link or another device.'))
      return;
    try {
      await signOut({ id });
    } catch (error) {
      if (!(error instanceof RaftError && ['ONLY_COPY', 'UNSENT_COMMANDS'].includes(error.code))) throw error;
      if (confirm(`${error.userMessage} Delete it anyway?`)) await signOut({ id, discard: true });
    }
    await load();
  }

  return (
    <main>
      <title>My events</title>
      <section className="card">
        <h1>My events</h1>
        {events?.length === 0 && <p>This browser has no events yet. If you had one, open your personal link for it.</p>}
        <ul>
          {events?.map((event) => (
            <li key={event.id}>
              <span>
                <Link to={pathOf(event.id)}>{event.name ?? 'Not opened yet'}</Link>
                {event.waiting > 0 && <small>Unsaved changes: {event.waiting}</small>}
              </span>
              <button disabled={isBusy} onClick={() => run(() => forget(event))}>
                Sign out
              </button>
            </li>
          ))}
        </ul>
        <form onSubmit={create}>
          <label>
            New event
            <input
              placeholder="Film night"
              maxLength={maxTitleLength}
              value={title}
              onChange={({ target }) => setTitle(target.value)}
            />
          </label>
          <button className="primary" disabled={isBusy || !title.trim()}>
            Create
          </button>
        </form>
        {failure}
      </section>
    </main>
  );
}
