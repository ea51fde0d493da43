/** A link for other devices, as a QR code and as text. If they could not use it, the reason replaces the code. */
import { QRCodeSVG } from 'qrcode.react';
import { type ReactElement, type ReactNode, useEffect, useState } from 'react';
import { hasIceServers } from './ice-servers.ts';
import { acceptsConnections } from './signaling-probe.ts';
import { inviteAt, linkForOthers, shortLink, signalingHere, signalingOf, whyNotForOthers } from './signaling.ts';
import { hasWebRtc, webRtcBlocked } from './start-problem.ts';
import './link-code.css';

const retryMs = 5000;

interface LinkCodeProps {
  /** As others can open it: see `linkForOthers`. */
  readonly address: string;
  readonly title: string;
  readonly size?: number;
  /** A class has an address that users can type as well. */
  readonly isClass?: boolean;
  /** Whether the page has found that WebRTC does not connect, although the browser has it. */
  readonly lacksWebRtc?: boolean;
  /** Shown below the code, and so only if other devices can use the link. */
  readonly children?: ReactNode;
}

export function LinkCode(props: LinkCodeProps): ReactElement {
  const { address, title, size = 280, isClass = false, lacksWebRtc = false, children } = props;
  const [isSupported] = useState(hasWebRtc);
  const [short, setShort] = useState<string | null>(null);
  useEffect(() => {
    if (isClass) void shortLink(address).then(setShort);
  }, [address, isClass]);
  // This browser may not trust the certificate of `npm start` at the address for other devices.
  const invited = signalingOf(inviteAt(new URL(address).hash));
  const server = invited ?? signalingHere().signaling ?? null;
  const state = useServerState(server);
  const linkProblem =
    invited === null && state === 'reachable'
      ? 'Other devices cannot join, because this was created while the site had no signaling server. Create a new one.'
      : whyNotForOthers(address);
  const problem = isSupported && !lacksWebRtc ? linkProblem : webRtcBlocked;

  const content = (): ReactElement => {
    if (state === 'probing') return <p className="quiet">One moment…</p>;
    if (state === 'unreachable') return <NoSignaling server={invited} />;
    if (problem !== null) {
      return (
        <p role="alert" className="link-problem">
          {problem}
        </p>
      );
    }
    return (
      <>
        <QRCodeSVG value={address} size={size} marginSize={3} title={title} />
        {isClass && <p>Scan the code with a phone.{!hasIceServers && ' All devices must be on the same network.'}</p>}
        {short !== null && (
          <p>
            Or type <strong>{short}</strong>
          </p>
        )}
        {children}
      </>
    );
  };
  return (
    <>
      {content()}
      <input
        readOnly
        className="link-text"
        aria-label="Link"
        value={address}
        onFocus={({ target }) => target.select()}
      />
    </>
  );
}

/** @param server the address that does not answer; null if the link has none */
function NoSignaling({ server }: { readonly server: string | null }): ReactElement {
  return (
    <div role="alert" className="link-problem">
      <p>
        <strong>Other devices cannot join.</strong> They need a signaling server to find this browser, and{' '}
        {server === null ? 'this site has none' : `none answers at ${new URL(server).host}`}. Other tabs of this browser
        can join.
      </p>
      <p>
        <a href="../docs/teaching/visualizer.html#add-a-signaling-server" target="_blank">
          Run a signaling server
        </a>{' '}
        and open this page with <code>?signaling=wss://…</code>
      </p>
    </div>
  );
}

type ServerState = 'probing' | 'reachable' | 'unreachable';

/** Probes a signaling server until it answers, because it may only be starting. */
function useServerState(server: string | null): ServerState {
  const [found, setFound] = useState({ server: '', isReachable: false });
  useEffect(() => {
    if (server === null) return undefined;
    let isWanted = true;
    let retry: ReturnType<typeof setTimeout> | undefined;
    const probe = async (): Promise<void> => {
      const isReachable = await acceptsConnections(server);
      if (!isWanted) return;
      setFound({ server, isReachable });
      if (!isReachable) retry = setTimeout(() => void probe(), retryMs);
    };
    void probe();
    return () => {
      isWanted = false;
      clearTimeout(retry);
    };
  }, [server]);
  if (server === null) return 'unreachable';
  if (found.server !== server) return 'probing';
  return found.isReachable ? 'reachable' : 'unreachable';
}

/** The link as others can open it; null until that is known. */
export function useLinkForOthers(link: string | null): string | null {
  const [found, setFound] = useState({ link: '', address: '' });
  useEffect(() => {
    if (link === null) return undefined;
    let isWanted = true;
    void linkForOthers(link).then((address) => {
      if (isWanted) setFound({ link, address });
    });
    return () => {
      isWanted = false;
    };
  }, [link]);
  return found.link === link ? found.address : null;
}
