/** `flotilla/vue`: composables for reading and changing a group. Call them in `setup`, or in an effect scope. */
import { computed, type ComputedRef, inject, type MaybeRefOrGetter, provide, type Ref } from 'vue';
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
import type { FormDraft } from '../sync/drafts/form-types.ts';
import type { SyncOptions, SyncStatusResult } from '../sync/types.ts';
import { draftValues } from './draft-values.ts';
import { reactivity } from './reactivity.ts';
import { serverRenderingCheck } from './server-rendering.ts';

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

/** An object with a ref for each field, so that it can be destructured. */
export type Refs<Fields> = { readonly [Key in keyof Fields]: ComputedRef<Fields[Key]> };

const refsOf = <Fields>(get: () => Fields, keys: readonly (keyof Fields)[]): Refs<Fields> =>
  Object.fromEntries(keys.map((key) => [key, computed(() => get()[key])])) as Refs<Fields>;

/** The first argument of most functions here: the result of `useOpenGroup` or `useGroup`, a group, or a getter. */
export type GroupSource<State, Command, Result, Value> = MaybeRefOrGetter<MaybeGroup<State, Command, Result, Value>>;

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
  options: (() => Options) | Readonly<Ref<Options>>,
  key?: MaybeRefOrGetter<string>,
): ComputedRef<OpenGroupResult<State, Command, Result, Value>>;
/** Overload for options that are not a getter. */
export function useOpenGroup<Options extends SomeOptions, State, Command, Result, Value>(
  open: (options: Options & OpeningProgress) => Promise<Group<State, Command, Result, Value>>,
  // oxlint-disable-next-line typescript/unified-signatures -- a union would let a getter be inferred as `Options`
  options: Options,
  key?: MaybeRefOrGetter<string>,
): ComputedRef<OpenGroupResult<State, Command, Result, Value>>;
/** Overload for an `open` function that supplies its own options. */
export function useOpenGroup<State, Command, Result, Value>(
  open: (progress: OpeningProgress) => Promise<Group<State, Command, Result, Value>>,
  key?: MaybeRefOrGetter<string>,
): ComputedRef<OpenGroupResult<State, Command, Result, Value>>;
export function useOpenGroup(
  open: (options: never) => Promise<unknown>,
  options?: unknown,
  key?: unknown,
): ComputedRef<unknown> {
  return computed(hooks.open(open, options, key, serverRenderingCheck()));
}

/** Provides a group to `useGroup` in descendant components. */
export function provideGroup<State, Command, Result, Value>(source: GroupSource<State, Command, Result, Value>): void {
  provide(contextKey, () => hooks.groupIn(source));
}

/**
 * Returns the group that an ancestor provides, which is undefined until it is open.
 * @throws RaftError INVALID_ARGUMENT if no ancestor has called `provideGroup`
 */
export function useGroup<State = unknown, Command = unknown, Result = unknown, Value = unknown>(): ComputedRef<
  Group<State, Command, Result, Value> | undefined
> {
  const get = inject<(() => Group<State, Command, Result, Value> | undefined) | undefined>(contextKey, undefined);
  if (get === undefined) throw invalid('no group is provided: call `provideGroup` in a parent component');
  return computed(get);
}

