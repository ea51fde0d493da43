/** One page of the application. It reports to the ledger what it stores and shows. */
import type { RaftError } from '../../../src/errors.ts';
import type { SyncNotice, SyncOptions, SyncStatus, SyncTracker } from '../../../src/sync/types.ts';
import { type Scheduler, SimProcess } from '../../../toolkit/world/scheduler.ts';
import type { BrowserProfile, StoredItems } from './browser-profile.ts';
import type { Ledger, Written } from './ledger.ts';
import { type ListCommand, type ListGroup, type ListState, textsOf } from './list.ts';
import type { PageBundle } from './page-bundle.ts';
import { PageWindow } from './page-window.ts';
import type * as page from './page.ts';
import type { Site } from './site.ts';

export type PageScript = typeof page;

/** Replaces the sentences that the checks must recognize. Release 0.9.0 has these keys too, so it can be tested. */
export const markers = {
  erased: '(erased)',
  unsure: '(unsure)',
  lostInPart: '(incomplete copy)',
  lostNothing: '(empty copy)',
  lostUnreadable: '(unreadable copy)',
  replayDiffers: '(replaced state)',
  unknownAuthor: '(unknown author)',
} as const;

/** The options that all pages of a run have. */
export interface Settings {
  readonly hasRetry: boolean;
  readonly comparesStates: boolean;
  readonly opening: {
    readonly outbox: true | undefined;
    readonly earlyCommit: boolean | undefined;
    readonly snapshots?: { readonly threshold: number; readonly trailingEntries: number };
  };
}

/** What a tab uses of the world. */
interface Surroundings {
  readonly scheduler: Scheduler;
  readonly page: PageBundle<PageScript>;
  readonly site: Site;
  readonly ledger: Ledger;
  readonly settings: Settings;
}

export interface OpenList {
  readonly group: ListGroup;
  readonly sync: SyncTracker<ListCommand, null>;
}

export const wordsOf = ({ quote, text, choices = [], actions }: SyncNotice): string =>
  [quote, text, ...choices.flatMap(({ label, doubt }) => [label, doubt]), ...actions.map(({ label }) => `[${label}]`)]
    .filter(Boolean)
    .join(' ');

export class Tab {
  readonly name: string;
  readonly profile: BrowserProfile;
  readonly window: PageWindow;
  readonly hasHistory: boolean;
  /** The latest opening that has succeeded. A stopped group keeps its page. */
  list: OpenList | null = null;
  user: string | null = null;
  isOpening = false;
  endedAt: number = Number.POSITIVE_INFINITY;
  /** When it last showed that an erasure has deleted unsaved work. */
  toldOfErasureAt = -1;
  readonly #world: Surroundings;
  #script: PageScript | undefined;
  #shown = '';

  constructor(world: Surroundings, name: string, profile: BrowserProfile, hasHistory: boolean, session: StoredItems) {
    const process = new SimProcess(world.scheduler, profile.computer);
    this.#world = world;
    this.name = name;
    this.profile = profile;
    this.hasHistory = hasHistory;
    this.window = new PageWindow(profile, world.site.server, process, session);
    process.atExit(() => (this.endedAt = world.scheduler.now));
  }

  get isAlive(): boolean {
    return this.window.process.isAlive;
  }

  get isRunning(): boolean {
    return this.list?.group.status().phase === 'running';
  }

  get status(): Pick<SyncStatus, 'state' | 'notices'> {
    return this.list?.sync.getSnapshot() ?? { state: 'blocked', notices: [] };
  }

