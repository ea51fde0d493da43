/**
 * The `Group` that one call of `open` returns: a view of a replica that many callers share. Closing it removes its
 * listeners, ends its iterators and refuses further calls, and leaves the other views as they are.
 */
import { validateFunction } from '../../arguments.ts';
import type { Clock } from '../../clock.ts';
import { RaftError } from '../../errors.ts';
import { validateUserId } from '../../features/access-control/group-users.ts';
import { type CallOptions, unlessAborted, validateCallOptions } from '../../group/calls.ts';
import type { Users } from '../../group/users.ts';
import type { Proposed } from '../../group/proposing.ts';
import type { PersonId } from '../../ids.ts';
import type { GroupStatus } from '../../group/status.ts';
import type { AnyGroup } from '../../host/feature.ts';
import { callListener, type ReadableStore } from '../../observable.ts';
import type { BackendReplica } from './backend-replica.ts';

export interface GroupHandleInit {
  readonly replica: BackendReplica;
  readonly clock: Clock;
  /** Runs a listener in the context of the call that opened the group. */
  readonly inContext: (listener: () => void) => void;
  /** Called once, when the handle is closed. */
  readonly closed: () => void;
}

type Listener<Value> = (value: Value) => void;

/** Returns a view of `target` in which the members of `overrides` replace its own. */
function overriding<Target extends object>(target: Target, overrides: Partial<NoInfer<Target>>): Target {
  return new Proxy(target, {
    get(_, key) {
      if (Object.hasOwn(overrides, key)) return Reflect.get(overrides, key) as unknown;
      const value: unknown = Reflect.get(target, key);
      // A method reads private fields, which the view lacks.
      const isMethod = typeof value === 'function' && key !== 'constructor' && !Object.hasOwn(target, key);
      return isMethod ? (value.bind(target) as unknown) : value;
    },
  });
}

/** Returns the result of a proposal that is refused before it is sent. */
function refused(error: RaftError): Proposed<never> {
  const settled = Promise.reject(error);
  settled.catch(() => undefined);
  return Object.assign(Promise.reject(error), { settled, index: null });
}

function lackOfRole({ me }: AnyGroup, role: 'editor' | 'owner'): RaftError | null {
  if (me?.role !== 'server') return null;
  const remedy = `an owner can grant it a role with group.users.setRole('${me.id}', '${role}')`;
  return new RaftError('NOT_ALLOWED', `a page has created this group, so the backend may only read it: ${remedy}`);
}

/** Lets the backend name a user before the first account has joined, which is when a group enables accounts. */
function withAccounts(users: Users, replica: BackendReplica): Users {
  const whenEnabled = async <Result>(
    user: string,
    options: CallOptions | undefined,
    call: () => Promise<Result>,
  ): Promise<Result> => {
    const { signal } = validateCallOptions(options ?? {});
    const enabling = replica.enableAccountsFor(validateUserId(user as PersonId, 'person'), options ?? {});
    if (enabling !== null) await unlessAborted(signal, enabling);
    return call();
  };
  return overriding(users, {
    setRole: (user, role, options) => whenEnabled(user, options, () => users.setRole(user, role, options)),
    remove: (user, options) => whenEnabled(user, options, () => users.remove(user, options)),
    readmit: (user, options) => whenEnabled(user, options, () => users.readmit(user, options)),
    erase: async (user, options = {}) =>
      replica.erase(validateUserId(user as PersonId, 'person'), validateCallOptions(options)),
  });
}

/** The listeners and iterators of one handle. */
class Subscriptions {
  readonly #inContext: GroupHandleInit['inContext'];
  readonly #ends = new Set<() => void>();
  /** The error of the calls after `close`; null before. */
  closed: RaftError | null = null;

  constructor(inContext: GroupHandleInit['inContext']) {
    this.#inContext = inContext;
  }

