/** `flotilla/svelte`: reactive values for reading and changing a group. Create them while a component initializes. */
import { getContext, setContext } from 'svelte';
import { invalid } from '../arguments.ts';
import {
  noUsers,
  otherTabsStore,
  pendingStore,
  usersStore,
  type UsersView,
  sameVersions,
  statusStore,
  versionsStore,
} from '../bindings/group-stores.ts';
import { machineCheck } from '../bindings/machine-check.ts';
import type { OpenGroup, OpenGroupResult, OpeningProgress, SomeOptions } from '../bindings/open-attempt.ts';
import { type PredictedCommand, predictionStore } from '../bindings/prediction-store.ts';
import {
  type MaybeGroup,
  type PresenceActions,
  ReactiveHooks,
  type Selector,
  type StateOptions,
} from '../bindings/reactive-hooks.ts';
import { reactiveSyncStatus } from '../bindings/sync-status.ts';
import type { Group } from '../group/group.ts';
import type { PresenceDefinition, PresenceSnapshot } from '../group/presence.ts';
import type { PendingCommand } from '../group/proposing.ts';
import type { GroupStatus } from '../group/status.ts';
import type { Versions } from '../group/versions.ts';
import type { MachineDefinition } from '../machine/machine.ts';
import type { SyncOptions, SyncStatusResult } from '../sync/types.ts';
import { ReactiveValue, reactivity } from './reactivity.ts';

export type {
  MaybeGroup,
  OpenGroup,
  OpenGroupResult,
  OpeningProgress,
  UsersView,
  PredictedCommand,
  PresenceActions,
  StateOptions,
};

/** A reactive value, like those of `svelte/reactivity`. */
export interface Current<Value> {
  readonly current: Value;
}

/** An argument that may change. Pass a prop or a rune as a getter, such as `() => data.id`. */
export type MaybeGetter<Value> = Value | (() => Value);

/** The first argument of most functions here: the result of `useOpenGroup` or `useGroup`, a group, or a getter. */
export type GroupSource<State, Command, Result, Value> =
  | MaybeGetter<MaybeGroup<State, Command, Result, Value>>
  | Current<MaybeGroup<State, Command, Result, Value>>;

const hooks = new ReactiveHooks(reactivity);
const contextKey = Symbol('flotilla group');

/**
 * Opens a group when the component mounts, and never during server rendering. Closes it when the component is
 * destroyed, once its pending commands have settled or 10 s have passed. See `docs/guides/vue-and-svelte.md` in this
 * package.
 * @param open `openRoom`, `joinGroup`, `openGroup`, `createGroup`, or a function that forwards its options to one
 * @param options passed to `open`, with `waiting` and `signal` added. A getter is called only in the browser.
 * @param key identifies the group; when it changes, `open` is called again. Options that change under the same key have
 *   no effect, apart from `token`, and cause a warning.
 */
export function useOpenGroup<Options extends SomeOptions, State, Command, Result, Value>(
  open: (options: Options & OpeningProgress) => Promise<Group<State, Command, Result, Value>>,
  options: () => Options,
  key?: MaybeGetter<string>,
): Current<OpenGroupResult<State, Command, Result, Value>>;
/** Overload for options that are not a getter. */
export function useOpenGroup<Options extends SomeOptions, State, Command, Result, Value>(
  open: (options: Options & OpeningProgress) => Promise<Group<State, Command, Result, Value>>,
  // oxlint-disable-next-line typescript/unified-signatures -- a union would let a getter be inferred as `Options`
  options: Options,
  key?: MaybeGetter<string>,
): Current<OpenGroupResult<State, Command, Result, Value>>;
/** Overload for an `open` function that supplies its own options. */
export function useOpenGroup<State, Command, Result, Value>(
  open: (progress: OpeningProgress) => Promise<Group<State, Command, Result, Value>>,
  key?: MaybeGetter<string>,
): Current<OpenGroupResult<State, Command, Result, Value>>;
export function useOpenGroup(
  open: (options: never) => Promise<unknown>,
  options?: unknown,
  key?: unknown,
): Current<unknown> {
  return new ReactiveValue(hooks.open(open, options, key));
}

