/** The group's users, the owner's controls for them, and the link for adding one's own phone. */
import type { EndedInvite } from 'flotilla';
import { useConnection, useGroup, useUsers } from 'flotilla/react';
import { type ReactElement, useState } from 'react';

const roles = ['owner', 'editor', 'reader'] as const;

export function UsersPanel(): ReactElement | null {
  const group = useGroup();
  const { me, users } = useUsers();
  const mayUpgrade = useConnection(
    ({ phase }) =>
      phase === 'running' && group.users.list.length === 0 && !group.versions.pendingUpgrade?.awaitsCreator,
  );
  const [link, setLink] = useState('');
  const [ended, setEnded] = useState<readonly EndedInvite[]>([]);
  const [problem, setProblem] = useState('');
  const attempt = async (act: () => Promise<unknown>): Promise<void> => {
    setProblem('');
    await act().catch((error: unknown) => setProblem(error instanceof Error ? error.message : String(error)));
  };
  if (me === null) {
    // The group was created with an earlier version of this page, and keeps that version until it is upgraded.
    if (!mayUpgrade) return null;
    return (
      <p className="quiet">
        Roles and permissions are turned off.{' '}
        <button onClick={() => void attempt(() => group.upgrade())}>Turn on for everyone</button> {problem}
      </p>
    );
  }
  const isOwner = me.role === 'owner';
  const newLinks = ended.filter(({ newLink }) => newLink !== null);
  return (
    <details className="people">
      <summary>{users.length === 1 ? 'One person' : `${users.length} users`}</summary>
      <ul aria-label="People">
        {users.map(({ id, name, role }) => (
          <li key={id}>
            <bdi>{name || 'no name yet'}</bdi> {id === me.id && '(you) '}
            <select
              aria-label={`Role of ${name}`}
              value={role}
              disabled={!isOwner}
              onChange={({ target }) => void attempt(async () => setEnded(await group.users.setRole(id, target.value)))}
            >
              {roles.map((each) => (
                <option key={each}>{each}</option>
              ))}
            </select>
            {isOwner && id !== me.id && (
              <button
                aria-label={`Remove ${name}`}
                onClick={() => void attempt(async () => setEnded(await group.users.remove(id)))}
              >
                ×
              </button>
            )}
          </li>
        ))}
      </ul>
      {newLinks.length > 0 && (
        <p role="status">
          The previous links no longer work. Share these new ones:{' '}
          {newLinks.map(({ id, role, label, newLink }) => (
            <a key={id} href={newLink ?? ''}>
              {label || 'link'} (as {role}){' '}
            </a>
          ))}
        </p>
      )}
      <button onClick={() => void attempt(async () => setLink(await group.users.linkDevice()))}>
        Use this on my phone
      </button>{' '}
      {link !== '' && <a href={link}>open this link on your phone within ten minutes</a>}
      <p role="alert" className="error">
        {problem}
      </p>
    </details>
  );
}