  /** Calls `end` when the handle is closed. Returns a function that calls it earlier. */
  track(end: () => void): () => void {
    const endOnce = (): void => {
      if (this.#ends.delete(endOnce)) end();
    };
    this.#ends.add(endOnce);
    if (this.closed !== null) endOnce();
    return endOnce;
  }

  listen<Value>(add: (listener: Listener<Value>) => () => void, listener: Listener<Value>): () => void {
    validateFunction(listener, 'listener');
    return this.track(add((value) => this.#inContext(() => listener(value))));
  }

  store<Value>({ getSnapshot, subscribe }: ReadableStore<Value>): ReadableStore<Value> {
    return { getSnapshot, subscribe: (listener) => this.listen(subscribe, listener) };
  }

  /** @param invalidated makes the iterator throw the signal's reason */
  iterator<Value>(
    source: AsyncIterableIterator<Value>,
    invalidated: AbortSignal | undefined,
  ): AsyncIterableIterator<Value> {
    const end = this.track(() => void source.return?.());
    const ifDone = ({ done }: IteratorResult<Value>): void => (done === true ? end() : undefined);
    const iterator: AsyncIterableIterator<Value> = {
      next: () => {
        const next = unlessAborted(invalidated, source.next()).catch((error: unknown) => {
          throw invalidated?.aborted ? invalidated.reason : error;
        });
        next.then(ifDone, end);
        return next;
      },
      return: () => {
        end();
        return Promise.resolve({ done: true, value: undefined });
      },
      [Symbol.asyncIterator]: () => iterator,
    };
    return iterator;
  }

  close(): void {
    this.closed = new RaftError('CLOSED', 'the group was closed: open it again');
    for (const end of [...this.#ends]) end();
  }
}

export function groupHandle({ replica, clock, inContext, closed }: GroupHandleInit): AnyGroup {
  const { group } = replica;
  const { presence } = group;
  const own = new Subscriptions(inContext);
  let users: Users | undefined;
  const usersWithAccounts = (): Users => (users ??= withAccounts(withAddress().users, replica));
  /** The `settled` promises of this handle's commands. */
  const proposed = new WeakSet<object>();
  let lastStatus: GroupStatus | null = null;
  const close = (): void => {
    if (own.closed !== null) return;
    own.close();
    closed();
  };
  const whileOpen =
    <Given extends unknown[], Result>(call: (...given: Given) => Promise<Result>) =>
    (...given: Given): Promise<Result> =>
      own.closed === null ? call(...given) : Promise.reject(own.closed);
  const onStopped = (listener: Listener<RaftError>): (() => void) => {
    let isDue = true;
    const callOnce = (reason: RaftError): void => {
      if (!isDue) return;
      isDue = false;
      inContext(() => listener(reason));
    };
    const remove = group.on('stopped', callOnce);
    const end = own.track(() => {
      remove();
      const reason = group.status().stopped ?? own.closed;
      if (reason !== null) clock.defer(() => callListener(clock, callOnce, reason));
    });
    return () => {
      isDue = false;
      end();
    };
  };
  const withAddress = (): AnyGroup => {
    replica.requireAddress();
    return group;
  };
  return overriding(group, {
    close,
    async closeWhenSettled(options = {}) {
      const limits = validateCallOptions(options);
      // The other handles of a busy replica may always have pending commands.
      const isSettled = (): boolean => group.pending.every(({ settled }) => !proposed.has(settled));
      if (!isSettled()) await group.control.calls.waitAtMost(limits, isSettled);
      close();
    },
    [Symbol.asyncDispose]: () => {
      close();
      return Promise.resolve();
    },
    status() {
      if (own.closed === null) return group.status();
      const stopped = group.status().stopped ?? own.closed;
      return (lastStatus ??= { ...group.status(), phase: 'stopped', stopped, problem: stopped.userMessage });
    },
    propose(command, options) {
      const refusal = own.closed ?? lackOfRole(group, 'editor');
      const proposal = refusal === null ? group.propose(command, options) : refused(refusal);
      if (refusal !== null)
        group.control.proposing.predictions.track(proposal.settled, { kind: 'failed', error: refusal });
      proposed.add(proposal.settled);
      return proposal;
    },
    upgrade(options) {
      const refusal = own.closed ?? lackOfRole(group, 'owner');
      return refusal === null ? group.upgrade(options) : refused(refusal);
    },
    setMinDurableCopies(copies, options) {
      const refusal = own.closed ?? lackOfRole(group, 'owner');
      return refusal === null ? group.setMinDurableCopies(copies, options) : refused(refusal);
    },
    read: whileOpen(group.read.bind(group)) as AnyGroup['read'],
    barrier: whileOpen(group.barrier.bind(group)),
    snapshot: whileOpen(group.snapshot.bind(group)),
    waitFor: whileOpen(group.waitFor.bind(group)),
    recover: () =>
      Promise.reject(new RaftError('NOT_SUPPORTED', 'a backend stores no copy: call `recover` on the server')),
    commands: (options) => own.iterator(group.commands(options), replica.historyReplaced),
    on: (event, listener) =>
      event === 'stopped'
        ? onStopped(validateFunction(listener, 'listener') as Listener<RaftError>)
        : own.listen((call) => group.on(event, call), listener),
    subscribe: (listener) => own.listen(group.subscribe, listener),
    select: (selector, options) => own.store(group.select(selector, options)),
    runInOneTab: (job) => own.track(group.runInOneTab(job)),
    presence: overriding(presence, {
      on: (event, listener) => own.listen((call) => presence.on(event, call), listener),
      subscribe: (listener) => own.listen(presence.subscribe, listener),
      select: (selector) => own.store(presence.select(selector)),
    }),
    get invite() {
      return withAddress().invite;
    },
    get readOnlyInvite() {
      return withAddress().readOnlyInvite;
    },
    get invites() {
      return withAddress().invites;
    },
    // Removing a user returns the links of the replaced invites.
    get users() {
      return usersWithAccounts();
    },
  });
}
