/** The event's users. Owners change their roles and remove them, and everybody can leave. */
import type { UserEntry } from 'flotilla';
import { useUsers } from 'flotilla/react';
import { roleNames, useGroup } from './group.ts';
import { NameForm, useMyName } from './NameForm.tsx';
import { useAction } from './use-action.tsx';

const nameOf = ({ name }: UserEntry) => name || 'Guest';

export function Members() {
  const group = useGroup();
  const { me, users } = useUsers();
  const myName = useMyName();
  const { run, isBusy, failure } = useAction();
  const isOwner = me?.role === 'owner';
  // A hosting Worker is a user too.
  const members = users.filter(({ role }) => role !== 'server');

  function setRole({ id }: UserEntry, role: string) {
    if (id === me?.id && !confirm('Stop being an owner? Only another owner can undo that.')) return;
    void run(() => group.users.setRole(id, role));
  }

  function remove(user: UserEntry) {
    const question = user.id === me?.id ? 'Leave this event on all your devices?' : `Remove ${nameOf(user)}?`;
    if (confirm(`${question} The seats stay booked.`)) void run(() => group.users.remove(user.id));
  }

  return (
    <>
      <section className="card">
        <h2>Members</h2>
        {failure}
        <ul>
          {members.map((user) => (
            <li key={user.id}>
              <b>
                {nameOf(user)} {user.id === me?.id && '(you)'}
              </b>
              {isOwner ? (
                <select
                  aria-label={`Role of ${nameOf(user)}`}
                  value={user.role}
                  disabled={isBusy}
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
                <button disabled={isBusy} onClick={() => remove(user)}>
                  {user.id === me?.id ? 'Leave' : 'Remove'}
                </button>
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
