/** The hosts that the public functions of a page or a process share, and which options a later call inherits. */
import { invalid } from '../arguments.ts';
import { RaftError } from '../errors.ts';
import { ignoredOptions, warnIgnored } from '../group/ignored-options.ts';
import type { GroupId } from '../ids.ts';
import type { Host } from './host.ts';

export interface SharedHostListener {
  /** Called when the host has no open group and no task left. */
  idle(): void;
  /** Called when the host has closed, for any reason. `released` settles when its last writes have completed. */
  closed(released?: Promise<void>): void;
}

/** What the pool reads of a call's options, besides those of the host. */
interface HostCall {
  readonly machine?: unknown;
  readonly signal?: AbortSignal | undefined;
}

interface Opened<Options> {
  readonly options: Options;
  readonly host: Promise<Host>;
  /** The host, once it has opened. */
  ready?: Host;
  /** Set when another host waits for this one to close, after which no call may reuse it. */
  hasSuccessor?: true;
  /** The calls that are currently using the host. */
  readonly calls: Set<{ readonly isActive: () => boolean }>;
}

/** See `SharedHosts`. */
function stateOf({ ready, calls }: Opened<unknown>): 'active' | 'draining' | 'vacant' {
  if (ready === undefined || ready.isClosed) return [...calls].some((call) => call.isActive()) ? 'active' : 'draining';
  const { groups, tasks } = ready.internals();
  const wanted = [...groups.byId.values()].filter(({ group }) => group.control.isWanted);
  if (calls.size > 0) {
    // A task or a starting group may belong to an aborted call.
    const hasOpenGroup = wanted.some(({ replicas }) => replicas.visible.isOpen);
    return hasOpenGroup || [...calls].some((call) => call.isActive()) ? 'active' : 'draining';
  }
  if (wanted.length + tasks.size > 0) return 'active';
  return groups.byId.size > 0 ? 'draining' : 'vacant';
}

/**
 * Returns whether two option values are equivalent. Functions are compared by source text, so that inline callbacks
 * match across calls, and arrays by content. Other objects, such as a database, are compared by identity.
 */
function isSame(one: unknown, other: unknown): boolean {
  const keyOf = (value: unknown): unknown =>
    typeof value === 'function' ? String(value) : Array.isArray(value) ? JSON.stringify(value) : value;
  return keyOf(one) === keyOf(other);
}

export interface SharedHostsInit<Options> {
  readonly open: (options: Options, listener: SharedHostListener) => Promise<Host>;
  readonly defaults: Options;
  /** Returns whether two hosts with these options would need exclusive access to the same store. */
  readonly needOneStore: (options: Options, others: Options) => boolean;
  /** Returns whether two hosts with these options see the same stored groups. Default: `needOneStore`. */
  readonly shareData?: (options: Options, others: Options) => boolean;
  /** Returns whether a vacant host with these options behaves like a new one. Default: false. */
  readonly isReusable?: (options: Options) => boolean;
}

/**
 * The pool of hosts that all calls in a tab share, or in Node all calls with the same database. Usually there is one
 * host, opened by the first call. Later calls inherit the options that they omit. A call with a different option value
 * gets a separate host, which behaves like another tab. It fails with INVALID_ARGUMENT instead if both hosts would need
 * the same store, which is always the case in Node. A host closes when no call is using it and it has no open group.
 *
 * Closing takes time, which must not affect the next call. A host is therefore in one of three states:
 * - `active`: the application holds one of its groups, or awaits one. Only such a host passes on its options.
 * - `draining`: its remaining groups and calls are ending. A call with equal options shares it, as in a remount.
 * - `vacant`: only writes remain. A call that cannot reuse it, but needs its data, waits until it has closed.
 */
export class SharedHosts<Options extends object> {
  readonly #init: SharedHostsInit<Options>;
  /** The hosts that are open or opening. Only this class changes the list. */
  readonly opened: Opened<Options>[] = [];
  /** The hosts that have closed, and are completing their last writes. */
  readonly #releasing = new Set<Opened<Options>>();
  /** Wakes the calls that wait for a host to close. */
  readonly #waiting: (() => void)[] = [];
  readonly #warned = new Set<string>();

  constructor(init: SharedHostsInit<Options>) {
    this.#init = init;
  }

