/** Each condition for the hibernation of a namespace, on a description of its state that the test changes. */
import { expect, test, vi } from 'vitest';
import { bootstrapConfiguration } from '../../../../src/core/configuration.ts';
import { fromPage, fromServer } from '../../../../src/features/server-client/hibernation-messages.ts';
import { Hibernation, type PageSockets } from '../../../../src/server/namespaces/hibernation/hibernation.ts';
import type { NamespaceServer } from '../../../../src/server/namespaces/namespace-server.ts';
import { VirtualClock } from '../../../../toolkit/world/virtual-clock.ts';
import { node } from '../../../core/cluster.ts';

const afterMs = 4000;
const voters = (...ids: readonly string[]) => bootstrapConfiguration(ids.map(node));
const settled = {
  role: 'leader',
  configuration: voters('server', 'page'),
  hasVoteToLeave: true,
  lastIndex: 5,
  commit: 5,
  durableIndex: 5,
  pendingReads: 0,
  isArriving: false,
  isDeciding: false,
  isHolding: false,
  requestedReads: 0,
  match: 5,
  connected: true,
  isRunning: true,
  isHeld: false,
  isReturning: false,
  usedAt: 0,
  readiness: { status: 'ok' } as object,
};
type Facts = typeof settled;

function serverWith(facts: Facts): NamespaceServer {
  const raft = Object.assign(facts, { progressOf: () => facts });
  const status = () => ({ members: [{ id: 'page', isSelf: false, connected: facts.connected }] });
  const components = {
    raft,
    snapshots: { copies: facts },
    peerServices: { stateComparison: facts },
    receipts: { held: facts },
  };
  const member = { id: 'server', components, status };
  const host = { replicaOf: () => (facts.isRunning ? { member } : null) };
  const connections = { shareDisconnects: () => undefined };
  const expired = { isReturning: () => facts.isReturning };
  return {
    core: { groups: [{ id: 'group' }], readiness: () => facts.readiness, deps: { host, connections, expired } },
    isHeldOnlyBy: () => !facts.isHeld,
    whenClosed: () => undefined,
    get usedAt() {
      return facts.usedAt;
    },
  } as unknown as NamespaceServer;
}

/** Opens a namespace with the pages `a` and `b`, and advances to the first poll. */
function start(change: Partial<Facts> = {}) {
  const clock = new VirtualClock();
  const facts = { ...settled, ...change };
  const server = serverWith(facts);
  const pages: Record<string, string> = { a: 'connected', b: 'connected' };
  const sent: (readonly [page: string, text: string])[] = [];
  const sockets: PageSockets<string> = {
    connected: () => Object.keys(pages).filter((page) => pages[page] === 'connected'),
    suspended: () => Object.keys(pages).filter((page) => pages[page] === 'suspended'),
    isSuspended: (page) => pages[page] === 'suspended',
    send: (page, text) => sent.push([page, text]),
    suspend: (page) => (pages[page] = 'suspended'),
    resume: (page) => (pages[page] = 'connected'),
    refuse: (page) => (pages[page] = 'refused'),
  };
  const close = vi.fn();
  const open = vi.fn((): Promise<void> => Promise.resolve().then(() => hibernation.opened(server)));
  const hibernation = new Hibernation({ clock, afterMs, sockets, open, close });
  hibernation.opened(server);
  clock.pass(afterMs + 1000);
  /** Returns whether the namespace hibernates after these pages have consented. */
  const consent = (...consenting: readonly string[]): boolean => {
    for (const page of consenting) void hibernation.received(page, fromPage.canWake);
    return close.mock.calls.length > 0;
  };
  const takeAsked = (): string[] => sent.splice(0).flatMap(([page, text]) => (text === fromServer.idle ? page : []));
  return { clock, facts, pages, sent, open, hibernation, consent, takeAsked };
}

test.each<[string, Partial<Facts>]>([
  ['the server may lead its pair alone', {}],
  ['the server is the only voter', { configuration: voters('server') }],
  ['only an offline member lags', { match: 4, connected: false }],
])('Z2 a namespace hibernates if %s', (_, change) => {
  expect(start(change).consent('a', 'b')).toBe(true);
});

