/**
 * `flotilla/react`: React hooks for reading and changing a group. The `'use client'` directive must be the first
 * statement: it marks this module as client code for frameworks with server components.
 */
'use client';

import {
  createContext,
  createElement,
  type ReactElement,
  type ReactNode,
  useContext,
  useEffect,
  useMemo,
  useRef,
  useState,
} from 'react';
import { validateFunction, callOptions, flag, invalid } from '../arguments.ts';
import {
  type AnyGroup,
  otherTabsStore,
  pendingStore,
  usersStore,
  type UsersView,
  presenceStore,
  stateStore,
  statusStore,
  type Store,
  validateGroup,
  versionsStore,
} from '../bindings/group-stores.ts';
import { machineCheck } from '../bindings/machine-check.ts';
import {
  type AnyOpenGroup,
  OpenAttempt,
  type Opener,
  type OpenGroup,
  type OpenGroupResult,
  type OpeningProgress,
  type SomeOptions,
  stillOpening,
} from '../bindings/open-attempt.ts';
import { type PredictedCommand, predictionStore } from '../bindings/prediction-store.ts';
import type { MaybeGroup } from '../bindings/reactive-hooks.ts';
import { hasSameContent } from '../bindings/same-content.ts';
import { SyncControls, SyncStores } from '../bindings/sync-status.ts';
import type { Group } from '../group/group.ts';
import type { Presence, PresenceDefinition, PresenceSnapshot } from '../group/presence.ts';
import type { PendingCommand } from '../group/proposing.ts';
import type { GroupStatus } from '../group/status.ts';
import type { Versions } from '../group/versions.ts';
import type { MachineDefinition } from '../machine/machine.ts';
import type { SyncOptions, SyncStatusResult } from '../sync/types.ts';
import { useInsertionEffect, useSyncExternalStore } from './external-store.ts';

export type { MaybeGroup, OpenGroup, OpenGroupResult, OpeningProgress, PredictedCommand, UsersView };

const GroupContext = createContext<AnyGroup | null>(null);

/** Props of `GroupProvider`. */
export interface GroupProviderProps<State, Command, Result, Value> {
  readonly group: Group<State, Command, Result, Value>;
  readonly children?: ReactNode;
}

/**
 * Provides a group to the Flotilla hooks in descendant components.
 * @throws RaftError INVALID_ARGUMENT if `group` is not a `Group`, for example the promise of one that is still opening
 */
export function GroupProvider<State, Command, Result, Value>({
  group,
  children,
}: GroupProviderProps<State, Command, Result, Value>): ReactElement {
  return createElement(
    GroupContext.Provider,
    { value: validateGroup(group, 'group') as unknown as AnyGroup },
    children,
  );
}

/**
 * Returns the group of the nearest `GroupProvider`, for proposing and reading. Does not re-render on changes.
 * @throws RaftError INVALID_ARGUMENT if there is no provider
 */
export function useGroup<State = unknown, Command = unknown, Result = unknown, Value = unknown>(): Group<
  State,
  Command,
  Result,
  Value
> {
  const group = useContext(GroupContext);
  if (group === null) throw invalid('no <GroupProvider> found: wrap this component in one');
  return group as unknown as Group<State, Command, Result, Value>;
}

/** Options of `useReplicated`. */
export interface ReplicatedOptions<Part> {
  /** Compares two selected values. If they are equal, the component does not re-render. Default: `Object.is`. */
  readonly isEqual?: (one: Part, other: Part) => boolean;
  /** Selects from the optimistic state, which includes this tab's pending commands. Default: false. */
  readonly optimistic?: boolean;
}

const validateOptions = callOptions<ReplicatedOptions<unknown>>({ isEqual: validateFunction, optimistic: flag });

const whole = (state: unknown): unknown => state;

/**
 * Returns the group's state, or a value selected from it, and re-renders when that value changes. The selector does not
 * need to be memoized.
 * @throws RaftError INVALID_ARGUMENT
 */
export function useReplicated<State, Part = State>(
  selector: (state: State) => Part = whole as (state: State) => Part,
  options: ReplicatedOptions<Part> = {},
): Part {
  validateFunction(selector, 'selector');
  const { isEqual = Object.is, optimistic = false } = validateOptions(options);
  const group = useGroup();
  const store = useMemo(() => stateStore(group, optimistic) as Store<State>, [group, optimistic]);
  return useSelection(store, selector, isEqual);
}

/**
 * Subscribes to a store and returns the selected value. If `isEqual` accepts the new value, the previous object is
 * returned, even when `selector` is a new function, so that the component does not re-render.
 */