/** Provides a group to `useGroup` in descendant components. */
export function provideGroup<State, Command, Result, Value>(source: GroupSource<State, Command, Result, Value>): void {
  setContext(contextKey, () => hooks.groupIn(source));
}

/**
 * Returns the group that an ancestor provides, which is undefined until it is open.
 * @throws RaftError INVALID_ARGUMENT if no ancestor has called `provideGroup`
 */
export function useGroup<State = unknown, Command = unknown, Result = unknown, Value = unknown>(): Current<
  Group<State, Command, Result, Value> | undefined
> {
  const get = getContext<(() => Group<State, Command, Result, Value> | undefined) | undefined>(contextKey);
  if (get === undefined) throw invalid('no group is provided: call `provideGroup` in a parent component');
  return new ReactiveValue(get);
}

/** The result of `hooksFor`. */
export interface MachineHooks<State, Command, Result, Value = unknown> {
  readonly provideGroup: (source: GroupSource<State, Command, Result, Value>) => void;
  /** Reading the result throws WRONG_MACHINE if the provided group runs another machine. */
  readonly useGroup: () => Current<Group<State, Command, Result, Value> | undefined>;
}

/**
 * Returns `provideGroup` and `useGroup` with the types of a machine. The other functions infer theirs from the group.
 * @param presence the definition that the group is opened with; it types the values, which are otherwise `unknown`
 * @throws RaftError INVALID_ARGUMENT
 */
export function hooksFor<State, Command, Result, Value = unknown>(
  machine: MachineDefinition<State, Command, Result>,
  presence?: PresenceDefinition<Value>,
): MachineHooks<State, Command, Result, Value> {
  const check = machineCheck(machine, presence);
  return {
    provideGroup,
    useGroup() {
      const provided = useGroup<State, Command, Result, Value>();
      return new ReactiveValue(() => {
        const group = provided.current;
        check(group);
        return group;
      });
    },
  };
}

/**
 * Returns the group's state, or the part that `select` returns. It starts with `initial`, for server rendering.
 * @throws RaftError INVALID_ARGUMENT
 */
export function useReplicated<State, Command, Result, Value, Part = State>(
  source: GroupSource<State, Command, Result, Value>,
  options: StateOptions<State, Part, unknown> & { readonly initial: MaybeGetter<NoInfer<State>> },
): Current<Part>;
/** Overload for a group that is already open. */
export function useReplicated<State, Command, Result, Value, Part = State>(
  source: MaybeGetter<Group<State, Command, Result, Value>>,
  options?: StateOptions<State, Part, never>,
): Current<Part>;
/** Without an initial state, the value is undefined until the group is open. */
export function useReplicated<State, Command, Result, Value, Part = State>(
  source: GroupSource<State, Command, Result, Value>,
  options?: StateOptions<State, Part, MaybeGetter<NoInfer<State> | undefined>>,
): Current<Part | undefined>;
export function useReplicated(source: unknown, options?: object): Current<unknown> {
  return new ReactiveValue(hooks.replicated(source, options));
}

/**
 * Returns a part of `group.status()`, which is undefined until the group is open. It changes only with its content.
 * @throws RaftError INVALID_ARGUMENT
 */
export function useConnection<State, Command, Result, Value, Part>(
  source: GroupSource<State, Command, Result, Value>,
  selector: (status: GroupStatus) => Part,
): Current<Part | undefined>;
/** Returns `group.status()`, which is undefined until the group is open. */
export function useConnection<State, Command, Result, Value>(
  source: GroupSource<State, Command, Result, Value>,
): Current<GroupStatus | undefined>;
export function useConnection(source: unknown, selector?: Selector): Current<unknown> {
  return new ReactiveValue(hooks.selected(source, hooks.follow(source, statusStore, undefined), selector));
}

