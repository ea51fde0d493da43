/** The ways in which a link leaves a page. Each needs a fresh user gesture, so none awaits anything before it. */
import { inviteField, inviteLink, newGroupFragment, withInvite } from '../../identity/invite-link.ts';
import type { Clock } from '../../clock.ts';
import type { LinkOutlets } from '../environment.ts';

async function share(url: string): Promise<boolean> {
  try {
    await navigator.share({ url });
    return true;
  } catch (error) {
    if (error instanceof DOMException && error.name === 'AbortError') return false;
    throw error;
  }
}

export function pageOutlets(clock: Clock): LinkOutlets {
  return {
    addressOf: inviteLink,
    copy: (address) => navigator.clipboard.writeText(address),
    ...(typeof navigator !== 'undefined' && 'share' in navigator && { share }),
    download(name, content) {
      // A `data:` address would put the secret into the browser's list of downloads.
      const href = URL.createObjectURL(
        typeof content === 'string' ? new Blob([content], { type: 'text/plain;charset=utf-8' }) : content,
      );
      Object.assign(document.createElement('a'), { href, download: name }).click();
      // Safari reads the file only after it has asked its user.
      clock.after(60_000, () => URL.revokeObjectURL(href));
    },
    newGroup(group) {
      if (inviteField(location.hash)?.includes(group) !== true) return null;
      // This tab keeps the old group's link, which the bare address then does not open.
      return () => void open(new URL(withInvite(location.hash, newGroupFragment), location.href), '_blank', 'noopener');
    },
  };
}