function useSelection<State, Part>(
  { subscribe, getSnapshot }: Store<State>,
  selector: (state: State) => Part,
  isEqual: (one: Part, other: Part) => boolean,
): Part {
  const rendered = useRef<{ readonly source: () => State; readonly part: Part } | null>(null);
  const read = useMemo(() => {
    let last: { readonly state: State; readonly part: Part } | null = null;
    return () => {
      const state = getSnapshot();
      if (last !== null && Object.is(last.state, state)) return last.part;
      const part = selector(state);
      // A value from another group is never reused, even if `isEqual` would accept it.
      const before = last ?? (rendered.current?.source === getSnapshot ? rendered.current : null);
      last = { state, part: before !== null && isEqual(before.part, part) ? before.part : part };
      return last.part;
    };
  }, [getSnapshot, selector, isEqual]);
  const part = useSyncExternalStore(subscribe, read, read);
  useEffect(() => {
    rendered.current = { source: getSnapshot, part };
  }, [getSnapshot, part]);
  return part;
}

/** Follows a store of the provided group, or the content of the part that `selector` returns. */
function useStore<Value, Part = Value>(
  storeOf: (group: AnyGroup) => Store<Value>,
  selector?: (value: Value) => Part,
): Part {
  if (selector !== undefined) validateFunction(selector, 'selector');
  const group = useGroup();
  const store = useMemo(() => storeOf(group), [storeOf, group]);
  const isEqual = selector === undefined ? Object.is : hasSameContent;
  return useSelection(store, selector ?? (whole as (value: Value) => Part), isEqual);
}

/**
 * Returns a part of `group.status()`, and re-renders when its content changes. The selector may be inline, and may
 * build a new list or object.
 * @throws RaftError INVALID_ARGUMENT
 */
export function useConnection<Part>(selector: (status: GroupStatus) => Part): Part;
/** Returns `group.status()` (connections, quorum, durability, `cause`), and re-renders several times per command. */
export function useConnection(): GroupStatus;
export function useConnection(selector?: (status: GroupStatus) => unknown): unknown {
  return useStore(statusStore, selector);
}

/**
 * Returns the users and invites of an access-controlled group, and re-renders when they change. The lists are empty
 * until the group has admitted this browser, and without access control.
 */
export function useUsers(): UsersView {
  return useStore(usersStore);
}

/**
 * Returns `group.versions`: whether a connected tab has newer code, and whom an upgrade waits for. Re-renders when that
 * changes.
 */
export function useVersions(): Versions {
  return useStore(versionsStore);
}

/** Returns the commands whose outcome is not yet known, in proposal order, and re-renders when the list changes. */
export function usePending<Command, Result = unknown>(): readonly PendingCommand<Command, Result>[] {
  const pending = useStore(pendingStore);
  return pending as readonly PendingCommand<Command, Result>[];
}

/**
 * Returns the number of commands that wait in the outboxes of this browser's other tabs, which `usePending` and the
 * optimistic state lack. Re-renders when the number changes.
 */
export function usePendingInOtherTabs(): number {
  return useStore(otherTabsStore);
}

/**
 * Returns a part of the pending commands and their predictions, such as the reason why one will be refused, and
 * re-renders when its content changes. The selector may be inline, and may build a new list or object.
 * @throws RaftError INVALID_ARGUMENT; NOT_SUPPORTED for a pending command of a byte machine without `fork`
 */
export function usePredictions<Command, Result, Part>(
  selector: (commands: readonly PredictedCommand<Command, Result>[]) => Part,
): Part;
/**
 * Returns the pending commands, each with the result of `group.predict`. Re-renders when the list changes, and after
 * each commit while it is not empty, because another user's command can change a prediction.
 */
export function usePredictions<Command, Result = unknown>(): readonly PredictedCommand<Command, Result>[];
export function usePredictions(
  selector?: (commands: readonly PredictedCommand<unknown, unknown>[]) => unknown,
): unknown {
  return useStore(predictionStore, selector);
}

/** The current presence of all members, with referentially stable functions to change this member's value. */
export type PresenceView<Value> = PresenceSnapshot<Value> & Pick<Presence<Value>, 'set' | 'update'>;

type PresenceSelector = (presence: PresenceView<unknown>) => unknown;

/**
 * Returns a part of the presence, such as a list of names, and re-renders when its content changes. The selector may be
 * inline, and may build a new list or object. It can also select `set` and `update`.
 * @param definition the definition that the group was opened with; it types the values, which are otherwise `unknown`
 * @throws Error if the group was opened with a different schema
 */
export function usePresence<Value, Part>(
  definition: PresenceDefinition<Value> | undefined,
  selector: (presence: PresenceView<Value>) => Part,
): Part;
/** Overload for a selector without a definition. */
export function usePresence<Part>(selector: (presence: PresenceView<unknown>) => Part): Part;
/**
 * Returns the presence of all members, including this tab, and re-renders when it changes. The values have the type
 * `unknown`; pass the presence definition to type them.
 */
