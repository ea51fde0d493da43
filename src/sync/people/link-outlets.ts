/** The ways in which a link leaves a page. Each needs a fresh user gesture, so none awaits anything before it. */
import { inviteLink } from '../../identity/invite-link.ts';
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
    addressOf: (link) => inviteLink(link),
    copy: (address) => navigator.clipboard.writeText(address),
    ...(typeof navigator !== 'undefined' && 'share' in navigator && { share }),
    download(name, text) {
      // A `data:` address would put the secret into the browser's list of downloads.
      const href = URL.createObjectURL(new Blob([text], { type: 'text/plain;charset=utf-8' }));
      Object.assign(document.createElement('a'), { href, download: name }).click();
      // Safari reads the file only after it has asked its user.
      clock.after(60_000, () => URL.revokeObjectURL(href));
    },
  };
}
