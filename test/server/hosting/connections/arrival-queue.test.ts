/** The queue of a process, with the connections of its namespaces. */
import { expect, test } from 'vitest';
import { LocalTopics } from '../../../../signaling-server/topics.ts';
import { ArrivalQueue, maxTurns, maxWaiting } from '../../../../src/server/hosting/connections/arrival-queue.ts';
import {
  type PageAuthorization,
  PageConnections,
} from '../../../../src/server/hosting/connections/page-connections.ts';
import { VirtualClock } from '../../../../toolkit/world/virtual-clock.ts';

/** Returns a process in which all turns are taken. */
function crowded(load: 'saturated' | 'idle' = 'saturated') {
  const clock = new VirtualClock();
  const queue = new ArrivalQueue(clock, () => (load === 'idle' ? clock.now() : 0));
  const addCrowd = (length: number) => Array.from({ length }, () => queue.enter({}, () => undefined));
  const turns = addCrowd(maxTurns);
  const events: string[] = [];
  const newName = () => new PageConnections(new LocalTopics(), clock, queue);
  const connect = (
    to: PageConnections,
    name: string,
    authorization: PageAuthorization = { account: null, askedAt: 0 },
  ) => {
    const end = (code: string, message: string): void => void events.push(`${name} ${code}: ${message}`);
    return to.topicsFor(authorization).connected?.({ name, end }, () => events.push(name));
  };
  return { clock, events, addCrowd, connect, board: newName(), chat: newName(), endTurn: () => turns.pop()?.() };
}

test('H12 the pages of a namespace start together, and later ones do not overtake another namespace', () => {
  const { clock, events, connect, board, chat, endTurn } = crowded();
  connect(board, 'board 1');
  connect(chat, 'chat');
  connect(board, 'board 2');
  clock.pass(2000);
  expect(events).toEqual([]);
  endTurn();
  expect(events).toEqual(['board 1']);
  connect(board, 'board 3');
  for (let i = 0; i < 3; i++) endTurn();
  expect(events).toEqual(['board 1', 'board 2', 'chat', 'board 3']);
});

test('H12 a page that leaves gives up its place or its turn', () => {
  const { clock, events, connect, board, endTurn } = crowded();
  const [closeFirst, closeSecond] = ['first', 'second', 'third'].map((page) => connect(board, page));
  clock.pass(2000);
  closeFirst?.();
  endTurn();
  closeSecond?.();
  expect(events).toEqual(['second', 'third']);
});

test('H12 a saturated process accepts a burst before it starts more pages, but not for ever', () => {
  const { clock, events, connect, board, endTurn } = crowded();
  for (let second = 0; second < 8; second++) {
    connect(board, 'page');
    endTurn();
    expect(events).toEqual([]);
    clock.pass(1001);
  }
  expect(events).toHaveLength(8);
});

test.each([
  ['idle', 150],
  ['saturated', 8000],
] as const)('H12 silent pages delay a process that is %s by %i ms', (load, ms) => {
  const { clock, events, connect, board } = crowded(load);
  connect(board, 'page');
  clock.pass(ms - 1);
  expect(events).toEqual([]);
  clock.pass(25);
  expect(events).toEqual(['page']);
});

test('G4 `disconnect` ends a connection that waits in the queue', () => {
  const { clock, events, connect, board } = crowded();
  connect(board, 'page', { account: { user: 'ann', role: 'editor' }, askedAt: 0 });
  board.disconnect('ann');
  clock.pass(60_000);
  expect(events).toEqual(['page draining: the connection must be authorized again']);
});

test('H13 a full queue refuses a page with the longest wait as its time to retry, unless it is resumed', () => {
  const { clock, events, addCrowd, connect, board, endTurn } = crowded();
  addCrowd(maxWaiting + maxTurns);
  clock.pass(8000);
  endTurn();
  connect(board, 'new');
  connect(board, 'resumed', { account: null, askedAt: 0, isResumed: true });
  expect(events).toEqual(['new server-full: too many pages are waiting; retry after 8 s', 'resumed']);
  clock.pass(16_000);
  expect(board.areDelayed).toBe(true);
  clock.pass(5000);
  expect(board.areDelayed).toBe(false);
});

test('H14 the pages of a namespace count as delayed until they have had time to join', () => {
  const { clock, events, connect, board, chat } = crowded();
  connect(board, 'late');
  expect(board.areDelayed).toBe(true);
  clock.pass(9000);
  connect(chat, 'prompt');
  expect(events).toEqual(['late', 'prompt']);
  expect([board.areDelayed, chat.areDelayed]).toEqual([true, false]);
  clock.pass(10_000);
  expect(board.areDelayed).toBe(false);
});
