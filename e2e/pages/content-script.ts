/** The content script of `content-script.spec.ts`. Increments a counter once, and reports through the page's DOM. */
import { defineMachine, openFromUrl, openInApp } from '../../src/index.ts';

const signaling = new URLSearchParams(location.search).get('signaling');

const machine = defineMachine({
  name: signaling === null ? 'local counter' : 'counter',
  initial: 0,
  apply: (count) => ({ state: count + 1, result: count + 1 }),
});

async function increment(): Promise<number> {
  const options = { machine, iceServers: [] };
  const group = await (signaling === null
    ? openInApp({ ...options, create: true })
    : openFromUrl({ ...options, signaling }));
  return group.propose('+1', { timeoutMs: 30_000 });
}

const show = (outcome: unknown): void => void (document.title = String(outcome));
increment().then(show, show);
