/** The simulated application: a list of write ids, in two versions whose commands and states have different forms. */
import { definePersistentMachine } from '../../src/features/persistent-machine/define-persistent-machine.ts';
import type { GroupId } from '../../src/ids.ts';
import type { Author } from '../../src/machine/author.ts';
import type { ApplyContext, Due, MachineDefinition } from '../../src/machine/machine.ts';
import { decodeBounded, encodeBounded } from '../../src/machine/data/plain-data.ts';
import { defineMachine } from '../../src/machine/define/reducer.ts';
import { userPrefix } from './model/accounts.ts';
import { checkReading, type Reading, takeReading } from './model/readings.ts';
import { type ListDatabase, PersistentList } from './persistent-list.ts';
import type { GroupPlan } from './plan.ts';
import type { Report } from './report.ts';
import { fireTimer, nextTimer, startTimer, type Timer } from './timers.ts';

export type Version = 1 | 2;

/** The code that a tab runs. */
export interface Build {
  readonly version: Version;
  readonly fault: null | 'failing migration' | 'changed reducer';
}

/** `file` stays in the state, and makes the group grow. `by` is the account that must be the author. */
type Command = ({ readonly add: number; readonly file: string } | { readonly id: number; readonly blob: string }) & {
  readonly by?: string;
};

export type State = (
  | { readonly added: readonly number[]; readonly files: string }
  | { readonly ids: readonly number[]; readonly blobs: string }
) & { readonly timers?: readonly Timer[]; readonly reading?: Reading };

/** A persistent machine takes its commands as bytes. */
export type Proposal = Command | Uint8Array;

export type Machine = MachineDefinition<State, Proposal, unknown>;

/** The databases of a browser's persistent machines. */
export type Databases = Map<GroupId, ListDatabase<State>>;

const commandOf = (version: Version, id: number, file: string, by?: string): Command => ({
  ...(version === 1 ? { add: id, file } : { id, blob: file }),
  ...(by !== undefined && { by }),
});

const convert = (command: Command, version: Version): Command =>
  'add' in command
    ? commandOf(version, command.add, command.file, command.by)
    : commandOf(version, command.id, command.blob, command.by);

export const idsIn = (state: State): readonly number[] => ('added' in state ? state.added : state.ids);

export function proposalOf(plan: GroupPlan, ...fields: Parameters<typeof commandOf>): Proposal {
  const command = commandOf(...fields);
  return plan.isPersistent === true ? encodeBounded(command) : command;
}

const decoded = (proposal: Proposal): Command =>
  proposal instanceof Uint8Array ? (decodeBounded(proposal) as Command) : proposal;

/** Returns the id of the write that a command makes. */
export function idOf(proposal: Proposal): number {
  const command = decoded(proposal);
  return 'add' in command ? command.add : command.id;
}

function checkAuthor(plan: GroupPlan, report: Report, command: Command, { id }: Author): void {
  if (command.by === (id.startsWith(userPrefix) ? id : undefined)) return;
  report.fail('rights', `write ${idOf(command)} of ${command.by ?? 'a guest'} to ${plan.name} has the author ${id}`);
}

/** The due command of a timer has the form of its write. */
function dueIn({ timers }: State, version: Version): Due<Command> | null {
  const timer = nextTimer(timers);
  return timer === undefined ? null : { at: timer.at, command: commandOf(version, timer.id, '') };
}

/** Adds the timers to a command's effect. A due command discards `written`, the state with its write. */
function withTimers(before: State, written: State, id: number, context: ApplyContext, report: Report): State {
  const { timers = [] } = before;
  if (!context.isDue) return { ...written, timers: startTimer(timers, id, context) };
  return { ...before, timers: fireTimer(timers, { id, writes: idsIn(before).length }, context, report) };
}

const hasDue = ({ dueFrom }: GroupPlan, version: number): boolean => version >= (dueFrom ?? Infinity);

export function machineOf(plan: GroupPlan, build: Build, report: Report, databases: Databases = new Map()): Machine {
  return plan.isPersistent === true
    ? persistentMachineOf(plan, build, report, databases)
    : reducerOf(plan, build, report);
}

