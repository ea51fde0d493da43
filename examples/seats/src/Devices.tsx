/** What lets a user outlive her browser: her personal link, and her other browsers. Each is one of her devices. */
import { type HostId, personalLinks, personalLinkStatus, showSyncStatus } from 'flotilla';
import { useConnection, useUsers } from 'flotilla/react';
import { useCallback, useState } from 'react';
import { useGroup } from './group.ts';
import { LinkField } from './LinkField.tsx';
import { useAction } from './use-action.tsx';

export function Devices() {
  const group = useGroup();
  // Flotilla's panel creates and replaces the link, and helps its user to save it.
  const showLink = useCallback(
    (element: HTMLDivElement) => showSyncStatus(personalLinkStatus(group), element),
    [group],
  );

  return (
    <>
      <div ref={showLink} />
      <DeviceList />
    </>
  );
}

function DeviceList() {
  const group = useGroup();
  const { me, users } = useUsers();
  const links = useConnection(() => personalLinks(group).list);
  const isConnected = useConnection(({ quorum }) => quorum.reached);
  const [invite, setInvite] = useState('');
  const { run, isBusy, failure } = useAction();
  const devices = users.find(({ id }) => id === me?.id)?.devices ?? [];

  function describe(device: HostId) {
    const link = links.find((entry) => entry.device === device);
    if (link && !isConnected) return ['Personal link', 'Cannot be checked now'];
    if (link)
      return ['Personal link', link.isReplicated ? 'Ready to use' : 'Works once another writer has been online'];
    return [device === me?.device ? 'This browser' : 'Another browser', `ID ${device.slice(0, 6)}`];
  }

  function remove(device: HostId) {
    const question = links.some((link) => link.device === device)
      ? 'End your personal link? The link that you have saved will stop working. Browsers that have used it keep their access.'
      : 'Remove this browser? It will lose access to the event.';
    const shareLinks = "The event's share links end too, and an owner must send new ones.";
    if (!confirm(`${question} ${shareLinks} None of this is in force while only this browser knows of it.`)) return;
    // The sync status shows that the removal waits, and any failure.
    group.users.removeDevice(device, { timeoutMs: Infinity }).catch(console.warn);
    setInvite('');
  }

  return (
    <section className="card">
      <h2>My devices</h2>
      <ul>
        {devices.map((device) => {
          const [name, detail] = describe(device);
          return (
            <li key={device}>
              <span>
                <b>{name}</b> <small>{detail}</small>
              </span>
              {device !== me?.device && <button onClick={() => remove(device)}>Remove</button>}
            </li>
          );
        })}
      </ul>
      <button disabled={isBusy} onClick={() => run(() => group.users.linkDevice().then(setInvite))}>
        Add a device
      </button>
      {invite && (
        <>
          <LinkField label="Device link" invite={invite} />
          <p>Scan this within ten minutes, and keep this page open. It works once. Do not send it by mail or chat.</p>
        </>
      )}
      {failure}
    </section>
  );
}