export function usePresence(): PresenceView<unknown>;
/**
 * Returns the presence of all members, including this tab, and re-renders when it changes.
 * @param definition the definition that the group was opened with; it types the values, which are otherwise `unknown`
 * @throws Error if the group was opened with a different schema
 */
export function usePresence<Value>(definition: PresenceDefinition<Value>): PresenceView<Value>;
export function usePresence(
  first?: PresenceDefinition<unknown> | PresenceSelector,
  second?: PresenceSelector,
): unknown {
  const isSelector = typeof first === 'function';
  return usePresenceView(isSelector ? undefined : first, isSelector ? first : second);
}

function usePresenceView(definition: PresenceDefinition<unknown> | undefined, selector?: PresenceSelector): unknown {
  const { presence } = useGroup();
  if (definition !== undefined && definition.schema !== presence.definition.schema) {
    throw new Error(
      'the group was opened with a different presence schema: pass the same definition to `usePresence` and when opening it',
    );
  }
  return useStore(presenceViewStore, selector);
}

function presenceViewStore(group: AnyGroup): Store<PresenceView<unknown>> {
  const { subscribe, getSnapshot } = presenceStore(group);
  const set = (value: unknown): void => group.presence.set(value);
  const update = (change: object): void => group.presence.update(change);
  let last: { readonly snapshot: object; readonly view: PresenceView<unknown> } | undefined;
  return {
    subscribe,
    getSnapshot() {
      const snapshot = getSnapshot();
      if (last?.snapshot !== snapshot) last = { snapshot, view: { ...snapshot, set, update } };
      return last.view;
    },
  };
}

/** The hooks that `hooksFor` returns. Each hook throws WRONG_MACHINE if the provided group runs another machine. */
export interface MachineHooks<State, Command, Result, Value = unknown> {
  readonly GroupProvider: (props: GroupProviderProps<State, Command, Result, Value>) => ReactElement;
  readonly useGroup: () => Group<State, Command, Result, Value>;
  readonly useReplicated: {
    (selector?: undefined, options?: ReplicatedOptions<State>): State;
    <Part>(selector: (state: State) => Part, options?: ReplicatedOptions<Part>): Part;
  };
  readonly usePending: () => readonly PendingCommand<Command, Result>[];
  readonly usePresence: {
    <Part>(selector: (presence: PresenceView<Value>) => Part): Part;
    (): PresenceView<Value>;
  };
  readonly usePredictions: {
    <Part>(selector: (commands: readonly PredictedCommand<Command, Result>[]) => Part): Part;
    (): readonly PredictedCommand<Command, Result>[];
  };
}

/**
 * Returns the provider and the hooks with the types of a machine. Call it outside of components.
 *
 * ```ts
 * const { GroupProvider, useGroup, useReplicated } = hooksFor(machine);
 * ```
 *
 * @param presence the definition that the group is opened with; it types the values, which are otherwise `unknown`
 * @throws RaftError INVALID_ARGUMENT
 */
export function hooksFor<State, Command, Result, Value = unknown>(
  machine: MachineDefinition<State, Command, Result>,
  presence?: PresenceDefinition<Value>,
): MachineHooks<State, Command, Result, Value> {
  const check = machineCheck(machine, presence);
  function useMachineGroup(): Group<State, Command, Result, Value> {
    const group = useGroup<State, Command, Result, Value>();
    check(group);
    return group;
  }
  return {
    GroupProvider,
    useGroup: useMachineGroup,
    useReplicated<Part>(selector?: (state: State) => Part, options?: ReplicatedOptions<Part>): Part {
      useMachineGroup();
      return useReplicated(selector, options);
    },
    usePending() {
      useMachineGroup();
      return usePending<Command, Result>();
    },
    usePredictions<Part>(selector?: (commands: readonly PredictedCommand<Command, Result>[]) => Part): Part {
      useMachineGroup();
      return useStore(
        predictionStore as (group: AnyGroup) => Store<readonly PredictedCommand<Command, Result>[]>,
        selector,
      );
    },
    usePresence<Part>(selector?: (presence: PresenceView<Value>) => Part): Part {
      useMachineGroup();
      return usePresenceView(presence, selector as PresenceSelector | undefined) as Part;
    },
  };
}

/** Ends the attempts whose effects were just cleaned up. They wait a microtask, because StrictMode remounts them. */
const pendingEnds = new Set<() => void>();

