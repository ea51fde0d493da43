/**
 * What currently impairs the WebRTC connections of one host. `diagnose()`, the log and causes read it. Each problem is
 * also a console warning, because direct links hide it on the developer's own network.
 */
import type { TurnError, WebRtcProblems } from '../transport.ts';

function adviceFor(code: number | null): string {
  if (code === 401) return 'the username or credential is wrong, or has expired';
  if (code === 486 || code === 508) return 'its quota is full';
  return 'check its URL, its credentials and its log';
}

export class WebRtcHealth {
  /** Replaced on each change, so that readers can compare it by identity. */
  problems: WebRtcProblems = {};
  readonly #warned = new Set<string>();

  /** Records why `RTCPeerConnection` has thrown. */
  creationFailed(error: unknown): void {
    const webRtcError = String(error);
    this.#update({ webRtcError });
    this.#warn(`cannot create a WebRTC connection (${webRtcError}): only other transports are available`);
  }

  created(): void {
    this.#update({ webRtcError: undefined });
  }

  /** @param causes the application's or the platform's error, which can quote credentials and is not retained */
  iceServersFailed(iceServersError: NonNullable<WebRtcProblems['iceServersError']>, ...causes: unknown[]): void {
    const what = {
      rejected: 'has failed',
      timeout: 'has not answered in time',
      invalid: 'must return a list of valid servers, or { iceServers }',
    }[iceServersError];
    this.#update({ iceServersError });
    this.#warn(`the \`iceServers\` function ${what}: connecting with the last good list, or without one`, ...causes);
  }

  iceServersWorked(): void {
    this.#update({ iceServersError: undefined });
  }

  /** Not a console warning, because a connection also fails when its peer leaves. The cause says it if a tab waits. */
  setLacksIceServers(lacks: boolean): void {
    this.#update({ lacksIceServers: lacks || undefined });
  }

  /** Replaces the TURN errors with those of the connection that has the most recent evidence. */
  setTurnErrors(turnErrors: readonly TurnError[]): void {
    this.#update({ turnErrors: turnErrors.length > 0 ? turnErrors : undefined });
    for (const { url, code } of turnErrors) {
      const what = code === null ? 'has provided no relay' : `has failed with code ${code}`;
      this.#warn(`the TURN server ${url} ${what}: ${adviceFor(code)}`);
    }
  }

  #update(change: WebRtcProblems): void {
    const entries = Object.entries({ ...this.problems, ...change }).filter(([, value]) => value !== undefined);
    const problems = Object.fromEntries(entries);
    if (JSON.stringify(problems) !== JSON.stringify(this.problems)) this.problems = problems;
  }

  #warn(message: string, ...causes: unknown[]): void {
    // oxlint-disable-next-line no-console -- no call fails, so no error can report this
    if (!this.#warned.has(message)) console.warn(`flotilla: ${message}`, ...causes);
    this.#warned.add(message);
  }
}
