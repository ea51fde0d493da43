/** Helpers for the mesh tests: host identities, group credentials, and links whose frames a test can drop or modify. */
import type { Clock } from '../../../src/clock.ts';
import { type Credentials, deriveCredentials, fullAccess } from '../../../src/identity/derived-keys.ts';
import { type HostSigner, hostSigner, makeIdentity } from '../../../src/identity/host-keys.ts';
import type { GroupId, NodeId } from '../../../src/ids.ts';
import type { ChannelBinding, Lane, Link, LinkEnd } from '../../../src/transport/link.ts';
import { MemoryLink } from '../../../toolkit/testing/links/memory-link.ts';
import { SecureLink, type SecureLinkInit } from '../../../src/transport/mesh/secure-link.ts';
import { VirtualClock } from '../../../toolkit/world/virtual-clock.ts';
import type { GroupEntry, RefusalNotice, VersionMismatch } from '../../../src/transport/transport.ts';

export const group = 'GGGGGGGGGGGGGGGGGGGGGG' as GroupId;

export const credentialsOf = (secret: number, of: GroupId = group): Promise<Credentials> =>
  deriveCredentials(of, fullAccess(new Uint8Array(32).fill(secret)));

export const newSigner = async (): Promise<HostSigner> => hostSigner(await makeIdentity());

export const memberOf = ({ id }: HostSigner, incarnation = 'IIIIIIIIIII'): NodeId => `${id}.${incarnation}` as NodeId;

export function entryOf(credentials: Credentials, signer: HostSigner, more: Partial<GroupEntry> = {}): GroupEntry {
  return {
    credentials,
    signalingUrl: 'ws://nowhere.example',
    member: memberOf(signer),
    findExclusion: () => null,
    ...more,
  };
}

/** Waits, in real time, for a condition that depends on real cryptography. The limit only names what hangs. */
export async function until(holds: () => boolean, what: string): Promise<void> {
  const end = performance.now() + 50_000;
  while (!holds()) {
    if (performance.now() > end) throw new Error(`${what} did not happen in time`);
    await new Promise(setImmediate);
  }
}

/** One end of a link, with all events that it has reported. */
export class End {
  readonly told: string[] = [];
  readonly refusals: RefusalNotice[] = [];
  readonly mismatches: VersionMismatch[] = [];
  readonly frames: Uint8Array[] = [];
  end: LinkEnd | null = null;
  link!: SecureLink;

  get reasons(): string[] {
    return this.refusals.map(({ by, reason }) => `${by} ${reason}`);
  }
}

export interface EndInit extends Partial<Omit<SecureLinkInit, 'entry' | 'identity'>> {
  readonly identity: HostSigner;
  readonly entries?: readonly GroupEntry[];
  readonly binding?: ChannelBinding;
  /** Returns a number of bytes to add to the link's `bufferedBytes`, to simulate backpressure. */
  readonly waitingBytes?: () => number;
}

/** Modifies an outgoing frame, or drops it by returning null. */
export type Tamper = (frame: Uint8Array, lane: Lane) => Uint8Array | null;

function tampered(link: Link, tamper: Tamper, { binding = link.binding, waitingBytes = () => 0 }: EndInit): Link {
  return {
    get state() {
      return link.state;
    },
    binding,
    listen: (listener) => link.listen(listener),
    bufferedBytes: (lane) => link.bufferedBytes(lane) + waitingBytes(),
    send: (frame, lane) => {
      const sent = tamper(frame, lane);
      return sent === null || link.send(sent, lane);
    },
    close: (end) => link.close(end),
    statistics: () => link.statistics(),
    path: () => link.path(),
  };
}

const unchanged: Tamper = (frame) => frame;

/** Wraps `raw` in a `SecureLink`, and returns an `End` that records its events. */
export function secureEnd(init: EndInit, clock: Clock, raw: Link, tamper: Tamper = unchanged): End {
  const end = new End();
  // These links deliver in microtasks, while their virtual clock stands still.
  (init.clock ?? clock).defer = queueMicrotask;
  const entries = new Map((init.entries ?? []).map((entry) => [entry.credentials.group, entry]));
  end.link = new SecureLink(
    tampered(raw, tamper, init),
    { role: 'offerer', expected: null, clock, entry: (asked) => entries.get(asked), ...init },
    {
      authenticated: (link) => {
        end.told.push('proven');
        for (const entered of entries.keys()) link.requestAdmission(entered);
      },
      peerConnected: (_link, shared) => end.told.push(`connected ${shared}`),
      peerDisconnected: (_link, shared) => end.told.push(`disconnected ${shared}`),
      received: (_link, frame) => end.frames.push(frame),
      linkMessageReceived: (_link, message) => end.told.push(message.kind),
      refused: (_link, _group, notice) => end.refusals.push(notice),
      mismatched: (_link, _group, mismatch) => end.mismatches.push(mismatch),
      closed: (_link, closed) => (end.end = closed),
    },
  );
  raw.listen(end.link);
  return end;
}

/** Connects two hosts over an in-memory link, and returns both ends before their handshake completes. */
export function connect(
  one: EndInit,
  other: EndInit,
  clock: Clock = new VirtualClock(),
  tampers: readonly [Tamper, Tamper] = [unchanged, unchanged],
): [End, End] {
  const [near, far] = MemoryLink.pair();
  return [
    secureEnd({ role: 'offerer', ...one }, clock, near, tampers[0]),
    secureEnd({ role: 'answerer', ...other }, clock, far, tampers[1]),
  ];
}