/**
 * Opens a group on mount and closes it on unmount, once its pending commands have settled or 10 s have passed.
 * Safe under StrictMode: an immediate remount reuses the group. See `docs/guides/react.md` in this package.
 *
 * ```ts
 * const opened = useOpenGroup(joinGroup, { machine, invite });
 * ```
 *
 * @param open `joinGroup`, `openRoom`, `openGroup`, `createGroup`, or a function that forwards its options to one of
 * them
 * @param options passed to `open`, with `waiting` (to report progress) and `signal` (aborted on unmount) added
 * @param key identifies the group, for example its invite; when it changes, `open` is called again. Options
 * that change under the same key have no effect, apart from `token`, and cause a warning.
 */
export function useOpenGroup<Options extends SomeOptions, State, Command, Result, Value>(
  open: (options: Options & OpeningProgress) => Promise<Group<State, Command, Result, Value>>,
  options: Options,
  key?: string,
): OpenGroupResult<State, Command, Result, Value>;
/** Overload for an `open` function that supplies its own options. The result never includes `waiting`. */
export function useOpenGroup<State, Command, Result, Value>(
  open: () => Promise<Group<State, Command, Result, Value>>,
  key?: string,
): OpenGroupResult<State, Command, Result, Value>;
export function useOpenGroup<State, Command, Result, Value>(
  open: Opener,
  given: object | string = '',
  ofOptions = '',
): OpenGroupResult<State, Command, Result, Value> {
  const [options, key] = typeof given === 'object' ? [given, ofOptions] : [null, given];
  // Store the key with the outcome: after a key change, the component renders once before the effect resets it.
  const [known, setKnown] = useState<{ readonly key: string; readonly outcome: AnyOpenGroup } | null>(null);
  const attempts = useRef(new Map<string, { readonly attempt: OpenAttempt; users: number }>());
  // Only a hot update computes this again. Under StrictMode, it does not run the effects again.
  const edition = useMemo(() => ({}), []);
  const newest = useRef({ open, options });
  useEffect(() => {
    newest.current = { open, options };
    attempts.current.get(key)?.attempt.update({ open, options, edition });
  });
  useEffect(() => {
    const all = attempts.current;
    const changed = (outcome: AnyOpenGroup): void => {
      if (all.get(key)?.users !== 0) setKnown({ key, outcome });
    };
    // A new group must not inherit the tab options of the group that it replaces.
    if (!all.has(key)) for (const end of pendingEnds) end();
    const shared = all.get(key) ?? { attempt: new OpenAttempt({ ...newest.current, edition, changed }), users: 0 };
    all.set(key, shared);
    shared.users++;
    // The key may have returned before its attempt has ended.
    if (shared.attempt.outcome !== stillOpening) changed(shared.attempt.outcome);
    return () => {
      shared.users--;
      const end = (): void => {
        pendingEnds.delete(end);
        if (shared.users > 0 || all.get(key) !== shared) return;
        all.delete(key);
        // A hidden <Activity> retains its state, and must not show the closed group when it is revealed.
        setKnown((now) => (now?.key === key ? null : now));
        shared.attempt.end();
      };
      pendingEnds.add(end);
      queueMicrotask(end);
    };
  }, [key]);
  return known?.key === key ? (known.outcome as OpenGroupResult<State, Command, Result, Value>) : stillOpening;
}

/**
 * Tracks a group with `trackSync`, and returns its status with `submit`, `undo`, `redo` and `show`.
 * Re-renders when the status changes. Render the default view with `<div ref={show} />`.
 * @param source a group, or the result of `useOpenGroup`, with which the status also says why the group has not opened,
 * and offers to reopen a stopped one. Null while there is none. Default: the group of the nearest `GroupProvider`.
 * @param options they do not need to be memoized
 * @throws RaftError INVALID_ARGUMENT, also if there is neither an argument nor a provider
 */
export function useSyncStatus<State = unknown, Command = unknown, Result = unknown, Value = unknown>(
  source?: MaybeGroup<State, Command, Result, Value>,
  options?: NoInfer<SyncOptions<State, Command, Result>>,
): SyncStatusResult<Command, Result>;
export function useSyncStatus(...given: [source?: unknown, options?: object]): SyncStatusResult<unknown> {
  const provided = useContext(GroupContext);
  if (given.length === 0 && provided === null) throw invalid('no <GroupProvider> found: add one, or pass a group');
  const [source = provided, options] = given;
  const [stores] = useState(() => new SyncStores());
  const store = stores.of(source, options);
  const status = useSyncExternalStore(store.subscribe, store.getSnapshot, store.getSnapshot);
  // `submit` must not follow a render that React discards, but must be current in the effects of children.
  const committed = useRef(store);
  useInsertionEffect(() => {
    committed.current = store;
  }, [store]);
  const [controls] = useState(() => new SyncControls(() => committed.current));
  useEffect(() => controls.update(), [controls, status]);
  return useMemo(() => controls.resultOf(status), [controls, status]);
}