/**
 * Returns `group.versions`: whether a connected tab has newer code, and whom an upgrade waits for. It reports neither
 * until the group is open.
 */
export function useVersions<State, Command, Result, Value>(
  source: GroupSource<State, Command, Result, Value>,
): Current<Versions> {
  return new ReactiveValue(reactivity.memo(hooks.follow(source, versionsStore, sameVersions)));
}

/**
 * Tracks the group with `trackSync`, and returns its status with `submit`, `undo`, `redo` and `show`. Given the
 * result of `useOpenGroup`, it also says why the group has not opened, and offers to reopen a stopped one.
 * Render the default view with `<div {@attach sync.current.show}></div>`, or with `use:` before Svelte 5.29.
 * @throws RaftError INVALID_ARGUMENT
 */
export function useSyncStatus<State, Command, Result, Value>(
  source: GroupSource<State, Command, Result, Value>,
  options?: NoInfer<SyncOptions<State, Command, Result>>,
): Current<SyncStatusResult<Command, Result>> {
  return new ReactiveValue(reactiveSyncStatus(reactivity, source, options) as () => SyncStatusResult<Command, Result>);
}

/** Returns the commands whose outcome is not yet known, in proposal order. */
export function usePending<State, Command, Result, Value>(
  source: GroupSource<State, Command, Result, Value>,
): Current<readonly PendingCommand<Command, Result>[]> {
  return new ReactiveValue(hooks.follow(source, pendingStore, []) as () => readonly PendingCommand<Command, Result>[]);
}

/**
 * Returns the number of commands that wait in the outboxes of this browser's other tabs, which `usePending` and the
 * optimistic state lack. It is 0 until the group is open.
 */
export function usePendingInOtherTabs<State, Command, Result, Value>(
  source: GroupSource<State, Command, Result, Value>,
): Current<number> {
  return new ReactiveValue(hooks.follow(source, otherTabsStore, 0));
}

/**
 * Returns a part of the pending commands and their predictions. It changes only with its content.
 * @throws RaftError INVALID_ARGUMENT
 */
export function usePredictions<State, Command, Result, Value, Part>(
  source: GroupSource<State, Command, Result, Value>,
  selector: (commands: readonly PredictedCommand<Command, Result>[]) => Part,
): Current<Part>;
/** Returns the pending commands, each with the current result of `group.predict`. */
export function usePredictions<State, Command, Result, Value>(
  source: GroupSource<State, Command, Result, Value>,
): Current<readonly PredictedCommand<Command, Result>[]>;
export function usePredictions(source: unknown, selector?: Selector): Current<unknown> {
  return new ReactiveValue(hooks.selected(source, hooks.follow(source, predictionStore, []), selector));
}

/** Returns the users and invites. They are empty until the group admits this browser, and without access control. */
export function useUsers<State, Command, Result, Value>(
  source: GroupSource<State, Command, Result, Value>,
): Current<UsersView> {
  return new ReactiveValue(reactivity.memo(hooks.follow(source, usersStore, noUsers)));
}

/**
 * Returns a part of the presence, such as a list of names. It changes only with its content.
 * @throws RaftError INVALID_ARGUMENT
 */
export function usePresence<State, Command, Result, Value, Part>(
  source: GroupSource<State, Command, Result, Value>,
  selector: (presence: PresenceSnapshot<Value>) => Part,
): Current<Part> & PresenceActions<Value>;
/** Returns the presence of all members, which is empty until the group is open, and functions to change this tab's. */
export function usePresence<State, Command, Result, Value>(
  source: GroupSource<State, Command, Result, Value>,
): Current<PresenceSnapshot<Value>> & PresenceActions<Value>;
export function usePresence(source: unknown, selector?: Selector): object {
  const { get, ...actions } = hooks.presence(source);
  return Object.assign(new ReactiveValue(hooks.selected(source, get, selector)), actions);
}
