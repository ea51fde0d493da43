/** Faults that the server once had, as changes to its source. The simulation must find each of them. */
import type { Invariant } from './report.ts';

export interface Edit {
  /** From the root of the repository. */
  readonly file: string;
  /** Must occur in the file exactly once. */
  readonly right: string;
  readonly wrong: string;
}

export interface ServerMutant {
  readonly name: string;
  readonly bug: string;
  readonly breaks: readonly Invariant[];
  readonly edits: readonly Edit[];
}

export const serverMutants: readonly ServerMutant[] = [
  {
    name: 'read-only-link-writes',
    bug: '`readOnlyInvite` falls back to a link that grants more than reading',
    breaks: ['rights'],
    edits: [
      {
        file: 'src/host/invite-links.ts',
        right: "return this.linkFor('reader') ?? ",
        wrong: "return this.linkFor('reader') ?? this.#joinedAs('editor') ?? ",
      },
    ],
  },
  {
    name: 'commands-cross-upgrade',
    bug: 'a command without a conversion reaches the reducer of another version',
    breaks: ['versions'],
    edits: [
      {
        file: 'src/machine/command-conversion.ts',
        right: 'machine.conversion?.(payload.version, running) ?? null',
        wrong: 'machine.conversion?.(payload.version, running) ?? ((body) => body)',
      },
    ],
  },
  {
    name: 'sync-ignored',
    bug: 'the server acknowledges writes that it has not synced',
    breaks: ['durability', 'rights'],
    edits: [
      {
        file: 'src/storage/leveldb-connection.ts',
        right: 'level.batch(operations, { sync })',
        wrong: 'level.batch(operations, { sync: false })',
      },
    ],
  },
  {
    name: 'backup-not-synced',
    bug: 'a backup replaces an older one before it is on disk',
    breaks: ['durability', 'liveness'],
    edits: [{ file: 'src/node/serve/server-files.ts', right: 'await files.sync(partial);', wrong: '' }],
  },
];