  /** Runs `action` in an event of the page. Never settles if the page ends first. */
  run<Result>(action: (script: PageScript) => Result | Promise<Result>): Promise<Result> {
    const call = async (): Promise<Result> => action((this.#script ??= this.#world.page.load(this.window.globals())));
    return new Promise((resolve) => this.window.process.later(() => resolve(call())));
  }

  /** Starts to open the list, unless it is being opened. */
  open(token = (): string => this.profile.user): void {
    if (this.isOpening) return;
    const { ledger, site, settings } = this.#world;
    const options = { ...settings.opening, server: site.address, token };
    this.isOpening = true;
    void this.run(async ({ explainFailure, list, openRoom, trackSync }) => {
      const attempt = (): Promise<ListGroup> =>
        openRoom({ ...options, machine: list, history: this.hasHistory }).catch(async (error: unknown) => {
          if ((error as RaftError).code !== 'UNSENT_COMMANDS') throw error;
          await this.#discardPreviousWork(explainFailure(error, { reopen: () => undefined }).getSnapshot());
          return attempt();
        });
      const group = await attempt().catch((error: unknown) =>
        ledger.tell(`${this.name} cannot open the list: ${String(error)}`),
      );
      this.isOpening = false;
      if (group && this.isAlive) this.#watch({ group, sync: trackSync(group, this.#syncOptions()) });
    });
  }

  /** Presses the button of a user who finds the previous user's unsaved work. */
  async #discardPreviousWork({ notices }: SyncStatus): Promise<void> {
    const { ledger } = this.#world;
    const shown = notices.map(wordsOf).join(' | ');
    if (ledger.texts.some((text) => shown.includes(text))) ledger.fail('shown to another user', shown);
    ledger.tell(`${this.name} discards the previous user's work`);
    const discard = notices[0]?.actions.find(({ tone }) => tone === 'danger');
    if (discard === undefined) ledger.fail('error', `${this.name} has no way out: ${shown}`);
    await discard?.run();
  }

  close(): Promise<void> {
    return this.run(() => {
      this.window.emit('pagehide', { persisted: false });
      this.crash();
    });
  }

  crash(): void {
    this.window.process.exit();
  }

  #syncOptions(): SyncOptions<ListState, ListCommand, null> {
    const { hasRetry, comparesStates } = this.#world.settings;
    const unlessPresent = (text: string, state: ListState): ListCommand | null =>
      text.startsWith('<') && !textsOf(state).includes(text) ? { op: 'add', text } : null;
    const lostChanges = (state: ListState, lost: ListState) =>
      textsOf(lost).flatMap((label) => {
        const command = unlessPresent(label, state);
        return command === null ? [] : { command, label, isDoubtful: false };
      });
    return {
      texts: { ...markers, replaced: markers.replayDiffers },
      reopen: () => this.open(),
      describe: (command) => (command.op === 'add' ? command.text : command.op),
      drafts: { command: ({ text }, state) => unlessPresent(text, state) },
      ...(hasRetry && { retry: ({ text }, state) => unlessPresent(text, state) }),
      ...(comparesStates && { lostChanges }),
    };
  }

  #watch(list: OpenList): void {
    const { ledger } = this.#world;
    const { group, sync } = list;
    this.list = list;
    this.user = group.me?.id ?? this.profile.user;
    ledger.tell(`${this.name} has the list open as ${this.user}`);
    const isCurrent = (): boolean => this.isAlive && this.list === list;
    group.on('stopped', ({ code }) => ledger.tell(`${this.name} stops: ${code}`));
    group.on('pending', (pending) => {
      for (const { command, isPersisted } of isCurrent() ? pending : []) {
        const written = this.#sees(command.op === 'add' ? command.text : undefined, 'a pending command');
        if (written && isPersisted) written.isDurable = true;
      }
    });
    sync.draft('text').subscribe((text) => isCurrent() && this.#sees(text, 'a draft'));
    sync.subscribe(({ notices }) => isCurrent() && this.#shows(notices));
  }

  #shows(notices: readonly SyncNotice[]): void {
    const { ledger, scheduler, settings } = this.#world;
    const shown = notices.map(wordsOf).join(' | ');
    if (shown === this.#shown) return;
    if (shown.includes(markers.erased)) this.toldOfErasureAt = scheduler.now;
    this.#shown = shown;
    ledger.tell(`    ${this.name}: ${shown}`);
    // The rules are deterministic, so no recovery, erasure or slow start may claim that a state was replaced.
    if (shown.includes(markers.replayDiffers)) ledger.fail('false alarm', `${this.name} shows: ${shown}`);
    for (const notice of notices) {
      this.#sees(notice.quote, 'a kept change');
      // The results of `lostChanges` have no author.
      for (const { label, doubt } of settings.comparesStates ? [] : (notice.choices ?? [])) {
        // A copy's snapshot no longer has the earlier user of a browser in which somebody else has signed in.
        if (doubt?.includes(markers.unknownAuthor)) continue;
        const senders = [...(ledger.find(label)?.senders ?? [])];
        if (!senders.some((user) => wordsOf(notice).includes(user))) this.#sees(label, 'an offer without its author');
      }
    }
  }

  /** Checks that the page's user has written what the page presents as hers. */
  #sees(words: string | undefined, what: string): Written | undefined {
    const { ledger } = this.#world;
    const written = ledger.find(words);
    if (written !== undefined && !written.senders.has(this.user ?? '')) {
      ledger.fail('shown to another user', `${this.user} sees ${written.text} of ${written.user} as ${what}`);
    }
    return written;
  }
}