  /**
   * Runs an action with a host that matches the given options, opening one if necessary.
   * @throws RaftError INVALID_ARGUMENT if the options conflict with an open host that uses the same store
   */
  async use<Result>(given: Partial<Options> & HostCall, action: (host: Host) => Promise<Result>): Promise<Result> {
    const used = this.#hostFor(given);
    // Functions with the same source text share a host, although they may be closures over different values.
    warnIgnored(this.#warned, this.#ignoredOptions(used.options, given));
    // A call that only lists or deletes groups must not prolong the options of a group that closes meanwhile.
    const setsOptions = given.machine !== undefined || used.ready === undefined;
    return await this.#run(used, () => setsOptions && given.signal?.aborted !== true, action);
  }

  /**
   * Deletes a group. A closing host that stores the group takes precedence, so that `close` and then `forgetGroup` need
   * not repeat the group's options.
   */
  async forget(given: Partial<Options> & HostCall, group: GroupId): Promise<void> {
    const forget = (host: Host): Promise<void> => host.forget(group);
    const first = this.opened.find(({ options }) => this.#differingOptions(options, given).length === 0);
    if (first?.ready?.isClosed === false && stateOf(first) !== 'active') {
      try {
        await this.#run(first, () => false, forget);
        return;
      } catch (error) {
        if (!(error instanceof RaftError) || error.code !== 'NO_SUCH_GROUP') throw error;
      }
    }
    return this.use(given, forget);
  }

  async #run<Result>(
    used: Opened<Options>,
    isActive: () => boolean,
    action: (host: Host) => Promise<Result>,
  ): Promise<Result> {
    const call = { isActive };
    used.calls.add(call);
    try {
      return await action(await used.host);
    } finally {
      used.calls.delete(call);
      this.#closeIfUnused(used);
    }
  }

  /** Returns the names of the host options whose value in `given` differs from that in `options`. */
  #differingOptions(options: Options, given: Partial<Options>): readonly string[] {
    const names = Object.keys(given) as (keyof Options & string)[];
    return names.filter((name) => name in this.#init.defaults && !isSame(given[name], options[name]));
  }

  #ignoredOptions(options: Options, given: Partial<Options>): readonly string[] {
    return ignoredOptions(options, given, Object.keys(this.#init.defaults));
  }

  #hostFor(given: Partial<Options>): Opened<Options> {
    const { defaults, needOneStore } = this.#init;
    const active = this.opened.filter((opened) => stateOf(opened) === 'active');
    const matching = active.find(({ options }) => this.#differingOptions(options, given).length === 0);
    if (matching !== undefined) return matching;
    const options = { ...defaults, ...active[0]?.options };
    for (const name of this.#differingOptions(options, given) as (keyof Options)[]) {
      options[name] = given[name] as Options[keyof Options];
    }
    const rival = active.find((other) => needOneStore(options, other.options));
    if (rival !== undefined) {
      const names = this.#differingOptions(rival.options, given).join(' and ');
      throw invalid(`open groups that share this store use a different value for ${names}: pass the same value`);
    }
    return this.opened.find((opened) => this.#canReuse(opened, options)) ?? this.#openHost(options);
  }

  #canReuse(opened: Opened<Options>, options: Options): boolean {
    if (opened.hasSuccessor === true || this.#differingOptions(opened.options, options).length > 0) return false;
    if (stateOf(opened) !== 'vacant') return true;
    return this.#init.isReusable?.(options) === true && this.#ignoredOptions(opened.options, options).length === 0;
  }

  #openHost(options: Options): Opened<Options> {
    const closed = (released = Promise.resolve()): void => {
      const at = this.opened.indexOf(opened);
      if (at !== -1) this.opened.splice(at, 1);
      this.#releasing.add(opened);
      const forget = (): void => {
        this.#releasing.delete(opened);
        for (const wake of this.#waiting.splice(0)) wake();
      };
      released.then(forget, forget);
    };
    const idle = (): void => {
      this.#closeIfUnused(opened);
    };
    const host = this.#openAfterPredecessors(options, { idle, closed });
    const opened: Opened<Options> = { options, calls: new Set(), host };
    this.opened.push(opened);
    // If the host fails to open, remove it from the pool so that the next call retries.
    host.then(
      (ready) => (opened.ready = ready),
      () => closed(),
    );
    return opened;
  }

  /** Opens a host once the closing hosts have released the data that it needs. */
  async #openAfterPredecessors(options: Options, listener: SharedHostListener): Promise<Host> {
    const { open, needOneStore, shareData = needOneStore } = this.#init;
    const predecessors = [...this.opened, ...this.#releasing].filter((other) => {
      const isWriting = this.#releasing.has(other) || stateOf(other) === 'vacant';
      return (isWriting ? shareData : needOneStore)(options, other.options);
    });
    for (const other of predecessors) other.hasSuccessor = true;
    while (predecessors.some((other) => this.opened.includes(other) || this.#releasing.has(other))) {
      await new Promise<void>((wake) => this.#waiting.push(wake));
    }
    return open(options, listener);
  }

  #closeIfUnused(opened: Opened<Options>): void {
    opened.host.then(
      (host) => {
        if (opened.calls.size === 0 && host.openGroups === 0) host.close();
      },
      () => undefined,
    );
  }
}
