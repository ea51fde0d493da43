/**
 * A test page that is configured by its URL. `without=webrtc` simulates a browser with WebRTC disabled. The page joins
 * the invite in its URL, opens the stored group (`stored`), opens a room (`room=NAME`), or else creates a group.
 */
import {
  createGroup,
  type Group,
  hasInvite,
  joinGroup,
  openGroup,
  openRoom,
  RaftError,
  type TabOptions,
} from '../../src/index.ts';
import { type RegisterCommand, type Registers, registers } from '../../toolkit/simulation/clients/register-machine.ts';
import type { KeyValueOutput } from '../../toolkit/linearizability/key-value-model.ts';

type Opened = Group<Registers, RegisterCommand, KeyValueOutput>;

const given = new URLSearchParams(location.search);
if (given.get('without') === 'webrtc') Reflect.deleteProperty(globalThis, 'RTCPeerConnection');

const storage = given.get('storage') as TabOptions['storage'] | null;
// Promotes new members to voters quickly, because most tests wait for that.
const options = { machine: registers, iceServers: [], autopilot: { stableMs: 100 }, ...(storage && { storage }) };
const signaling = given.get('signaling');
const room = given.get('room');

function open(): Promise<Opened> {
  if (hasInvite(location.href)) return joinGroup({ ...options, invite: location.href });
  if (given.has('stored')) return openGroup(options);
  const meeting = signaling === null ? {} : { signaling };
  return room === null
    ? createGroup({ ...options, ...meeting })
    : openRoom({ ...options, ...meeting, name: room, create: true });
}

export interface LimitedPage {
  /** The group, or the error as text if opening failed. Error objects lose their fields when they leave the page. */
  readonly opened: Promise<Opened | string>;
}

Object.assign(globalThis, {
  opened: open().catch((error: unknown) =>
    error instanceof RaftError ? `${error.code}: ${error.message}` : String(error),
  ),
} satisfies LimitedPage);
