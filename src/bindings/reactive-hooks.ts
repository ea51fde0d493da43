/**
 * The hooks for frameworks that track dependencies, as Vue and Svelte do. Each takes getters and returns a getter,
 * which reads the current group, so a component never sees a value of the previous one.
 */
import {
  asInvalid,
  callOptions,
  flag,
  invalid,
  orInvalid,
  validateFunction,
  validateObject,
  validator,
} from '../arguments.ts';
import type { Group } from '../group/group.ts';
import type { Presence, PresenceSnapshot } from '../group/presence.ts';
import { type AnyGroup, presenceStore, stateStore, type Store, validateGroup } from './group-stores.ts';
import { type AnyOpenGroup, OpenAttempt, type Opener, type OpenGroup, stillOpening } from './open-attempt.ts';
import { hasSameContent } from './same-content.ts';
import { type Share, SharedSubscriptions, type Signal } from './shared-subscriptions.ts';

/** What a framework provides. The hooks call these methods while a component initializes. */
export interface Reactivity {
  /** Returns the current value of an argument, which may be a getter or the framework's container. */
  unwrap(given: unknown): unknown;
  /** Creates a dependency that belongs to no component. The computation that creates it must not track it. */
  signal(): Signal;
  /** Returns a getter whose readers are invalidated only if the result of `get` changes. */
  memo<Value>(get: () => Value): () => Value;
  /** Calls `changed`, untracked, after the mount and whenever the result of `get` changes. Skipped on a server. */
  watch<Value>(get: () => Value, changed: (value: Value) => void): void;
  onDispose(dispose: () => void): void;
}

/** A group, the result of `useOpenGroup`, or nothing while there is no group. */
export type MaybeGroup<State, Command, Result, Value> =
  | Group<State, Command, Result, Value>
  | OpenGroup<State, Command, Result, Value>
  | null
  | undefined;

/** Options of `useReplicated`. */
export interface StateOptions<State, Part, Initial> {
  /** Selects a part of the state. It may read reactive values, such as props. Default: the whole state. */
  readonly select?: (state: State) => Part;
  /** Compares two selected values. If they are equal, the earlier one is kept. Default: `Object.is`. */
  readonly isEqual?: (one: Part, other: Part) => boolean;
  /** Selects from the optimistic state, which includes this tab's pending commands. Default: false. */
  readonly optimistic?: boolean;
  /** The state from server rendering. It is used until the group has caught up, or has an optimistic command. */
  readonly initial?: Initial;
}

/** Changes this tab's presence. A value that is set while the group opens is published when it is open. */
export interface PresenceActions<Value> {
  readonly set: Presence<Value>['set'];
  readonly update: Presence<Value>['update'];
}

export type Selector = (value: never) => unknown;

const validateOptions = callOptions<StateOptions<unknown, unknown, unknown>>({
  select: validateFunction,
  isEqual: validateFunction,
  optimistic: flag,
  initial: (given) => given,
});

/** A getter would return a new array or object each time, which never equals the previous key. */
const validateKey = validator('a string', (given) => typeof given !== 'object' || given === null);

/** The key of an opening that fails because of its arguments. */
const unreadable = Symbol('unreadable');

interface OpenArguments {
  readonly open: Opener;
  readonly key: unknown;
  readonly options: object;
}

const nobody: PresenceSnapshot<never> = { self: null, others: [], all: [], invalid: [] };

const committedStore = (group: AnyGroup): Store<unknown> => stateStore(group, false);
const optimisticStore = (group: AnyGroup): Store<unknown> => stateStore(group, true);

/** The groups that have caught up. A component that mounts later must not return to the rendered state. */
const caughtUp = new WeakSet<AnyGroup>();

/** Whether a group's state replaces the rendered one. A returning browser first opens its older, stored copy. */
function liveStore(group: AnyGroup, isOptimistic: boolean): Store<boolean> {
  let hasProposed = false;
  return {
    getSnapshot: () => caughtUp.has(group) || (hasProposed ||= isOptimistic && group.pending.length > 0),
    subscribe(changed) {
      if (caughtUp.has(group)) return () => undefined;
      const ended = new AbortController();
      ended.signal.addEventListener('abort', group.on('pending', changed));
      const done = (): void => {
        caughtUp.add(group);
        ended.abort();
        changed();
      };
      // The call fails only if the group has stopped or halted, which its status reports.
      group.barrier({ timeoutMs: Infinity, signal: ended.signal }).then(done, () => undefined);
      return () => ended.abort();
    },
  };
}

export class ReactiveHooks {
  readonly #reactivity: Reactivity;
  readonly #subscriptions: SharedSubscriptions;

  constructor(reactivity: Reactivity) {
    this.#reactivity = reactivity;
    this.#subscriptions = new SharedSubscriptions(() => reactivity.signal());
  }

