/** Detects what this browser denies the demo's pages, and explains it to the visitor. */

export const storageBlocked: string =
  'This browser blocks the storage that this page needs. ' +
  'Allow cookies and site data for this site, then reload the page.';

export const webRtcBlocked = 'Other devices cannot join, because WebRTC does not work in this browser.';
export const needsWebRtc =
  'This browser blocks WebRTC, so it cannot reach other devices. Open the link in another browser.';

export function canStore(): boolean {
  try {
    // Depending on the browser, blocked storage is missing or throws on access.
    return [indexedDB, sessionStorage].every(Boolean);
  } catch {
    return false;
  }
}

export function hasWebRtc(): boolean {
  try {
    new RTCPeerConnection({ iceServers: [] }).close();
    return true;
  } catch {
    return false;
  }
}

/** Returns why no stored member can run in this page; null if no reason is known. */
export function startProblem(): string | null {
  if (!isSecureContext) return 'Browsers run Flotilla only at an https address, or on localhost.';
  return canStore() ? null : storageBlocked;
}

/** Explains why a group did not open. It never returns the text of a browser's exception. */
export function explainFailure(error: unknown): string {
  // Not `instanceof RaftError`, because some pages load the library later.
  const { code, userMessage } = (error ?? {}) as { readonly code?: string; readonly userMessage?: string };
  const sentence = code === 'NOT_SUPPORTED' && !hasWebRtc() ? needsWebRtc : userMessage;
  return startProblem() ?? sentence ?? 'Something went wrong. Reload the page to try again.';
}
