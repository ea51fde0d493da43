/** A button that shares a link: sends or copies it, shows it as a QR code, and says who can open it. */
import { useGroup, useUsers } from 'flotilla/react';
import { type ReactElement, type ReactNode, useRef, useState } from 'react';
import { LinkCode } from './link-code.tsx';
import { linkForOthers } from './signaling.ts';
import './share-link.css';

interface ShareLinkProps {
  readonly label?: string;
  readonly title?: string;
  /** What the link does, if it is not the invite of the group. */
  readonly children?: ReactNode;
  /** Called when users press the button. Gives a URL or a fragment; the invite of the group by default. */
  readonly link?: () => string | Promise<string>;
}

export function ShareLink({
  label = 'Share',
  title = 'Share this page',
  children,
  link,
}: ShareLinkProps): ReactElement {
  const group = useGroup();
  const { me, users, invites } = useUsers();
  const cameBy = users.find(({ id }) => id === me?.id)?.cameBy;
  const hasEnded =
    !link && me?.role !== 'owner' && invites.some(({ id, endedBy }) => id === cameBy && endedBy !== null);
  const dialog = useRef<HTMLDialogElement>(null);
  const [address, setAddress] = useState('');
  const [word, setWord] = useState('');

  const open = async (): Promise<void> => {
    setAddress('');
    setWord(hasEnded ? 'Your invite link no longer works. Ask an owner for a new one.' : 'One moment…');
    dialog.current?.showModal();
    if (hasEnded) return;
    try {
      setAddress(await linkForOthers(await (link?.() ?? group.invite)));
      setWord('');
    } catch (error) {
      setWord(error instanceof Error ? error.message : String(error));
    }
  };
  const copy = async (): Promise<void> => {
    try {
      await navigator.clipboard.writeText(address);
      setWord('Copied. Paste it into a message.');
    } catch {
      setWord('This browser blocked copying. Select the link and copy it yourself.');
    }
  };
  const send = async (): Promise<void> => {
    try {
      await navigator.share({ title: document.title, url: address });
      setWord('Sent.');
    } catch (error) {
      // Also when users change their mind.
      if (!(error instanceof DOMException && error.name === 'AbortError')) await copy();
    }
  };

  return (
    <>
      <button className={link ? '' : 'primary'} onClick={() => void open()}>
        {label}
      </button>
      <dialog ref={dialog} className="share" closedby="any" aria-label={title}>
        <h2>{title}</h2>
        {children !== undefined && <p>{children}</p>}
        {address !== '' && (
          <LinkCode address={address} size={200} title="The link as a QR code">
            {!link && <p>Anyone with the link can view, edit and share it.</p>}
          </LinkCode>
        )}
        <p role="status">{word}</p>
        <form method="dialog">
          {'share' in navigator && (
            <button type="button" className="primary" disabled={address === ''} onClick={() => void send()}>
              Send
            </button>
          )}
          <button type="button" className="primary" disabled={address === ''} onClick={() => void copy()}>
            Copy link
          </button>
          <button>Close</button>
        </form>
      </dialog>
    </>
  );
}
