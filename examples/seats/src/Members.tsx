/** The event's users. Owners change their roles and remove them, and everybody can leave. */
import type { UserEntry } from 'flotilla';
import { useUsers } from 'flotilla/react';
import { roleNames, useGroup } from './group.ts';
import { NameForm, useMyName } from './NameForm.tsx';

/** Lets a change wait while the event is open. The sync status shows that, and any failure. */
const patiently = { timeoutMs: Infinity };

export function Members() {
  const group = useGroup();
  const { me, people } = useUsers();
  const myName = useMyName();
  const isOwner = me?.role === 'owner';

  /** Users choose their names, so those who have the same one also get the start of their ids. */
  function nameOf(user: UserEntry) {
    const name = user.name || 'Guest';
    const hasNamesake = people.some((other) => other !== user && other.name.toLowerCase() === user.name.toLowerCase());
    return hasNamesake ? `${name} #${user.id.slice(0, 4)}` : name;
  }

  // An arrow key changes a closed list at once, so every change needs a confirmation.
  function setRole(user: UserEntry, role: string) {
    if (confirm(roleQuestion(user, role))) group.users.setRole(user.id, role, patiently).catch(console.warn);
  }

  function roleQuestion(user: UserEntry, role: string) {
    if (user.id === me?.id) return 'Stop being an owner? Only another owner can undo that.';
    if (role === 'owner') return `Make ${nameOf(user)} an owner? An owner can remove anybody, including you.`;
    return `Change the role of ${nameOf(user)} to “${roleNames[role]}”?`;
  }

  function remove(user: UserEntry) {
    const question = user.id === me?.id ? 'Leave this event on all your devices?' : `Remove ${nameOf(user)}?`;
    if (confirm(`${question} The seats stay booked.`)) group.users.remove(user.id, patiently).catch(console.warn);
  }

  return (
    <>
      <section className="card">
        <h2>Members</h2>
        <ul>
          {people.map((user) => (
            <li key={user.id}>
              <b>
                {nameOf(user)} {user.id === me?.id && '(you)'}
              </b>
              {isOwner ? (
                <select
                  aria-label={`Role of ${nameOf(user)}`}
                  value={user.role}
                  onChange={({ target }) => setRole(user, target.value)}
                >
                  {Object.entries(roleNames).map(([role, name]) => (
                    <option key={role} value={role}>
                      {name}
                    </option>
                  ))}
                </select>
              ) : (
                <small>{roleNames[user.role]}</small>
              )}
              {(isOwner || user.id === me?.id) && (
                <button onClick={() => remove(user)}>{user.id === me?.id ? 'Leave' : 'Remove'}</button>
              )}
            </li>
          ))}
        </ul>
        {isOwner && <p>Removing or demoting a member ends the links that could undo it. Get new ones under Share.</p>}
      </section>
      {myName && <NameForm />}
    </>
  );
}
