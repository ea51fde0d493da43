/** The simulated application: a list of write ids, in two versions whose commands and states have different forms. */
import type { Author } from '../../src/machine/author.ts';
import type { MachineDefinition } from '../../src/machine/machine.ts';
import { defineMachine } from '../../src/machine/reducer.ts';
import { userPrefix } from './model/accounts.ts';
import type { GroupPlan } from './plan.ts';
import type { Report } from './report.ts';

export type Version = 1 | 2;

/** The code that a tab runs. */
export interface Build {
  readonly version: Version;
  readonly fault: null | 'failing migration' | 'changed reducer';
}

/** `file` stays in the state, and makes the group grow. `by` is the account that must be the author. */
export type Command = (
  | { readonly add: number; readonly file: string }
  | { readonly id: number; readonly blob: string }
) & { readonly by?: string };

export type State =
  | { readonly added: readonly number[]; readonly files: string }
  | { readonly ids: readonly number[]; readonly blobs: string };

export type Machine = MachineDefinition<State, Command, number>;

export const commandOf = (version: Version, id: number, file: string, by?: string): Command => ({
  ...(version === 1 ? { add: id, file } : { id, blob: file }),
  ...(by !== undefined && { by }),
});

const convert = (command: Command, version: Version): Command =>
  'add' in command
    ? commandOf(version, command.add, command.file, command.by)
    : commandOf(version, command.id, command.blob, command.by);

export const idsIn = (state: State): readonly number[] => ('added' in state ? state.added : state.ids);

/** The reducers check invariant 6: each receives only commands and states of its own version. */
export function machineOf(plan: GroupPlan, build: Build, report: Report): Machine {
  const extra = build.fault === 'changed reducer' ? '!' : '';
  const mixed = (version: Version, state: State, command: Command): never => {
    const given = `the command {${Object.keys(command).join(', ')}} and the state {${Object.keys(state).join(', ')}}`;
    report.fail('versions', `the version ${version} reducer of ${plan.name} received ${given}`);
    throw new Error('wrong version');
  };
  const checkAuthor = (command: Command, { id }: Author): void => {
    if (command.by === (id.startsWith(userPrefix) ? id : undefined)) return;
    const write = 'add' in command ? command.add : command.id;
    report.fail('rights', `write ${write} of ${command.by ?? 'a guest'} to ${plan.name} has the author ${id}`);
  };
  const define = (version: Version, options: Parameters<typeof defineMachine<State, Command, number>>[0]): Machine =>
    version >= (plan.accessControlFrom ?? Infinity)
      ? defineMachine<State, Command, number>({
          ...options,
          version,
          may: 'editor',
          apply(state, command, context) {
            checkAuthor(command, context.author);
            return options.apply(state, command, context);
          },
        })
      : defineMachine<State, Command, number>({ ...options, version });
  const first = define(1, {
    name: plan.name,
    initial: { added: [], files: '' },
    apply: (state, command) =>
      'added' in state && 'add' in command
        ? {
            state: { added: [...state.added, command.add], files: state.files + command.file + extra },
            result: command.add,
          }
        : mixed(1, state, command),
  });
  const second = define(2, {
    name: plan.name,
    initial: { ids: [], blobs: '' },
    previous: first,
    ...(plan.migratesCommands && {
      migrateCommand: (old) => convert(old as Command, 2),
      revertCommand: (command) => convert(command, 1),
    }),
    migrate: (old) => {
      const { added, files } = old as Extract<State, { added: unknown }>;
      if (build.fault === 'failing migration' && added.length % 4 !== 0) throw new Error('unexpected state');
      return { ids: added, blobs: files };
    },
    apply: (state, command) =>
      'ids' in state && 'id' in command
        ? { state: { ids: [...state.ids, command.id], blobs: state.blobs + command.blob }, result: command.id }
        : mixed(2, state, command),
  });
  return build.version === 1 ? first : second;
}
