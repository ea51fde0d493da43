/** Bugs that lose an acknowledged write in a recovery, or conceal such a loss. */
import type { ServerMutant } from './server-mutant.ts';

export const lossMutants: readonly ServerMutant[] = [
  {
    name: 'uncommitted-copy-ignored',
    bug: 'a browser gives a recovery only the entries that it knows to be committed',
    breaks: ['durability'],
    focus: 'second copy',
    edits: [
      {
        file: 'src/features/recovery/log-source.ts',
        right: 'this.#outlined.set(link, log);',
        wrong:
          'const entries = log.state.entries.filter(({ index }) => index <= log.state.hardState.commit);\n' +
          'this.#outlined.set(link, Object.assign(log, { state: { ...log.state, entries } }));',
      },
    ],
  },
  {
    name: 'rollback-overwrites-copy',
    bug: 'a rolled-back server silently overwrites an entry that a page does not know to be committed',
    breaks: ['durability'],
    focus: 'second copy',
    edits: [{ file: 'src/features/recovery/second-copy.ts', right: 'lastSeen.termLedBy(server)', wrong: 'null' }],
  },
  {
    name: 'reports-list-nothing',
    bug: 'RECOVERED and COPIED do not say which commands are lost',
    breaks: ['durability'],
    focus: 'rollback',
    edits: [
      { file: 'src/features/recovery/recovery-steps.ts', right: '{ cause: lost }', wrong: '{ cause: [] }' },
      { file: 'src/features/recovery/loss-reports.ts', right: 'message, { cause: missing }', wrong: 'summary' },
    ],
  },
  {
    name: 'loss-not-logged',
    bug: "the server's log does not name the lost commands",
    breaks: ['durability'],
    focus: 'rollback',
    edits: [{ file: 'src/server/hosting/recovery/lost-commands.ts', right: 'ids.length > 0', wrong: 'false' }],
  },
];
