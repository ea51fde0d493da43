/** Assembles the parts that protect a user's work in one group, and computes their common status. */
import { invalid, validator } from '../arguments.ts';
import type { RaftError } from '../errors.ts';
import { peopleOf } from '../group/personal-links.ts';
import { createChanges } from './changes.ts';
import { ClockWatch } from './clock-watch.ts';
import type { Changes, Drafts, SomeGroup, SomeOptions, SyncContext, Updates } from './context.ts';
import { createContext, withOwnSignal } from './create-context.ts';
import { createDrafts } from './drafts/drafts.ts';
import type { SyncEnvironment } from './environment.ts';
import { FormDrafts } from './drafts/form-drafts.ts';
import { blockingError } from './kept-rows.ts';
import { LostWork } from './lost-work.ts';
import { mergeOptions, validateSyncOptions } from './options.ts';
import { PeopleNotices } from './people/people-notices.ts';
import { Restrictions } from './people/restrictions.ts';
import { UnusedLink } from './people/unused-link.ts';
import { SizeWatch } from './size-watch.ts';
import { type StatusSource, StatusStore } from './status-store.ts';
import { successorNotices } from './successor-notice.ts';
import type { UnsavedCounts } from './texts.ts';
import type { Draft, SubmitOptions, Submitted, SyncNotice, SyncStatus, SyncTracker, UndoStatus } from './types.ts';
import { createUpdates } from './updates.ts';
import { Upgrading } from './upgrading.ts';
import { outdatedPeerNotices, problemsOf, remarksOf, waysOut, waysOutOfReplay } from './ways-out.ts';

const trackers = /* @__PURE__ */ new WeakMap<SomeGroup, Tracker>();

/**
 * Returns the one tracker of a group, with `options` merged into its earlier ones.
 * @throws RaftError INVALID_ARGUMENT
 */
export function trackerOf(group: SomeGroup, options: SomeOptions, environment: SyncEnvironment): SyncTracker<unknown> {
  return configured(group, options, environment).api;
}

export function formsOf(group: SomeGroup, environment: SyncEnvironment): FormDrafts {
  return configured(group, {}, environment).forms;
}

/** Returns null for a group without roles. */
export function linkPanelOf(group: SomeGroup, environment: SyncEnvironment): StatusStore | null {
  return configured(group, {}, environment).startPeople()?.panel ?? null;
}

function configured(group: SomeGroup, options: SomeOptions, environment: SyncEnvironment): Tracker {
  const known = trackers.get(group);
  known?.configure(options);
  const tracker = known ?? new Tracker(group, validateSyncOptions(options), environment);
  trackers.set(group, tracker);
  tracker.startPeopleIfWanted();
  return tracker;
}

/** Tells the other tabs what this one has stored, also while it has halted. `Changes` reads what they have stored. */
function followReplacements(context: SyncContext): void {
  const { group, host, environment } = context;
  const { replacements } = host;
  let announced = 0;
  replacements.subscribe(() => {
    if (replacements.writes > announced) environment.broadcast(group.id);
    announced = replacements.writes;
    context.changed();
  });
}

class Tracker implements StatusSource<SyncStatus & UndoStatus> {
  readonly api: SyncTracker<unknown>;
  readonly forms: FormDrafts;
  readonly #context: SyncContext;
  readonly #changes: Changes;
  readonly #drafts: Drafts;
  readonly #updates: Updates;
  readonly #upgrading: Upgrading;
  readonly #lost: LostWork;
  readonly #size: SizeWatch;
  readonly #clock: ClockWatch;
  readonly #unusedLink: UnusedLink;
  /** Null in a group without roles. It decides the status line, so it runs whatever the option `people` says. */
  readonly #restrictions: Restrictions | null;
  #people: PeopleNotices | null = null;
  #options: SomeOptions;

