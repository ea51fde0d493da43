/** The page of `npm run bench -- board history`: the starter's rules in IndexedDB, without a view. */
import { createGroup } from '../../src/index.ts';
import type { BoardGroup, BoardMachine, Command } from '../board/workload.ts';

export interface BoardHistoryBench {
  create(history: boolean, additions: readonly Command[]): Promise<void>;
  /** Commits the commands one at a time. */
  commit(commands: readonly Command[]): Promise<void>;
  /** Keeps the current state, as a pause would. */
  keep(): Promise<void>;
  /** Reads the newest kept state. */
  read(): Promise<void>;
  /** Returns the longest time for which an action blocks the main thread, in milliseconds. */
  longestBlockOf(action: 'keep' | 'read'): Promise<number>;
  /** Returns the number of tasks of 50 ms or more since the last call. */
  takeLongTasks(): number;
}

// An `import` would make the type checker read the starter, which has its own compiler options.
const [machine] = Object.values(
  import.meta.glob<BoardMachine>('../../examples/board/src/board.ts', { eager: true, import: 'machine' }),
);

const batch = 50;
const patient = { timeoutMs: Infinity };

let group: BoardGroup;
let keptAt = 0;
let longTasks = 0;

const observer = new PerformanceObserver((list) => (longTasks += list.getEntries().length));
observer.observe({ type: 'longtask' });

const bench: BoardHistoryBench = {
  async create(history, additions) {
    if (machine === undefined) throw new Error("the starter's rules are missing");
    group = await createGroup({ machine, history, outbox: true, iceServers: [], requestPersistence: false });
    for (let i = 0; i < additions.length; i += batch)
      await Promise.all(additions.slice(i, i + batch).map((command) => group.propose(command, patient)));
    // An idle member takes a snapshot by itself, which would fall into a measurement.
    await group.snapshot(patient);
  },
  async commit(commands) {
    for (const command of commands) await group.propose(command, patient);
  },
  async keep() {
    const [newest] = await group.history.list();
    if (newest === undefined || newest.at === keptAt) throw new Error('the history has kept no new state');
    keptAt = newest.at;
  },
  async read() {
    await group.history.read({ at: keptAt });
  },
  async longestBlockOf(action) {
    const { port1, port2 } = new MessageChannel();
    let longest = 0;
    let last = performance.now();
    const tick = (): void => {
      const now = performance.now();
      longest = Math.max(longest, now - last);
      last = now;
      port2.postMessage(null);
    };
    port1.onmessage = tick;
    tick();
    await bench[action]();
    tick();
    port1.close();
    return longest;
  },
  takeLongTasks() {
    const count = longTasks + observer.takeRecords().length;
    longTasks = 0;
    return count;
  },
};

Object.assign(globalThis, { bench });
