/**
 * Attempts to connect over real WebRTC whose signals are tampered with. Tests run them in Node, and in a browser
 * (`e2e/pages/links.ts`).
 */
import { systemClock } from '../../../src/system-clock.ts';
import type { Link } from '../../../src/transport/link.ts';
import { defaultStageTimeouts } from '../../../src/transport/signaling/link-attempt.ts';
import type { Signal } from '../../../src/transport/signaling/signals.ts';
import { NetworkAttempt } from '../../../src/transport/network/network-attempt.ts';
import type { Connect } from '../../../src/transport/network/connection.ts';

/** Modifies a signal in transit, or drops it by returning null. */
type Tamper = (signal: Signal) => Signal | null;

export interface Outcome {
  readonly reason: string;
  readonly detail: string;
}

/** Alters the certificate fingerprint, like a malicious signaling server that does not intercept the connection. */
const withAnotherFingerprint =
  (type: Signal['type']): Tamper =>
  (signal) => {
    if (signal.type === 'candidate' || signal.type !== type) return signal;
    const sdp = signal.sdp.replace(/(a=fingerprint:sha-256 )(..)/g, (_line, name: string, byte: string) => {
      return `${name}${byte === '00' ? '01' : '00'}`;
    });
    return { ...signal, sdp };
  };

export type Tampering =
  | 'nothing'
  | 'lost answer'
  | 'no addresses'
  | 'another fingerprint in the offer'
  | 'another fingerprint in the answer'
  | 'invalid offer';

const tampers: Readonly<Record<Tampering, Tamper>> = {
  nothing: (signal) => signal,
  'lost answer': (signal) => (signal.type === 'answer' ? null : signal),
  'no addresses': (signal) =>
    signal.type === 'candidate' ? null : { ...signal, sdp: signal.sdp.replace(/a=candidate:.*\r\n/g, '') },
  'another fingerprint in the offer': withAnotherFingerprint('offer'),
  'another fingerprint in the answer': withAnotherFingerprint('answer'),
  'invalid offer': (signal) => (signal.type === 'offer' ? { ...signal, sdp: 'nonsense' } : signal),
};

/** Runs a connection attempt between two ends, tampers with their signals, and returns the outcome of each end. */
export async function attempt(connect: Connect, tampering: Tampering): Promise<Outcome[]> {
  const tamper = tampers[tampering];
  const attempts: NetworkAttempt[] = [];
  const links: Link[] = [];
  const outcomes = [0, 1].map(
    (i) =>
      new Promise<Outcome>((resolve) => {
        // Attempts that should fail get short timeouts. The successful attempt needs the defaults on a busy machine.
        const timeouts =
          tampering === 'nothing' ? defaultStageTimeouts : { signaling: 1000, ice: 1000, channels: 1000 };
        const init = { number: 1, initiator: i === 0, connect, configuration: { iceServers: [] }, clock: systemClock };
        attempts[i] = new NetworkAttempt(
          { ...init, timeouts },
          {
            signal: (signal) => {
              const bent = 'sdp' in signal || 'candidate' in signal ? tamper(signal) : signal;
              if (bent !== null) attempts[1 - i]?.signal(bent);
            },
            opened: (link) => {
              links.push(link);
              resolve({ reason: 'opened', detail: '' });
              return { received: () => undefined, closed: () => undefined };
            },
            failed: resolve,
          },
        );
      }),
  );
  const ended = await Promise.all(outcomes);
  for (const link of links) link.close();
  return ended;
}
