/** Observes whether the TURN servers of each WebRTC connection provide a relay. Used by both platforms. */
import type { Connect, ConnectionListener } from '../network/connection.ts';
import type { TurnError } from '../transport.ts';
import type { WebRtcHealth } from './webrtc-health.ts';

/** Codes from here on are the browser's own, for a server that one network interface cannot reach. */
const firstLocalCode = 700;

/** A connection that is abandoned sooner, while it still gathers candidates, proves nothing about its servers. */
const allocationMs = 5000;

const isTurn = (url: string): boolean => /^turns?:/i.test(url);

/**
 * Wraps `connect` so that TURN failures reach `health`. A refusal counts at once. An unreachable server counts only if
 * the connection gets no relay at all, because it is normal that one interface or protocol has no route.
 */
export function watchTurn(connect: Connect, health: WebRtcHealth, now: () => number): Connect {
  return (initiator, configuration, listener) => {
    const startedAt = now();
    const refused = new Map<string, TurnError>();
    const unreached = new Map<string, TurnError>();
    const seen = { relay: false, gathered: false, opened: false };
    const lacksExplanation = (): boolean => !seen.relay && refused.size === 0;
    const watching: ConnectionListener = {
      ...listener,
      iceServerFailed: (url, code) => {
        if (!isTurn(url)) return;
        const isRefusal = code < firstLocalCode;
        (isRefusal ? refused : unreached).set(url, { url, code });
        if (isRefusal) health.setTurnErrors([...refused.values()]);
      },
      signal: (signal) => {
        const text = signal.type === 'candidate' ? signal.candidate.candidate : 'sdp' in signal ? signal.sdp : '';
        if (text.includes(' typ relay')) {
          seen.relay = true;
          health.setTurnErrors([...refused.values()]);
        }
        listener.signal(signal);
      },
      gathered: () => {
        seen.gathered = true;
        if (lacksExplanation() && unreached.size > 0) health.setTurnErrors([...unreached.values()]);
        listener.gathered();
      },
      opened: (channels) => {
        seen.opened = true;
        return listener.opened(channels);
      },
    };
    const connection = connect(initiator, configuration, watching);
    return {
      get facts() {
        return connection.facts;
      },
      signal: (signal) => connection.signal(signal),
      destroy: () => {
        connection.destroy();
        const hadTime = seen.gathered || now() - startedAt >= allocationMs;
        if (seen.opened || !hadTime || !lacksExplanation()) return;
        // Node reports no codes, and a browser waits longer for a silent server than an attempt lasts.
        const silent = (configuration.iceServers ?? []).flatMap(({ urls }) => urls).filter(isTurn);
        health.setTurnErrors(unreached.size > 0 ? [...unreached.values()] : silent.map((url) => ({ url, code: null })));
      },
    };
  };
}