/** A byte machine applies the commands of all versions, so its state has one form. */
function persistentMachineOf(
  plan: GroupPlan,
  { version, fault }: Build,
  report: Report,
  databases: Databases,
): Machine {
  const extra = fault === 'changed reducer' ? '!' : '';
  const reduce = (state: State, bytes: Uint8Array, context: ApplyContext): State => {
    const { author } = context;
    const command = decoded(bytes);
    if (author !== undefined) checkAuthor(plan, report, command, author);
    const files = 'files' in state ? state.files : state.blobs;
    const file = 'file' in command ? command.file : command.blob;
    const written = { added: [...idsIn(state), idOf(command)], files: files + file + extra };
    return hasDue(plan, context.version) ? withTimers(state, written, idOf(command), context, report) : written;
  };
  const due = (state: State): Due<Uint8Array> | null => {
    const next = dueIn(state, 1);
    return next && { at: next.at, command: encodeBounded(next.command) };
  };
  const empty = (): ListDatabase<State> => ({ state: { added: [], files: '' }, checkpoint: null });
  const mayFrom = plan.accessControlFrom ?? Infinity;
  return definePersistentMachine<State>({
    name: plan.name,
    version,
    ...(version >= mayFrom && { may: 'editor', mayFrom }),
    ...(hasDue(plan, version) && { due }),
    create: () => new PersistentList(empty(), reduce),
    open({ group }) {
      const database = databases.get(group) ?? empty();
      databases.set(group, database);
      if (database.checkpoint !== null) report.count('database of a machine reopened');
      return new PersistentList(database, reduce);
    },
    isStorageError: () => false,
  });
}

type ReducerOptions = Parameters<typeof defineMachine<State, Command, number>>[0];

/** The reducers check invariant 6: each receives only commands and states of its own version. */
function reducerOf(plan: GroupPlan, build: Build, report: Report): Machine {
  const extra = build.fault === 'changed reducer' ? '!' : '';
  const mixed = (version: Version, state: State, command: Command): never => {
    const given = `the command {${Object.keys(command).join(', ')}} and the state {${Object.keys(state).join(', ')}}`;
    report.fail('versions', `the version ${version} reducer of ${plan.name} received ${given}`);
    throw new Error('wrong version');
  };
  const guard = (version: Version, options: ReducerOptions): Machine =>
    version >= (plan.accessControlFrom ?? Infinity)
      ? defineMachine<State, Command, number>({
          ...options,
          version,
          may: 'editor',
          apply(state, command, context) {
            checkAuthor(plan, report, command, context.author);
            return options.apply(state, command, context);
          },
        })
      : defineMachine<State, Command, number>({ ...options, version });
  // Without any option, the clock, the dice and the local time are safe only under the seal.
  const withReadings = (version: Version, options: ReducerOptions): Machine =>
    guard(version, {
      ...options,
      apply(state, command, context) {
        const applied = options.apply(state, command, context);
        const reading = takeReading(context);
        checkReading(report, `write ${idOf(command)} to ${plan.name}`, context, reading, state.reading);
        return { ...applied, state: { ...applied.state, reading } };
      },
    });
  const define = (version: Version, options: ReducerOptions): Machine => {
    if (!hasDue(plan, version)) return withReadings(version, options);
    return withReadings(version, {
      ...options,
      due: (state) => dueIn(state, version),
      apply(state, command, context) {
        const { state: written, result } = options.apply(state, command, context);
        return { state: withTimers(state, written, result, context, report), result };
      },
    });
  };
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
      const { added, files, ...rest } = old as Extract<State, { added: unknown }>;
      if (build.fault === 'failing migration' && added.length % 4 !== 0) throw new Error('unexpected state');
      return { ids: added, blobs: files, ...rest };
    },
    apply: (state, command) =>
      'ids' in state && 'id' in command
        ? { state: { ids: [...state.ids, command.id], blobs: state.blobs + command.blob }, result: command.id }
        : mixed(2, state, command),
  });
  return build.version === 1 ? first : second;
}