  /** @param isOnServer recognizes the server rendering in which the framework does run `watch` */
  open(open: Opener, givenOptions: unknown, givenKey: unknown, isOnServer?: () => boolean): () => AnyOpenGroup {
    const reactivity = this.#reactivity;
    const { track, trigger } = reactivity.signal();
    let current: { readonly key: unknown; readonly attempt: OpenAttempt } | null = null;
    let keySource = givenKey;
    const readKey = (): unknown => validateKey(reactivity.unwrap(keySource), 'key');
    const read = (): OpenArguments | null => {
      if (isOnServer?.() === true) return null;
      try {
        const options = reactivity.unwrap(givenOptions) ?? {};
        // An `open` function that supplies its own options is followed directly by the key.
        if (typeof options !== 'string' && typeof options !== 'number') {
          return {
            open,
            key: readKey(),
            options: orInvalid(() => ({ ...validateObject(options, 'options') }), 'options cannot be read: '),
          };
        }
        keySource = givenOptions;
        return { open, key: options, options: {} };
      } catch (error) {
        return {
          open: () => Promise.reject(asInvalid(error, 'the options or the key cannot be read: ')),
          key: unreadable,
          options: {},
        };
      }
    };
    reactivity.watch(read, (given) => {
      if (given === null) return;
      const { key, options } = given;
      if (current !== null && Object.is(current.key, key)) {
        current.attempt.update({ open: given.open, options, edition: this });
        return;
      }
      current?.attempt.end();
      // A hot update creates the component again, so the edition never changes.
      current = { key, attempt: new OpenAttempt({ open: given.open, options, edition: this, changed: trigger }) };
      trigger();
    });
    reactivity.onDispose(() => current?.attempt.end());
    return () => {
      track();
      return current !== null && (current.key === unreadable || Object.is(current.key, reactivity.unwrap(keySource)))
        ? current.attempt.outcome
        : stillOpening;
    };
  }

  /** @throws RaftError INVALID_ARGUMENT unless the source holds a `MaybeGroup` */
  groupIn(source: unknown): AnyGroup | undefined {
    if (source === undefined) throw invalid('pass a group, or the result of `useOpenGroup` or `useGroup`');
    const given = this.#reactivity.unwrap(source) as MaybeGroup<unknown, unknown, unknown, unknown>;
    if (given === undefined || given === null) return undefined;
    return orInvalid(() => {
      if (given.status === 'opening' || given.status === 'failed') return undefined;
      return validateGroup(given.status === 'open' ? given.group : given, 'group');
    }, 'group cannot be read: ');
  }

  /**
   * Follows a store of the source's current group. The getter returns `fallback` while there is no group.
   * @param storeOf hooks that pass the same function share one subscription
   */
  follow<Value, Fallback>(
    source: unknown,
    storeOf: (group: AnyGroup) => Store<Value>,
    fallback: Fallback,
  ): () => Value | Fallback {
    const { track, trigger } = this.#reactivity.signal();
    let known: { readonly group: AnyGroup; readonly store: Store<Value> } | undefined;
    let share: Share | undefined;
    const current = (): typeof known => {
      const group = this.groupIn(source);
      if (known?.group !== group) known = group && { group, store: storeOf(group) };
      return known;
    };
    const release = (): void => {
      share?.release();
      share = undefined;
    };
    this.#reactivity.watch(current, (followed) => {
      release();
      share = followed && this.#subscriptions.join(followed.group, storeOf, followed.store);
      // The readers must track the subscription, and the value may have changed since the first render.
      trigger();
    });
    this.#reactivity.onDispose(release);
    return () => {
      track();
      share?.track();
      const store = current()?.store;
      return store === undefined ? fallback : store.getSnapshot();
    };
  }

  replicated(source: unknown, options: object = {}): () => unknown {
    const given: StateOptions<unknown, unknown, unknown> = validateOptions(options);
    const { select, isEqual, optimistic = false, initial } = given;
    const state = this.follow(source, optimistic ? optimisticStore : committedStore, undefined);
    const isLive =
      initial === undefined ? () => true : this.follow(source, (group) => liveStore(group, optimistic), false);
    const whole = (): unknown => {
      // Always depend on the state: it reports the first keystroke synchronously, and `isLive` does not.
      const current = state();
      return isLive() ? current : this.#reactivity.unwrap(initial);
    };
    if (select === undefined && isEqual === undefined) return whole;
    return this.#selection(source, whole, given);
  }

  /** Applies the optional selector of `useConnection` or `usePresence` to the result of `whole`. */
  selected(source: unknown, whole: () => unknown, selector: Selector | undefined): () => unknown {
    if (selector === undefined) return whole;
    validateFunction(selector, 'selector');
    return this.#selection(source, whole, { select: selector as (value: unknown) => unknown, isEqual: hasSameContent });
  }

  #selection(
    source: unknown,
    whole: () => unknown,
    { select, isEqual }: StateOptions<unknown, unknown, unknown>,
  ): () => unknown {
    let last: { readonly group: AnyGroup | undefined; readonly part: unknown } | null = null;
    return this.#reactivity.memo(() => {
      const group = this.groupIn(source);
      const value = whole();
      if (value === undefined) return undefined;
      const part = select === undefined ? value : select(value);
      // A value from another group is never reused, even if `isEqual` would accept it.
      if (last === null || last.group !== group || isEqual?.(last.part, part) !== true) last = { group, part };
      return last.part;
    });
  }

  presence<Value>(source: unknown): PresenceActions<Value> & { readonly get: () => PresenceSnapshot<Value> } {
    let early: { readonly value: unknown } | null = null;
    /** Returns the group's presence, after publishing the value that was waiting for it. */
    const presenceOf = (group: AnyGroup | undefined): Presence<unknown> | undefined => {
      if (group === undefined) return undefined;
      const waiting = early;
      early = null;
      if (waiting !== null) group.presence.set(waiting.value);
      return group.presence;
    };
    this.#reactivity.watch(() => this.groupIn(source), presenceOf);
    return {
      get: this.follow(source, presenceStore, nobody) as () => PresenceSnapshot<Value>,
      set: (value) => {
        early = { value };
        presenceOf(this.groupIn(source));
      },
      update: (change) => {
        const presence = presenceOf(this.groupIn(source));
        if (presence !== undefined) presence.update(change);
        else if (early !== null) early = { value: { ...(early.value as object), ...change } };
      },
    };
  }
}
