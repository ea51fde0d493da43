/** A dialog with the link by which a phone joins the landing page's group as a guest. */
import { type ReactElement, useEffect, useRef, useState } from 'react';
import { LinkCode } from '../shared/link-code.tsx';
import { linkForOthers } from '../shared/signaling.ts';

export function PhoneInvite(props: { readonly link: string; readonly onClose: () => void }): ReactElement {
  const { link, onClose } = props;
  const dialog = useRef<HTMLDialogElement>(null);
  const [address, setAddress] = useState<string | null>(null);
  useEffect(() => {
    dialog.current?.showModal();
    void linkForOthers(link).then(setAddress);
  }, [link]);
  return (
    <dialog ref={dialog} closedby="any" aria-label="Add your phone" onClose={onClose}>
      <h2>Add your phone</h2>
      {address !== null && (
        <LinkCode address={address} size={200} title="The link as a QR code">
          <p>A device on this network gets a fourth sea with the same boats. It can add boats, but has no vote.</p>
        </LinkCode>
      )}
      <form method="dialog">
        <button>Close</button>
      </form>
    </dialog>
  );
}
