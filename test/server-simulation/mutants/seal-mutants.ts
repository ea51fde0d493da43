/** Bugs that drop the seal on each path that copies or replays a log. The readings of the rules must show them. */
import type { Edit, ServerMutant } from './server-mutant.ts';

/** Returns code for the entries of an expression, with no-ops in the place of the lockout and the seal. */
const withoutSeal = (entries: string): string =>
  `${entries}.map((it) => (Buffer.from(it.data).includes('.seal') ? { ...it, kind: 'empty', data: new Uint8Array(0) } : it))`;

const mutant = (path: string, focus: ServerMutant['focus'], edit: Edit): ServerMutant => ({
  name: `${path}-drops-seal`,
  bug: `the group is unsealed after its ${path}`,
  breaks: ['one-outcome'],
  focus,
  edits: [edit],
});

export const sealMutants: readonly ServerMutant[] = [
  mutant('snapshot', 'personal-links', {
    file: 'src/machine/apply/running-version.ts',
    right: 'this.sealing.restored(sealing,',
    wrong: "this.sealing.restored({ kind: 'lockout' },",
  }),
  mutant('recovery', 'personal-links', {
    file: 'src/features/recovery/new-generation.ts',
    right: '[...state.entries, ...added]',
    wrong: `[...${withoutSeal('state.entries')}, ...added]`,
  }),
  mutant('restore', 'lost disk', {
    file: 'src/server/hosting/procedures/restore.ts',
    right: 'const entry = await index.entry(group);\n  const hasOwnAccounts',
    wrong: `if (source) source.state = { ...source.state, entries: ${withoutSeal('source.state.entries')} };
      const entry = await index.entry(group);\n  const hasOwnAccounts`,
  }),
  mutant('merge', 'personal-links', {
    file: 'src/server/hosting/recovery/merge-logs.ts',
    right: 'if (!isRepeated(proposal)) return placeholder;',
    wrong: 'if (!isRepeated(proposal) || isLibrarySession(head.session)) return placeholder;',
  }),
  mutant('import', null, {
    file: 'src/storage/restore-backup.ts',
    right: 'isNew ? withAllCommitted(state,',
    wrong: `isNew ? withAllCommitted({ ...state, entries: ${withoutSeal('state.entries')} },`,
  }),
];
