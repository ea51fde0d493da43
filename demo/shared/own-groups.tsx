/** The list of groups stored in this browser. Creates the first group if there is none. */
import { type ListedGroup, listGroups } from 'flotilla';
import { type ReactElement, useEffect, useState } from 'react';

interface OwnGroupsProps {
  readonly kind: string;
  readonly machine: string;
}

/** From a room, it is another page. */
export const addressOfList: string = new URLSearchParams(location.search).has('room') ? location.pathname : '#';

export function OwnGroups({ kind, machine }: OwnGroupsProps): ReactElement | null {
  const [groups, setGroups] = useState<readonly ListedGroup[]>([]);
  useEffect(() => {
    let isShown = true;
    const show = (all: readonly ListedGroup[]): void => {
      if (!isShown) return;
      const own = all.filter((group) => group.machine === machine);
      setGroups(own);
      if (own.length === 0) location.replace('#new');
    };
    // Where nothing can be stored, there is nothing to choose.
    listGroups({ iceServers: [] }).then(show, () => show([]));
    return () => {
      isShown = false;
    };
  }, [machine]);
  if (groups.length === 0) return null;
  return (
    <main className="own-groups">
      <h1>Your {kind}s</h1>
      <ul>
        {groups.map(({ id, name, usedAt, waiting }) => (
          <li key={id}>
            <a href={`#id=${id}`}>
              <bdi>{name ?? `Untitled ${kind}`}</bdi>
              <small className="quiet">
                {usedAt !== null && new Date(usedAt).toLocaleString([], { dateStyle: 'medium', timeStyle: 'short' })}
                {waiting > 0 && `, ${waiting} of your changes not sent yet`}
              </small>
            </a>
          </li>
        ))}
      </ul>
      <a className="primary" href="#new">
        New {kind}
      </a>
      <p className="quiet">
        These are saved in this browser. To open one from a link, paste the link into the address bar.
      </p>
    </main>
  );
}
