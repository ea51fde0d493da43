/** A React page in StrictMode with roles, for `personal-links.spec.ts`. Its path selects how it opens its group. */
import { StrictMode } from 'react';
import { createRoot } from 'react-dom/client';
import * as flotilla from '../../src/index.ts';
import { useOpenGroup } from '../../src/react/index.ts';
import { page as machine } from '../access-control.ts';

// oxlint-disable-next-line no-console -- the test searches the console for the secret
const log = (...record: unknown[]): void => console.log(JSON.stringify(record));

const options = {
  machine,
  iceServers: [],
  webrtc: 'bare',
  signaling: document.documentElement.dataset.signaling ?? '',
  logger: { debug: log, info: log, warn: log, error: log },
} as const;

function open(given: typeof options) {
  switch (location.pathname) {
    case '/openInApp':
      return flotilla.openInApp({ ...given, create: true });
    case '/joinGroup':
      if (!flotilla.hasInvite(location.href)) return flotilla.createGroup(given);
      return flotilla.joinGroup({ ...given, invite: location.href });
    case '/without-signal':
      return flotilla.openFromUrl(options);
    default:
      return flotilla.openFromUrl(given);
  }
}

function Application() {
  const opened = useOpenGroup(open, options);
  if (opened.status === 'open') Object.assign(globalThis, { group: opened.group });
  return <output>{opened.status === 'failed' ? (opened.error as flotilla.RaftError).code : opened.status}</output>;
}

Object.assign(globalThis, { flotilla, options });
if (location.pathname !== '/idle') {
  createRoot(document.body.appendChild(document.createElement('main'))).render(
    <StrictMode>
      <h1>Notes</h1>
      <Application />
    </StrictMode>,
  );
}
