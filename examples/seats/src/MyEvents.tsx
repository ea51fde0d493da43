/** The first page: the events that this browser has stored. */
import { type GroupId, RaftError, signOut, type SignOutOptions } from 'flotilla';
import { type SyntheticEvent, useState, useSyncExternalStore } from 'react';
import { Link, useNavigate } from 'react-router';
import { createEvent, options, pathOf, storedEvents } from './group.ts';
import { PasteLink } from './PasteLink.tsx';
import { maxTitleLength } from './rules.ts';
import { announceSignOut, useSignOuts } from './sign-outs.ts';
import { useAction } from './use-action.tsx';

const deleteQuestion =
  'Delete this event from this browser? You stay signed in: whoever opens an invite to it here returns as you.';
const signOutQuestion =
  'Sign out, and delete all events from this browser? To return, you need your personal link for every event, also ' +
  'for those that you deleted here earlier.';

export function MyEvents() {
  const signOuts = useSignOuts();
  return <Page key={signOuts} isSignedOut={signOuts > 0} />;
}

function Page({ isSignedOut }: { isSignedOut: boolean }) {
  const navigate = useNavigate();
  const events = useSyncExternalStore(storedEvents.subscribe, storedEvents.getSnapshot);
  const [title, setTitle] = useState('');
  const { run, failure, ...action } = useAction();
  const signingOut = useAction();
  const isBusy = action.isBusy || signingOut.isBusy;

  function create(event: SyntheticEvent) {
    event.preventDefault();
    void run(async () => navigate(await createEvent({ title, holders: {} })));
  }

  /** Asks once more if something would be lost. */
  async function leave(what: SignOutOptions, question: string, anyway: string) {
    if (!confirm(question)) return;
    // The events are closed here, so the call connects to their members itself, and tells them.
    const call = { ...what, iceServers: options.iceServers };
    try {
      await signOut(call);
    } catch (error) {
      if (!(error instanceof RaftError && ['ONLY_COPY', 'UNSENT_COMMANDS'].includes(error.code))) throw error;
      if (!confirm(`${error.userMessage} ${anyway}`)) return;
      await signOut({ ...call, discard: true });
    }
    if (what.forgetUser) announceSignOut();
  }
  const deleteCopy = (id: GroupId) =>
    run(() => leave({ id, keepUser: true }, deleteQuestion, 'Delete the event anyway?'));
  const forgetUser = () => signingOut.run(() => leave({ forgetUser: true }, signOutQuestion, 'Sign out anyway?'));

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
                {event.refused > 0 && (
                  <small className="error">Refused: {event.refused}. Open the event to see why.</small>
                )}
              </span>
              <button disabled={isBusy} onClick={() => deleteCopy(event.id)}>
                Delete my copy
              </button>
            </li>
          ))}
        </ul>
        <form onSubmit={create}>
          <label>
            New event
            <input
              autoComplete="off"
              placeholder="Film night"
              pattern={`.{0,${maxTitleLength}}`}
              title={`At most ${maxTitleLength} characters`}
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
      <PasteLink />
      {/* It is offered without events too, because the browser is still their user after they are deleted. */}
      <section className="card">
        <h2>On a shared computer?</h2>
        <p role="status">
          {isSignedOut
            ? "You have signed out. If you opened a personal link here, also clear the browser's history."
            : 'Sign out before you leave, or the next person can act as you.'}
        </p>
        <button disabled={isBusy} onClick={forgetUser}>
          {signingOut.isBusy ? 'Signing out…' : 'Sign out'}
        </button>
        {signingOut.failure}
      </section>
    </main>
  );
}
