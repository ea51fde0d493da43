/**
 * Asks for a click before the page joins with a link that has a limited number of uses. Mail scanners and link previews
 * load the page and run its scripts: they would consume the link, and become a device of the user who sent it.
 */
import { hasInvite, type InviteInfo, inspectInvite, listGroups } from 'flotilla';
import { type ReactNode, useEffect, useState } from 'react';

/** Returns the invite in the address if it has limited uses. A damaged one is reported by `joinGroup`. */
function limitedInvite(): InviteInfo | null {
  try {
    const invite = hasInvite(location.hash) ? inspectInvite(location.hash) : null;
    return invite?.hasLimitedUses === true ? invite : null;
  } catch {
    return null;
  }
}

export function ConfirmJoin({ kind, children }: { readonly kind: string; readonly children: ReactNode }): ReactNode {
  const [invite, setInvite] = useState(limitedInvite);
  useEffect(() => {
    if (invite === null) return;
    // A browser that is already a member needs no confirmation, for example after a reload.
    listGroups().then(
      (groups) => groups.some(({ id }) => id === invite.group) && setInvite(null),
      () => undefined,
    );
  }, [invite]);
  if (invite === null) return children;
  return (
    <main className="notice">
      <h1>Join this {kind}?</h1>
      <p>This link can only be used a limited number of times. Use it in the browser where you want the {kind}.</p>
      <button className="primary" onClick={() => setInvite(null)}>
        Join on this device
      </button>
    </main>
  );
}