  constructor(group: SomeGroup, options: SomeOptions, environment: SyncEnvironment) {
    this.#options = options;
    const store = new StatusStore(this, environment.clock);
    const { getSnapshot, subscribe } = store;
    const changed = (): void => {
      store.changed();
      this.#people?.panel.changed();
    };
    const context = createContext(group, () => this.#options, environment, changed);
    this.#context = context;
    this.#changes = createChanges(
      withOwnSignal(context),
      () => this.forms,
      () => this.#unusedLink.refusal(),
    );
    this.#drafts = createDrafts(withOwnSignal(context), this.#changes);
    this.forms = new FormDrafts(withOwnSignal(context), this.#changes);
    this.#updates = createUpdates(withOwnSignal(context), group);
    this.#upgrading = new Upgrading(withOwnSignal(context));
    this.#lost = new LostWork(withOwnSignal(context), this.#changes);
    this.#size = new SizeWatch(withOwnSignal(context));
    this.#clock = new ClockWatch(withOwnSignal(context));
    const work = { changes: this.#changes, updates: this.#updates, unsaved: () => this.#unsaved() };
    this.#unusedLink = new UnusedLink(withOwnSignal(context), work);
    const people = peopleOf(group);
    this.#restrictions = people && new Restrictions(withOwnSignal(context), people);
    if (people !== null) people.offersSwitch = () => this.#options.people !== false;
    this.api = {
      getSnapshot,
      subscribe,
      submit: (command, given) => this.#submit(command, given),
      draft: (field) => this.#draft(field),
      undo: () => this.#changes.history.undo(),
      redo: () => this.#changes.history.redo(),
      onPropose: this.#changes.onPropose,
    };

    // Every change of the state or of the pending commands, a halt and a stop also cause this event.
    group.on('status', changed);
    context.signal.addEventListener('abort', group.pendingInOtherTabs.subscribe(changed));
    environment.listen(({ kind }) => {
      if (kind === 'fields') changed();
    }, context.signal);
    followReplacements(context);
    if (group.status().stopped === null) void context.host.markTracked();
    changed();
  }

  configure(given: SomeOptions): void {
    const earlier = this.#options;
    this.#options = mergeOptions(earlier, given);
    if (this.#options !== earlier) this.#context.changed();
  }

  startPeopleIfWanted(): void {
    if (this.#options.people !== false || this.#options.offerLinks === true) this.startPeople();
  }

  startPeople(): PeopleNotices | null {
    const people = peopleOf(this.#context.group);
    if (people === null || this.#restrictions === null) return null;
    return (this.#people ??= new PeopleNotices(withOwnSignal(this.#context), people, this.#restrictions));
  }

  revision(): unknown {
    return this.#context.group.status();
  }

  reconcile(hasSubscriber: boolean): void {
    const error = blockingError(this.#context);
    if (error === null) {
      const parts = [this.#changes, this.#drafts, this.forms, this.#upgrading, this.#lost, this.#size, this.#clock];
      for (const part of [this.#context.users, ...parts]) part.reconcile();
      this.#restrictions?.reconcile();
      this.#people?.reconcile();
    }
    this.#updates.watch(hasSubscriber, error && { error });
  }

  compute(): SyncStatus & UndoStatus {
    return { ...this.#status(), ...this.#changes.history.status() };
  }

  #status(): SyncStatus {
    const switching = this.#unusedLink.status();
    if (switching !== null) return switching;
    const error = blockingError(this.#context);
    if (error !== null) return this.#blockedBy(error);
    const { state, text } = this.#summary();
    const line: SyncNotice = { id: 'status', kind: 'status', text, actions: waysOut(this.#context, this.#updates) };
    const parts = [
      this.#context.users,
      this.#upgrading,
      this.#updates,
      this.#size,
      this.#clock,
      this.#lost,
      this.#changes,
      this.#drafts,
      this.forms,
      this.#unusedLink,
    ];
    // `concat` copies a long list as a block, which `flatMap` does not.
    const notices = [line, ...successorNotices(this.#context), ...outdatedPeerNotices(this.#context)].concat(
      ...parts.map((part) => part.notices()),
      this.#people?.members.notices() ?? [],
      this.#people?.notices() ?? [],
    );
    return { state, notices, labels: this.#context.texts.labels };
  }

  /** An outdated page still accepts changes, so it shows that they wait. */
  #blockedBy(error: RaftError): SyncStatus {
    const status = this.#updates.blockedBy(error);
    const stop = this.#context.host.receiptStop();
    if (stop !== null) return this.#withWait(status, stop.mayOverrule);
    const { halted, replayDifference } = this.#context.group.status().member;
    if (error === halted && replayDifference?.isRefused === true) return this.#withWaysOutOfReplay(status);
    if (error.code !== 'UPGRADE_REQUIRED') return status;
    const waiting = this.#changes.notices().filter(({ kind, list }) => (list?.kind ?? kind) === 'waiting');
    return { ...status, notices: [...status.notices, ...waiting] };
  }

  /** A reload would compute the same state, so it is offered only if the site has other code. Changes stay pending. */
  #withWait(status: SyncStatus, mayOverrule: boolean): SyncStatus {
    const context = this.#context;
    const { texts, group } = context;
    const problems = [texts.awaitsSavedState, ...(mayOverrule || group.me === null ? [] : [texts.askOwner])];
    const text = texts.status(problems, this.#unsaved(), this.#changes.counts().refused);
    const line: SyncNotice = { id: 'status', kind: 'status', text, actions: waysOutOfReplay(context) };
    const others = status.notices.filter(({ id }) => id !== 'status');
    return { ...status, notices: [line, ...this.#updates.notices(), ...others] };
  }

  /** The reload stays the first step, because the site may have the right rules by now. */
  #withWaysOutOfReplay(status: SyncStatus): SyncStatus {
    const context = this.#context;
    const withWaysOut = (notice: SyncNotice): SyncNotice =>
      notice.id === 'status'
        ? { ...notice, text: context.texts.replayRefused, actions: [...notice.actions, ...waysOutOfReplay(context)] }
        : notice;
    return { ...status, notices: status.notices.map(withWaysOut) };
  }

  #summary(): { readonly state: SyncStatus['state']; readonly text: string } {
    const { texts } = this.#context;
    const problems = problemsOf(this.#context);
    const unsaved = this.#unsaved();
    const notInForce = this.#restrictions?.waiting.length ? [texts.notInForce] : [];
    const undoWaits = problems.length > 0 && this.#changes.history.isWaiting ? [texts.undoWaits] : [];
    const text = texts.status(
      [...problems, ...undoWaits, ...notInForce, ...remarksOf(this.#context)],
      unsaved,
      this.#changes.counts().refused + (this.#people?.members.counts().failed ?? 0),
    );
    if (problems.length > 0) return { state: 'problem', text };
    if (notInForce.length > 0 || Object.values(unsaved).some((count) => count > 0)) return { state: 'unsaved', text };
    // What has not been read yet may be a refused or lost change, or a replaced state.
    const isLoaded = this.#changes.isLoaded && this.#lost.isLoaded;
    return isLoaded ? { state: 'saved', text } : { state: 'unsaved', text: texts.opening(null) };
  }

  #unsaved(): UnsavedCounts {
    const { group, environment } = this.#context;
    const { settling, waiting, refused, reported } = this.#changes.counts();
    const fields = this.#drafts.count() + this.forms.count() + environment.fields.count();
    const { strandedCommands } = group.versions;
    const names = peopleOf(group)?.unsavedName() ? 1 : 0;
    const members = this.#people?.members.counts() ?? { waiting: 0, failed: 0 };
    return {
      pending:
        group.pending.length + settling + Math.max(names + members.waiting, group.control.proposing.unlistedInOutbox),
      elsewhere: Math.max(0, group.pendingInOtherTabs.getSnapshot() - strandedCommands),
      waiting: waiting + strandedCommands,
      // An immediate refusal leaves the text in its field, where it is counted already.
      refused: members.failed + (fields > 0 ? refused : refused + reported),
      lost: this.#lost.count(),
      fields,
    };
  }

  #submit(command: unknown, options: SubmitOptions | undefined): Submitted<unknown> {
    const { stored: _internal, ...submitted } = this.#changes.send(command, options);
    this.#context.environment.fields.submitted(submitted.error === undefined, command);
    this.#context.changed();
    return submitted;
  }

  #draft(field: string): Draft {
    validator('a string', (given) => typeof given === 'string')(field, 'field');
    if (this.#options.drafts === undefined) throw invalid('pass the option `drafts` before you call `draft`');
    return this.#drafts.of(field);
  }
}
