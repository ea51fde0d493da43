/** The page of `npm run bench -- backlog`: a group whose changes wait, with a sync status and an optimistic view. */
import { createGroup, defineMachine, trackSync } from '../../src/index.ts';

const counter = defineMachine({
  name: 'bench backlog',
  initial: 0,
  apply: (count: number, _text: string) => ({ state: count + 1, result: null }),
});

export interface BacklogBench {
  /** Creates a group in which this many changes wait. */
  open(waiting: number): Promise<void>;
  /** Submits changes, each after the outbox has the one before. */
  submit(count: number): Promise<void>;
}

let submitAndStore: (count: number) => Promise<void> = () => Promise.reject(new Error('no group is open'));

const bench: BacklogBench = {
  async open(waiting) {
    // The changes wait for a second disk, which never comes.
    const group = await createGroup({ machine: counter, minDurableCopies: 2 });
    const sync = trackSync(group, { describe: String });
    sync.subscribe(() => undefined);
    group.select((count) => count, { optimistic: true }).subscribe(() => undefined);
    submitAndStore = (count) =>
      new Promise((resolve, reject) => {
        for (let i = 0; i < count; i++) {
          const { error } = sync.submit('a line of text');
          if (error) reject(error);
        }
        const stop = group.on('pending', (pending) => {
          if (pending.at(-1)?.isPersisted !== true) return;
          stop();
          resolve();
        });
      });
    await submitAndStore(waiting);
  },
  async submit(count) {
    for (let i = 0; i < count; i++) await submitAndStore(1);
  },
};

Object.assign(globalThis, { bench });
