/** The user's name in this event. The group stores it, so it follows her to other devices. */
import { useUsers } from 'flotilla/react';
import { type SyntheticEvent, useState } from 'react';
import { maxNameLength, useGroup, usePresence } from './group.ts';

export function useMyName() {
  const { me, users } = useUsers();
  const entered = usePresence(({ self }) => self?.name);
  return entered ?? users.find(({ id }) => id === me?.id)?.name;
}

export function NameForm() {
  const group = useGroup();
  const current = useMyName();
  const [name, setName] = useState('');

  function save(event: SyntheticEvent) {
    event.preventDefault();
    group.presence.set({ name: name.trim() });
    setName('');
  }

  return (
    <section className="card">
      <form onSubmit={save}>
        <label>
          {current ? 'Change your name' : 'Your name'}
          <input
            autoComplete="name"
            placeholder={current}
            maxLength={maxNameLength}
            value={name}
            onChange={({ target }) => setName(target.value)}
          />
        </label>
        <button className="primary" disabled={!name.trim()}>
          Save
        </button>
      </form>
    </section>
  );
}
