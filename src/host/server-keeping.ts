/**
 * Hands a group to the server that keeps it, so that all browsers may close. Each tab with full access does so when it
 * has opened the group: a server that has lost its data soon has the group again. `LocalGroup` loads this file for
 * groups with a server.
 */
import type { Clock } from '../clock.ts';
import type { ServerStatus } from '../group/status.ts';
import { sealForServer } from '../identity/server-public-key.ts';
import { Backoff } from '../transport/timers.ts';

/** A connection can die without a word, and a browser waits for minutes then. */
const answerMs = 10_000;
const firstRetryMs = 1000;
/** What a server has refused, it mostly refuses again. */
const longestRetryMs = 5 * 60_000;
const maxReasonLength = 300;

/**
 * @param signaling the address of the server
 * @param key its key. Read by the caller: if this file shared the code for invites with the page, bundlers would make
 *   further files of that, and each page would load them all.
 * @param invite with full access
 * @param changed called after each try
 * @returns gives up
 */
export function keepOnServer(
  signaling: string,
  key: string,
  invite: string,
  clock: Pick<Clock, 'every'>,
  changed: (status: ServerStatus) => void,
): () => void {
  const url = new URL(signaling.replace(/^ws/, 'http'));
  url.pathname = `${url.pathname.replace(/\/$/, '')}/keep`;
  const backoff = new Backoff(firstRetryMs, longestRetryMs, () => Math.random());
  let isOver = false;
  let trying = new AbortController();
  let stopTimer = (): void => undefined;

  const hand = async ({ signal }: AbortController): Promise<string | null> => {
    const answer = await fetch(url, {
      method: 'POST',
      headers: { 'content-type': 'application/octet-stream' },
      body: await sealForServer(key, new TextEncoder().encode(invite)),
      signal,
    });
    return answer.ok ? null : reasonOf(answer);
  };
  const attempt = async (): Promise<void> => {
    trying = new AbortController();
    stopTimer = clock.every(answerMs, () => trying.abort());
    const problem = await hand(trying).catch((error: unknown) =>
      error instanceof RangeError ? 'the key in its address is damaged' : 'it cannot be reached',
    );
    if (isOver) return;
    stopTimer();
    changed({ isKept: problem === null, problem: problem && `the server is not saving this group: ${problem}` });
    if (problem === null) return;
    stopTimer = clock.every(backoff.next(), () => {
      stopTimer();
      void attempt();
    });
  };
  void attempt();
  return () => {
    isOver = true;
    trying.abort();
    stopTimer();
  };
}

/** The server's own words, which are written for people. */
async function reasonOf(answer: Response): Promise<string> {
  const told: unknown = await answer.json().catch(() => null);
  const message = told !== null && typeof told === 'object' && 'message' in told ? told.message : null;
  return typeof message === 'string' ? message.slice(0, maxReasonLength) : `it answers with ${answer.status}`;
}