test.each<[string, Partial<Facts>]>([
  ['the server follows', { role: 'follower' }],
  ['the server may not lead alone', { hasVoteToLeave: false }],
  ['there are three voters', { configuration: voters('server', 'page', 'other') }],
  ['an entry is not committed', { commit: 4 }],
  ['an entry is not durable', { durableIndex: 4 }],
  ['a read is pending', { pendingReads: 1 }],
  ['a snapshot is arriving', { isArriving: true }],
  ['states are being compared', { isDeciding: true }],
  ['the leader holds a receipt', { isHolding: true }],
  ['a connected member lags', { match: 4 }],
  ['a member is not running', { isRunning: false }],
  ['a request holds it', { isHeld: true }],
  ['it was just used', { usedAt: afterMs }],
  ['the server is not ready', { readiness: { status: 'failing' } }],
  ['a group has a problem', { readiness: { status: 'ok', problems: [{}] } }],
])('Z2 a namespace stays open if %s, before or during the poll', (_, change) => {
  expect(start(change).takeAsked()).toEqual([]);
  const { facts, consent } = start();
  Object.assign(facts, change);
  expect(consent('a', 'b')).toBe(false);
});

test('Z2 O2 a namespace stays open while it waits for a browser with its expired group, and no longer', () => {
  const { clock, facts, consent } = start({ isReturning: true });
  expect(consent('a', 'b')).toBe(false);
  facts.isReturning = false;
  clock.pass(afterMs);
  expect(consent('a', 'b')).toBe(true);
});

test('Z2 a command during the poll cancels it, even if it is already replicated', () => {
  const { facts, consent } = start();
  Object.assign(facts, { lastIndex: 6, commit: 6, durableIndex: 6, match: 6 });
  expect(consent('a', 'b')).toBe(false);
});

test('Z1 only a page that withholds its consent is asked again, and then all must consent in one poll', () => {
  const { clock, consent, takeAsked } = start();
  expect(takeAsked()).toEqual(['a', 'b']);
  expect(consent('a', 'a')).toBe(false);
  clock.pass(afterMs);
  expect(takeAsked()).toEqual(['b']);
  expect(consent('b')).toBe(false);
  expect(consent('a', 'b')).toBe(true);
});

test('Z2 a read restarts the idle period, and the poll follows about one period later', () => {
  const { clock, facts, consent, takeAsked } = start();
  takeAsked();
  facts.requestedReads++;
  clock.pass(afterMs);
  expect(takeAsked()).toEqual([]);
  clock.pass(afterMs / 10);
  expect(consent('a', 'b')).toBe(true);
});

test('Z1 a page that withholds its consent is asked again after the idle time, and the others are not', () => {
  const { clock, consent, takeAsked } = start();
  takeAsked();
  consent('a');
  clock.pass(afterMs - 1000);
  expect(takeAsked()).toEqual([]);
  clock.pass(1000);
  expect(takeAsked()).toEqual(['b']);
});

test('Z1 a page that connects during the poll must consent too', () => {
  const { pages, consent } = start();
  pages.c = 'connected';
  expect(consent('a', 'b')).toBe(false);
  expect(consent('a', 'b', 'c')).toBe(true);
});

test('Z1 consent without a poll is ignored', () => {
  expect(start({ usedAt: afterMs }).consent('a', 'b')).toBe(false);
});

test('only `wake` from a suspended page opens the namespace', async () => {
  const { hibernation, consent, sent, open } = start();
  expect(hibernation.received('a', 'other')).toBeNull();
  await hibernation.received('a', fromPage.wake);
  consent('a', 'b');
  expect(hibernation.received('a', 'other')).not.toBeNull();
  await hibernation.received('a', fromPage.ping);
  expect(sent.at(-1)).toEqual(['a', fromServer.pong]);
  expect(open).not.toHaveBeenCalled();
});

test.each(['connected', 'refused'])('Z5 after one page has sent `wake`, all pages are %s', async (state) => {
  const { hibernation, consent, pages, open } = start();
  consent('a', 'b');
  if (state === 'refused') open.mockRejectedValue(new Error('the store has failed'));
  await hibernation.received('a', fromPage.wake);
  expect(pages).toEqual({ a: state, b: state });
});
