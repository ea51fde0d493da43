/** The user's name in this event. The group stores it, so it follows her to other devices. */
import { formDraft } from 'flotilla';
import { useUsers } from 'flotilla/react';
import { type SyntheticEvent, useSyncExternalStore } from 'react';
import { maxNameLength, useGroup, usePresence } from './group.ts';

export function useMyName() {
  const { me, users } = useUsers();
  const entered = usePresence(({ self }) => self?.name);
  return entered ?? users.find(({ id }) => id === me?.id)?.name;
}

export function NameForm() {
  const group = useGroup();
  const current = useMyName();
  // The draft keeps the input across reloads, and while the user looks at another page.
  const draft = formDraft(group, 'name', { initial: { name: '' } });
  const { name } = useSyncExternalStore(draft.subscribe, draft.getSnapshot);

  function save(event: SyntheticEvent) {
    event.preventDefault();
    group.presence.set({ name: name.trim() });
    draft.discard();
  }

  return (
    <section className="card">
      <form onSubmit={save} data-reload-safe>
        <label>
          {current ? 'Change your name' : 'Your name'}
          <input
            autoComplete="name"
            autoFocus={name !== ''}
            placeholder={current}
            pattern={`.{0,${maxNameLength}}`}
            title={`At most ${maxNameLength} characters`}
            value={name}
            onChange={({ target }) => draft.set({ name: target.value })}
          />
        </label>
        <button className="primary" disabled={!name.trim()}>
          Save
        </button>
      </form>
    </section>
  );
}