/** The result of `hooksFor`. */
export interface MachineHooks<State, Command, Result, Value = unknown> {
  readonly provideGroup: (source: GroupSource<State, Command, Result, Value>) => void;
  /** Reading the result throws WRONG_MACHINE if the provided group runs another machine. */
  readonly useGroup: () => ComputedRef<Group<State, Command, Result, Value> | undefined>;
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
      return computed(() => {
        const group = provided.value;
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
  options: StateOptions<State, Part, unknown> & { readonly initial: MaybeRefOrGetter<NoInfer<State>> },
): ComputedRef<Part>;
/** Overload for a group that is already open. */
export function useReplicated<State, Command, Result, Value, Part = State>(
  source: MaybeRefOrGetter<Group<State, Command, Result, Value>>,
  options?: StateOptions<State, Part, never>,
): ComputedRef<Part>;
/** Without an initial state, the value is undefined until the group is open. */
export function useReplicated<State, Command, Result, Value, Part = State>(
  source: GroupSource<State, Command, Result, Value>,
  options?: StateOptions<State, Part, MaybeRefOrGetter<NoInfer<State> | undefined>>,
): ComputedRef<Part | undefined>;
export function useReplicated(source: unknown, options?: object): ComputedRef<unknown> {
  return computed(hooks.replicated(source, options));
}

/**
 * Returns a part of `group.status()`, which is undefined until the group is open. It changes only with its content.
 * @throws RaftError INVALID_ARGUMENT
 */
export function useConnection<State, Command, Result, Value, Part>(
  source: GroupSource<State, Command, Result, Value>,
  selector: (status: GroupStatus) => Part,
): ComputedRef<Part | undefined>;
/** Returns `group.status()`, which is undefined until the group is open. */
export function useConnection<State, Command, Result, Value>(
  source: GroupSource<State, Command, Result, Value>,
): ComputedRef<GroupStatus | undefined>;
export function useConnection(source: unknown, selector?: Selector): ComputedRef<unknown> {
  return computed(hooks.selected(source, hooks.follow(source, statusStore, undefined), selector));
}

/**
 * Returns `group.versions`: whether a connected tab has newer code, and whom an upgrade waits for. It reports neither
 * until the group is open.
 */
export function useVersions<State, Command, Result, Value>(
  source: GroupSource<State, Command, Result, Value>,
): ComputedRef<Versions> {
  return computed(hooks.follow(source, versionsStore, sameVersions));
}

/**
 * Tracks the group with `trackSync`, and returns its status with `submit`, `undo`, `redo` and `show`. Given the
 * result of `useOpenGroup`, it also says why the group has not opened, and offers to reopen a stopped one.
 * Render the default view with `<div :ref="sync.show" />`.
 * @throws RaftError INVALID_ARGUMENT
 */
export function useSyncStatus<State, Command, Result, Value>(
  source: GroupSource<State, Command, Result, Value>,
  options?: NoInfer<SyncOptions<State, Command, Result>>,
): ComputedRef<SyncStatusResult<Command, Result>> {
  return computed(reactiveSyncStatus(reactivity, source, options) as () => SyncStatusResult<Command, Result>);
}

/**
 * Returns the values of a `formDraft` as a deep ref, for `v-model`. The draft has every change of them at once, and
 * they follow it when it is restored, submitted, discarded or filled by "Edit". Its subscribers hear of the end of a
 * bulk edit, such as a sort, in a microtask.
 * @throws RaftError INVALID_ARGUMENT
 */
export function useDraftValues<Values, Command, Result>(
  draft: MaybeRefOrGetter<FormDraft<Values, Command, Result>>,
): Ref<Values>;
/** The value is undefined while the draft is: until its group is open, and during server rendering. */
export function useDraftValues<Values, Command, Result>(
  draft: MaybeRefOrGetter<FormDraft<Values, Command, Result> | undefined>,
): Ref<Values | undefined>;
export function useDraftValues(draft: unknown): Ref<unknown> {
  return draftValues(draft);
}

/** Returns the commands whose outcome is not yet known, in proposal order. */
export function usePending<State, Command, Result, Value>(
  source: GroupSource<State, Command, Result, Value>,
): ComputedRef<readonly PendingCommand<Command, Result>[]> {
  return computed(hooks.follow(source, pendingStore, []) as () => readonly PendingCommand<Command, Result>[]);
}

/**
 * Returns the number of commands that wait in the outboxes of this browser's other tabs, which `usePending` and the
 * optimistic state lack. It is 0 until the group is open.
 */
export function usePendingInOtherTabs<State, Command, Result, Value>(
  source: GroupSource<State, Command, Result, Value>,
): ComputedRef<number> {
  return computed(hooks.follow(source, otherTabsStore, 0));
}

/**
 * Returns a part of the pending commands and their predictions. It changes only with its content.
 * @throws RaftError INVALID_ARGUMENT
 */
export function usePredictions<State, Command, Result, Value, Part>(
  source: GroupSource<State, Command, Result, Value>,
  selector: (commands: readonly PredictedCommand<Command, Result>[]) => Part,
): ComputedRef<Part>;
/** Returns the pending commands, each with the current result of `group.predict`. */
export function usePredictions<State, Command, Result, Value>(
  source: GroupSource<State, Command, Result, Value>,
): ComputedRef<readonly PredictedCommand<Command, Result>[]>;
export function usePredictions(source: unknown, selector?: Selector): ComputedRef<unknown> {
  return computed(hooks.selected(source, hooks.follow(source, predictionStore, []), selector));
}

/** Returns the users and invites. They are empty until the group admits this browser, and without access control. */
export function useUsers<State, Command, Result, Value>(
  source: GroupSource<State, Command, Result, Value>,
): Refs<UsersView> {
  return refsOf(hooks.follow(source, usersStore, noUsers), ['me', 'users', 'people', 'invites']);
}

/**
 * Returns a part of the presence, such as a list of names. It changes only with its content.
 * @throws RaftError INVALID_ARGUMENT
 */
export function usePresence<State, Command, Result, Value, Part>(
  source: GroupSource<State, Command, Result, Value>,
  selector: (presence: PresenceSnapshot<Value>) => Part,
): ComputedRef<Part>;
/** Returns the presence of all members, which is empty until the group is open, and functions to change this tab's. */
export function usePresence<State, Command, Result, Value>(
  source: GroupSource<State, Command, Result, Value>,
): Refs<PresenceSnapshot<Value>> & PresenceActions<Value>;
export function usePresence(source: unknown, selector?: Selector): object {
  const { get, ...actions } = hooks.presence(source);
  if (selector !== undefined) return computed(hooks.selected(source, get, selector));
  return { ...refsOf(get, ['self', 'others', 'all', 'invalid']), ...actions };
}
