/** The header of an open group: its name, connection status, online users, and share button. */
import { trackSync } from 'flotilla';
import { useConnection, useGroup, useUsers } from 'flotilla/react';
import { type ReactElement, type ReactNode, useEffect } from 'react';
import { DraftField } from './draft-field.tsx';
import { WhoIsHere } from './online-users.tsx';
import { LoadingBar } from './loading-bar.tsx';
import { nameField } from './name-field.ts';
import { addressOfList } from './own-groups.tsx';
import { ShareLink } from './share-link.tsx';

interface HeaderProps {
  readonly kind: string;
  /** What users call it; left out where they cannot give it a name. */
  readonly name?: string;
  readonly mayRename?: boolean;
  /** Further buttons. */
  readonly children?: ReactNode;
}

export function Header({ kind, name = '', mayRename = false, children }: HeaderProps): ReactElement {
  const group = useGroup();
  const { me } = useUsers();
  const title = name || kind.replace(/^./, (letter) => letter.toUpperCase());
  useEffect(() => {
    document.title = title;
    // For the list. If it cannot be stored, the group shows there without a name.
    if (name !== '') group.rename(name).catch(() => undefined);
  }, [group, name, title]);
  return (
    <header>
      <div className="title">
        <p>
          <a href={addressOfList}>All {kind}s</a> <Status />
        </p>
        <h1 className={mayRename ? 'unseen' : undefined}>{title}</h1>
        {mayRename && (
          <DraftField
            label={`Name of this ${kind}`}
            placeholder={`Name this ${kind}`}
            saved={name}
            maxLength={80}
            draft={trackSync(group).draft(nameField)}
          />
        )}
        {me?.role === 'reader' && (
          <p className="quiet">You have view-only access. An owner can give you edit access.</p>
        )}
      </div>
      <WhoIsHere />
      <div className="button-row">
        {children}
        <ShareLink title={`Share this ${kind}`} />
      </div>
    </header>
  );
}

/** A few words, so that the header keeps its height. The sync status explains any problem. */
function Status(): ReactElement {
  const { isGoing, hasPeers, cause } = useConnection((status) => ({
    isGoing: status.phase === 'running' && status.noLeader === null,
    hasPeers: status.link.connected.length > 0,
    cause: status.cause,
  }));
  const together = hasPeers ? 'Connected' : 'Only you are here';
  return (
    <>
      <span role="status" aria-label="Connection" className={isGoing ? 'going' : 'stuck'}>
        {isGoing ? together : 'Waiting…'}
      </span>{' '}
      <LoadingBar cause={cause} />
    </>
  );
}
