/** The content script of `content-script.spec.ts`. Increments a counter once, and reports through the page's DOM. */
import { defineMachine, openFromUrl } from '../../src/index.ts';

const machine = defineMachine({
  name: 'counter',
  initial: 0,
  apply: (count) => ({ state: count + 1, result: count + 1 }),
});

async function increment(): Promise<number> {
  const signaling = new URLSearchParams(location.search).get('signaling') ?? '';
  const group = await openFromUrl({ machine, signaling, iceServers: [] });
  return group.propose('+1', { timeoutMs: 30_000 });
}

const show = (outcome: unknown): void => void (document.title = String(outcome));
increment().then(show, show);
