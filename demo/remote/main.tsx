/** The page on the presenter's phone: buttons for the lab on the projector. */
import { type Cause, joinGroup, RaftError } from 'flotilla';
import { useOpenGroup } from 'flotilla/react';
import { type ReactElement, StrictMode } from 'react';
import { iceServers } from '../shared/ice-servers.ts';
import { inviteAt } from '../shared/signaling.ts';
import { canStore, hasWebRtc, needsWebRtc } from '../shared/start-problem.ts';
import { createTranslatableRoot } from '../shared/translatable-root.ts';
import { remote } from './machine.ts';
import './remote.css';

/** The keys of the lab, in the order in which a presenter needs them. */
const buttons: readonly (readonly [key: string, label: string])[] = [
  ['PageDown', 'Next'],
  ['PageUp', 'Back'],
  ['Space', 'Play or pause'],
  ['ArrowLeft', 'Step back'],
  ['ArrowRight', 'Step forward'],
  ['1', 'A'],
  ['2', 'B'],
  ['3', 'C'],
  ['4', 'D'],
  ['5', 'E'],
  ['k', 'Crash or restart'],
  ['f', 'Freeze or resume'],
  ['c', 'Isolate'],
  ['h', 'Heal all'],
  ['w', 'Write'],
  ['r', 'Read'],
];

function classOf(key: string): string {
  if (key === 'PageDown') return 'next primary';
  return /^\d$/.test(key) ? 'member' : '';
}

function whyNot(error: unknown): string {
  if (!isSecureContext)
    return 'This phone cannot control the visualizer, because its browser requires an https address.';
  if (!hasWebRtc()) return needsWebRtc;
  return `Could not connect to the visualizer: ${error instanceof RaftError ? error.userMessage : String(error)}`;
}

function waitingFor(cause: Cause | undefined): string {
  if (cause?.kind === 'no-webrtc') return needsWebRtc;
  if (cause?.kind === 'server-unreachable')
    return 'Connecting to the visualizer… Its signaling server does not answer.';
  if (cause?.kind === 'no-members-online' && cause.isLocalOnly)
    return 'Looking for the visualizer in this browser… A phone cannot connect, because this site has no signaling server.';
  return 'Connecting to the visualizer…';
}

function Remote(): ReactElement {
  const storage = canStore() ? 'indexeddb' : 'memory';
  const opened = useOpenGroup(joinGroup, { machine: remote, invite: inviteAt(location.hash), iceServers, storage });
  if (opened.status !== 'open') {
    const hasFailed = opened.status === 'failed';
    return (
      <main>
        <h1>Visualizer remote control</h1>
        <p role={hasFailed ? 'alert' : 'status'}>{hasFailed ? whyNot(opened.error) : waitingFor(opened.cause)}</p>
      </main>
    );
  }
  const { group } = opened;
  return (
    <main>
      <h1>Visualizer remote control</h1>
      {buttons.map(([key, label]) => (
        <button key={key} type="button" className={classOf(key)} onClick={() => void group.propose(key)}>
          {label}
        </button>
      ))}
    </main>
  );
}

const root = document.querySelector('#root');
if (root === null) throw new Error('the page has no root');
createTranslatableRoot(root).render(
  <StrictMode>
    <Remote />
  </StrictMode>,
);
