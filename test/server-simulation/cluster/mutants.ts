/** Bugs in the leases, the fence and the routing between processes. */
import type { ServerMutant } from '../mutants/server-mutant.ts';

const level = 'src/server/stores/leases/fenced-level.ts';

export const clusterMutants: readonly ServerMutant[] = [
  {
    name: 'fence-ignored',
    bug: 'a previous owner acknowledges a write that the database has refused',
    breaks: ['durability'],
    focus: 'split brain',
    edits: [
      { file: level, right: 'if (!(await this.#retries.run(', wrong: 'if (null === (await this.#retries.run(' },
      { file: level, right: "if (!isOurs) throw this.lose({ kind: 'taken' });", wrong: '' },
    ],
  },
  {
    name: 'reads-not-fenced',
    bug: 'an owner serves linearizable reads without checking its claim',
    breaks: ['durability'],
    focus: 'split brain',
    edits: [{ file: level, right: 'async check(): Promise<void> {', wrong: 'async check(): Promise<void> { return;' }],
  },
  {
    name: 'lease-never-expires',
    bug: 'no process claims the namespace of an owner that has failed',
    breaks: ['liveness'],
    focus: 'failover',
    edits: [
      {
        file: 'src/server/stores/leases/leased-store.ts',
        right: 'isOwnerUnreachable ? unreachableLeaseMs : leaseMs',
        wrong: 'Infinity',
      },
    ],
  },
];
