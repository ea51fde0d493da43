/**
 * `useSyncStatus` for every framework: the status of a group that is opening, is open or has failed to open. The other
 * hooks do not import this file, so that a page without this hook has no code of `sync`.
 */
import { invalid, orInvalid } from '../arguments.ts';
import { RaftError } from '../errors.ts';
import type { Cause } from '../group/cause.ts';
import type { Waiting } from '../group/status.ts';
import type { SomeOptions } from '../sync/context.ts';
import { validateSyncOptions } from '../sync/options.ts';
import { pageEnvironment } from '../sync/page-environment.ts';
import { textsOf } from '../sync/english-texts.ts';
import { explainFailure, trackSync } from '../sync/track-sync.ts';
import type { Submitted, SyncStatus, SyncStatusResult } from '../sync/types.ts';
import { StatusView } from '../sync/view/status-view.ts';
import { type AnyGroup, type Store, validateGroup } from './group-stores.ts';
import { type AnyOpenGroup, stillOpening } from './open-attempt.ts';
import type { Reactivity } from './reactive-hooks.ts';
import { hasSameContent } from './same-content.ts';

type AnyResult = SyncStatusResult<unknown>;

/** Only the store of an open group has `submit`, `undo` and `redo`. */
export type SyncStore = Store<SyncStatus> & Partial<Pick<AnyResult, 'submit' | 'undo' | 'redo'>>;

const isRefused = (cause: Cause | null | undefined): boolean =>
  cause?.kind === 'version-mismatch' && cause.reason === 'page-outdated';

const refusal = (): RaftError =>
  new RaftError('UPGRADE_REQUIRED', 'the group refuses this release of Flotilla: update the page', {
    userMessage: 'This page needs an update. Reload it to continue.',
  });

/**
 * Finds the store for a hook's arguments while rendering, so that a component never sees its previous group's status.
 */
export class SyncStores {
  #opening: SyncStore | undefined;
  #failure: { readonly error: unknown; readonly store: SyncStore } | undefined;
  /** A failure's store keeps its first options, but in React only the latest function knows the user's input. */
  #canReload: SomeOptions['canReload'];
  /** Created on demand, because an error captures a stack trace, and each of many rows can call the hook. */
  #refusal: RaftError | undefined;

  /** @throws RaftError INVALID_ARGUMENT */
  of(source: unknown, options: SomeOptions = {}): SyncStore {
    const validated = validateSyncOptions(options);
    const given = (source ?? stillOpening) as AnyOpenGroup;
    const status = orInvalid(() => given.status, 'group cannot be read: ');
    // The call keeps waiting, but like a halted page, this one needs another build.
    if (given.status === 'opening' && isRefused(given.cause))
      return this.#afterFailure((this.#refusal ??= refusal()), options);
    if (status !== 'failed') this.#failure = undefined;
    if (given.status === 'opening') return this.#whileOpening(given.waiting ?? null, validated);
    // A bare group has no `reopen`, and must not remove the one that another component has given to its tracker.
    const reopen = validated.reopen ?? (given as Pick<SomeOptions, 'reopen'>).reopen;
    const all = reopen === undefined ? options : { ...options, reopen };
    if (given.status === 'failed') return this.#afterFailure(given.error, all);
    return trackSync(validateGroup(status === 'open' ? given.group : (source as AnyGroup), 'group'), all);
  }

  #whileOpening(waiting: Waiting | null, options: SomeOptions): SyncStore {
    const { opening, labels } = textsOf(options);
    const line = { id: 'status', kind: 'status', text: opening(waiting), actions: [] };
    const status: SyncStatus = { state: 'blocked', notices: [line], labels };
    if (this.#opening === undefined || !hasSameContent(this.#opening.getSnapshot(), status)) {
      this.#opening = { getSnapshot: () => status, subscribe: () => () => undefined };
    }
    return this.#opening;
  }

  #afterFailure(error: unknown, options: SomeOptions): SyncStore {
    this.#canReload = options.canReload;
    if (this.#failure === undefined || !Object.is(this.#failure.error, error)) {
      const canReload = (): boolean => this.#canReload === undefined || this.#canReload();
      this.#failure = { error, store: explainFailure(error, { ...options, canReload }) };
    }
    return this.#failure.store;
  }
}

function notOpen(): Submitted<unknown> {
  const userMessage = 'This is not open yet. Try again in a moment.';
  return { error: new RaftError('CLOSED', 'no group is open: wait until `state` is not "blocked"', { userMessage }) };
}

/** The stable functions of one hook, and its view. The view has no subscription that could outlast the component. */
export class SyncControls {
  readonly #currentStore: () => SyncStore;
  #view: StatusView | undefined;

  constructor(currentStore: () => SyncStore) {
    this.#currentStore = currentStore;
  }

  readonly submit: AnyResult['submit'] = (command, options) =>
    this.#currentStore().submit?.(command, options) ?? notOpen();

  readonly undo = (): void => this.#currentStore().undo?.();

  readonly redo = (): void => this.#currentStore().redo?.();

  readonly show: AnyResult['show'] = (element) => {
    if (element === this.#view?.root) return;
    this.#view?.remove();
    this.#view = element === null ? undefined : new StatusView(element);
    this.#view?.render(this.#currentStore().getSnapshot());
  };

  /** Called after the mount, and after each change of the status. */
  update(): void {
    // This starts to watch the page's fields. A user can type while the group opens.
    pageEnvironment();
    this.#view?.render(this.#currentStore().getSnapshot());
  }

  resultOf(status: SyncStatus): AnyResult {
    const { submit, undo, redo, show } = this;
    return { canUndo: false, canRedo: false, ...status, submit, undo, redo, show };
  }
}

/** The hook of Vue and Svelte. Returns a getter, as those of `ReactiveHooks` do. */
export function reactiveSyncStatus(reactivity: Reactivity, source: unknown, options?: object): () => AnyResult {
  if (source === undefined) throw invalid('pass a group, or the result of `useOpenGroup` or `useGroup`');
  const { track, trigger } = reactivity.signal();
  const stores = new SyncStores();
  let known: { readonly given: unknown; readonly store: SyncStore } | undefined;
  const currentStore = (): SyncStore => {
    const given = reactivity.unwrap(source);
    if (known === undefined || known.given !== given) known = { given, store: stores.of(given, options) };
    return known.store;
  };
  const controls = new SyncControls(currentStore);
  const changed = (): void => {
    trigger();
    controls.update();
  };
  let unsubscribe: (() => void) | undefined;
  reactivity.watch(currentStore, (store) => {
    unsubscribe?.();
    unsubscribe = store.subscribe(changed);
    changed();
  });
  reactivity.onDispose(() => {
    unsubscribe?.();
    controls.show(null);
  });
  let last: { readonly status: SyncStatus; readonly result: AnyResult } | undefined;
  return () => {
    track();
    const status = currentStore().getSnapshot();
    if (last?.status !== status) last = { status, result: controls.resultOf(status) };
    return last.result;
  };
}
