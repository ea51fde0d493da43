/** The group of one `useOpenGroup` in any framework, from the mount or a new key until the unmount or the next key. */
import { validateFunction } from '../arguments.ts';
import type { BrowserHostOptions } from '../browser/browser-host.ts';
import type { RaftError } from '../errors.ts';
import type { Cause } from '../group/cause.ts';
import type { Group } from '../group/group.ts';
import type { Waiting } from '../group/status.ts';
import { type AnyGroup, validateGroup } from './group-stores.ts';
import { IgnoredChanges } from './ignored-changes.ts';

/** A group that is opening, is open, or has failed to open, discriminated by `status`. */
export type OpenGroup<State, Command, Result, Value> =
  /** If the hook was called with `options`, `waiting` and `cause` give the reason for the wait. */
  | { readonly status: 'opening'; readonly waiting?: Waiting; readonly cause?: Cause }
  | { readonly status: 'open'; readonly group: Group<State, Command, Result, Value> }
  | { readonly status: 'failed'; readonly error: unknown };

interface Reopening {
  /** Opens the group again, with the component's latest options. `status` returns to `opening`. */
  readonly reopen: () => void;
}

/** The result of `useOpenGroup`. */
export type OpenGroupResult<State, Command, Result, Value> = OpenGroup<State, Command, Result, Value> &
  (
    | { readonly status: 'opening'; readonly stopped?: undefined }
    | ({ readonly status: 'failed'; readonly stopped?: undefined } & Reopening)
    | ({
        readonly status: 'open';
        /** Why the group has stopped, as after a sign-out or a removal; null while it runs. Hide its data then. */
        readonly stopped: RaftError | null;
      } & Reopening)
  );

/**
 * The options of any function that opens a group. This constraint lets TypeScript infer literals such as `'memory'`.
 */
export type SomeOptions = object & Partial<BrowserHostOptions>;

/** The options that `useOpenGroup` adds when it calls `open`. */
export interface OpeningProgress {
  readonly waiting: (why: Waiting, cause?: Cause) => void;
  readonly signal: AbortSignal;
}

export const stillOpening = { status: 'opening' } as const;

export type AnyOpenGroup = OpenGroupResult<unknown, unknown, unknown, unknown>;
export type Opener = (options: never) => Promise<unknown>;

interface Authentication {
  readonly token?: unknown;
  readonly server?: unknown;
  readonly signaling?: unknown;
}

export interface OpenAttemptInit {
  readonly open: Opener;
  /** Null if `open` supplies its own. */
  readonly options: Authentication | null;
  /** See `IgnoredChanges`. */
  readonly edition: object;
  /** Receives each new outcome until `end` is called. */
  readonly changed: (outcome: AnyOpenGroup) => void;
}

/** What the component passes in each render. */
type Arguments = Omit<OpenAttemptInit, 'changed'>;

export class OpenAttempt {
  outcome: AnyOpenGroup = stillOpening;
  readonly #changed: OpenAttemptInit['changed'];
  #latest: Arguments;
  /** Null after `end`. */
  #opening: Opening | null;

  constructor({ changed, ...given }: OpenAttemptInit) {
    this.#changed = changed;
    this.#latest = given;
    this.#opening = this.#start();
  }

  #start(): Opening {
    return new Opening({ ...this.#latest, changed: (outcome) => this.#report(outcome), reopen: this.#reopen });
  }

  readonly #reopen = (): void => {
    if (this.#opening === null || this.outcome.status === 'opening') return;
    this.#opening.end();
    this.#report(stillOpening);
    this.#opening = this.#start();
  };

  #report(outcome: AnyOpenGroup): void {
    this.outcome = outcome;
    this.#changed(outcome);
  }

  /** Takes the component's latest arguments. Until `reopen`, only `token` has an effect. */
  update(given: Arguments): void {
    this.#latest = given;
    this.#opening?.update(given);
  }

  /** Aborts the opening, or closes the group once its pending commands have settled. */
  end(): void {
    this.#opening?.end();
    this.#opening = null;
  }
}

/** One call of `open`, and its group. */
class Opening {
  readonly #init: OpenAttemptInit;
  readonly #ending = new AbortController();
  readonly #ignored: IgnoredChanges;
  readonly #opened: Promise<AnyGroup>;
  #group: AnyGroup | null = null;
  #isSettled = false;
  #token: unknown;

  constructor({ reopen, ...init }: OpenAttemptInit & Reopening) {
    this.#init = init;
    this.#token = init.options?.token;
    this.#ignored = new IgnoredChanges(init.options, init.edition);
    this.#opened = this.#open();
    this.#opened.then(
      (group) => {
        const { signal } = this.#ending;
        const report = (stopped: RaftError | null): void => this.#report({ status: 'open', group, stopped, reopen });
        this.#group = group;
        this.#ignored.opened(group);
        const unsubscribe = signal.aborted ? undefined : group.on('stopped', report);
        signal.addEventListener('abort', () => unsubscribe?.());
        report(null);
      },
      (error: unknown) => {
        // A failure stays plain data for programs that compare or clone it.
        this.#report(
          Object.defineProperty({ status: 'failed', error, reopen } as const, 'reopen', { enumerable: false }),
        );
      },
    );
  }

  /** It is async, so that every error becomes the outcome. */
  async #open(): Promise<AnyGroup> {
    const { options } = this.#init;
    const open = validateFunction(this.#init.open, 'open') as (options?: object) => Promise<AnyGroup>;
    const progress: OpeningProgress = {
      waiting: (waiting, cause) => this.#report({ status: 'opening', waiting, ...(cause && { cause }) }),
      signal: this.#ending.signal,
    };
    const token = (): unknown => (this.#token as () => unknown).call(undefined);
    const passed = { ...options, ...progress, ...(typeof this.#token === 'function' && { token }) };
    return validateGroup(await (options === null ? open() : open(passed)), 'the result of open()');
  }

  #report(outcome: AnyOpenGroup): void {
    if (this.#ending.signal.aborted || (this.#isSettled && outcome.status === 'opening')) return;
    this.#isSettled = outcome.status !== 'opening';
    this.#init.changed(outcome);
  }

  /** Takes a new `token`, if the options name the same server. */
  update({ options, edition }: Arguments): void {
    const first = this.#init.options;
    const isSameServer = options?.server === first?.server && options?.signaling === first?.signaling;
    if (typeof options?.token === 'function' && isSameServer) this.#token = options.token;
    this.#ignored.rendered(options, edition);
  }

  end(): void {
    this.#ending.abort();
    // The group closes a microtask later, so that a remount can reuse its host. Its tab options end now.
    const withdraw = this.#group?.control.announceRelease();
    void this.#opened.then(
      (group) => {
        withdraw?.();
        void group.closeWhenSettled();
      },
      () => undefined,
    );
  }
}
