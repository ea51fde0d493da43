/** One page of the club: `openInApp`, a sync status with `people`, the link's panel, and one form with a draft. */
import assert from 'node:assert/strict';
import type { RaftError } from '../../../../src/errors.ts';
import type { LinkQuestion } from '../../../../src/group/personal-links.ts';
import type { GroupId, PersonId } from '../../../../src/ids.ts';
import type { NoticeAction, SyncNotice, SyncStatus } from '../../../../src/sync/types.ts';
import { type Scheduler, SimProcess } from '../../../../toolkit/world/scheduler.ts';
import type { ReachableServer } from '../../../server-simulation/browser.ts';
import type { SimWebRtc } from '../../../server-simulation/world/webrtc.ts';
import type { StoredItems } from '../browser-profile.ts';
import type { Journal } from '../journal.ts';
import { type ListGroup, listOf } from '../list.ts';
import type { PageBundle } from '../page-bundle.ts';
import { PageWindow } from '../page-window.ts';
import { wordsOf } from '../tab.ts';
import type { Authors } from './authors.ts';
import type { Browser, Build } from './browser.ts';
import type { FaultKind } from './faults.ts';
import type { OpenClub, PageView } from './page-view.ts';
import type * as page from './page.ts';
import type { SavedLinks } from './saved-links.ts';
import { lenient } from '../../../released/lenient.ts';

export type Library = typeof page;

export interface Visit {
  /** An invite or a personal link, as a fragment. */
  readonly link?: string;
  /** The `sessionStorage` of the page that this one replaces. */
  readonly session?: StoredItems;
  /** Whether its user declines a recovery that a personal link offers. */
  readonly isPatient?: boolean;
}

export type Pages = Readonly<Record<Build, PageBundle<Library>>>;

export interface Settings {
  readonly hasServer: boolean;
  /** Whether some browsers load the release until a deployment. The checks judge only today's pages. */
  readonly isMixed: boolean;
  readonly offerLinks: boolean;
  readonly opening: {
    readonly outbox: true | undefined;
    readonly earlyCommit: boolean | undefined;
    readonly snapshots: {
      readonly newcomersSkipLog: boolean;
      readonly threshold?: number;
      readonly trailingEntries?: number;
    };
  };
}

/** What a tab uses of the world. */
interface Surroundings {
  readonly scheduler: Scheduler;
  readonly pages: Pages;
  readonly settings: Settings;
  readonly server: ReachableServer & { readonly address: string };
  readonly webRtc: SimWebRtc;
  readonly journal: Journal<FaultKind>;
  readonly authors: Authors;
  readonly links: SavedLinks;
  id: GroupId | null;
  openTab(browser: Browser, visit: Visit): Tab;
}

export interface Button {
  readonly notice: SyncNotice;
  readonly action: NoticeAction;
}

/** After these, a browser needs a link. */
const outCodes: readonly (string | undefined)[] = ['REMOVED', 'INVITE_ENDED', 'NO_SUCH_GROUP', 'SIGNED_OUT'];

export class Tab implements PageView {
  readonly name: string;
  readonly browser: Browser;
  readonly build: Build;
  readonly window: PageWindow;
  /** Null while it opens, and after a failure to open. A stopped group keeps its page. */
  club: OpenClub | null = null;
  failure: RaftError | null = null;
  /** What a personal link has asked its user. */
  readonly questions: LinkQuestion[] = [];
  readonly #world: Surroundings;
  readonly #visit: Visit;
  readonly #location = Object.assign(new URL('https://app.example.org/'), { reload: () => void this.reload() });
  #library: Library | undefined;
  #machine: ReturnType<typeof listOf> | undefined;
  #isOpening = false;
  #waiting = '';
  #shown = '';

  constructor(world: Surroundings, name: string, browser: Browser, visit: Visit) {
    this.#world = world;
    this.#visit = visit;
    this.name = name;
    this.browser = browser;
    this.build = browser.build;
    this.window = new PageWindow(
      browser,
      world.server,
      new SimProcess(world.scheduler, browser.computer),
      visit.session ?? {},
    );
  }

  get isAlive(): boolean {
    return this.window.process.isAlive;
  }

  get isJudged(): boolean {
    return this.build === 'today';
  }

  get isOpening(): boolean {
    return this.#isOpening;
  }

  /** The user as whom the page works; undefined unless its group is open. */
  get user(): PersonId | undefined {
    const group = this.isAlive ? this.club?.group : undefined;
    return group?.status().stopped === null ? group.me?.id : undefined;
  }

  get isOwner(): boolean {
    return this.user !== undefined && this.club?.group.me?.role === 'owner';
  }

  get isOut(): boolean {
    return outCodes.includes((this.failure ?? this.club?.group.status().stopped)?.code);
  }

  get status(): Pick<SyncStatus, 'state' | 'notices'> {
    return this.club?.sync.getSnapshot() ?? { state: 'blocked', notices: [] };
  }

  get panel(): readonly SyncNotice[] {
    return this.club?.panel.getSnapshot().notices ?? [];
  }

  get typed(): string {
    return this.club?.form.getSnapshot().text ?? '';
  }

  describe(): string {
    const notices = this.status.notices.map(wordsOf).join(' | ');
    return `${this.name}: ${this.club === null ? (this.failure?.code ?? `opening, ${this.#waiting}`) : notices}`;
  }

  /** Returns the first button of the sync status whose label matches, or else of the panel. */
  button(label: RegExp): Button | undefined {
    const offered = [...this.status.notices, ...this.panel].flatMap((notice) =>
      notice.actions.map((action) => ({ notice, action })),
    );
    return offered.find(({ action }) => label.test(action.label));
  }

  /** Runs `action` in an event of the page. Resolves with undefined if the page ends first. */
  run<Result>(action: (library: Library) => Result | Promise<Result>): Promise<Result | undefined> {
    const { process } = this.window;
    const call = async (): Promise<Result> => action((this.#library ??= this.#load()));
    return new Promise((resolve, reject) => {
      if (!process.isAlive) resolve(undefined);
      const forget = process.atExit(() => resolve(undefined));
      process.later(() => void call().then(resolve, reject).finally(forget));
    });
  }

  /** Like `run`, but does nothing unless the page has a user. */
  act<Result>(action: (club: OpenClub, user: PersonId) => Result | Promise<Result>): Promise<Result | undefined> {
    return this.run(() => (this.club === null || this.user === undefined ? undefined : action(this.club, this.user)));
  }

  #load(): Library {
    const { process } = this.window;
    const location = this.#location;
    const globals = this.window.globals({
      location,
      history: {
        state: null,
        replaceState: (_state: unknown, _title: string, url = location.href) => (location.href = url),
      },
      performance: { now: () => process.now(), getEntriesByType: () => [{ type: 'navigate' }] },
      confirm: () => true,
      RTCPeerConnection: class {
        readonly close = (): void => undefined;
      },
      CompressionStream,
      DecompressionStream,
      TextEncoder,
      TextDecoder,
    });
    return this.#world.pages[this.build].load(globals, { simplePeer: this.#world.webRtc.connectIn(process) });
  }

  /** Starts to open the club, unless it is being opened. The run's first page creates it. */
  open(link?: string): void {
    if (this.#isOpening) return;
    const { journal, links, authors } = this.#world;
    journal.tell(`${this.name} opens ${link === undefined ? 'the club' : links.nameOf(link)} on ${this.build} code`);
    if (link !== undefined && links.find(link) !== undefined) authors.opensPersonalLink(this.browser);
    else if (link !== undefined) authors.opensInvite(this.browser);
    this.#isOpening = true;
    void this.run(async (library) => {
      this.club?.group.close();
      this.club = null;
      this.failure = null;
      this.#location.hash = link ?? '';
      const group = await this.#openGroup(library).catch((error: unknown) => {
        this.failure = error as RaftError;
        journal.tell(`${this.name} cannot open: ${this.failure.code} ${this.failure.userMessage}`);
        if ((error as Error).name !== 'RaftError') throw error;
      });
      this.#isOpening = false;
      if (group) this.#watch(this.#mount(library, group));
    });
  }

  #openGroup(library: Library): Promise<ListGroup> {
    const { id, server, settings, journal } = this.#world;
    const address = settings.hasServer ? { server: server.address } : { signaling: server.address };
    const machine = (this.#machine ??= lenient(listOf(library.defineMachine)));
    const options = { ...settings.opening, ...address, machine, iceServers: [] };
    if (id === null) return library.createGroup(options);
    const confirmLink = (question: LinkQuestion): boolean => {
      const agrees = question.kind === 'enrol' || this.#visit.isPatient !== true;
      this.questions.push(question);
      journal.tell(`${this.name} ${agrees ? 'confirms' : 'declines'} [${question.label}]`);
      if (agrees && question.kind === 'recover') journal.count('recovery by a personal link');
      return agrees;
    };
    return library.openInApp({ ...options, id, confirmLink, waiting: (why) => (this.#waiting = why.reason) });
  }

  #mount(library: Library, group: ListGroup): OpenClub {
    this.#world.id ??= group.id;
    const sync = library.trackSync(group, {
      noun: 'club',
      // The default differs between the releases.
      ...(this.build === 'released' && { people: true }),
      ...(this.build === 'today' && { offerLinks: this.#world.settings.offerLinks }),
      describe: (command) => (command.op === 'add' ? command.text : command.op),
      onError: (_, command) => command.op === 'add',
      reopen: () => this.open(),
    });
    const form = library.formDraft(group, 'entry', {
      initial: { text: '' },
      edit: (command) => (command.op === 'add' ? { text: command.text } : undefined),
    });
    return { group, sync, form, panel: library.personalLinkStatus(group), links: library.personalLinks(group) };
  }

  #watch(club: OpenClub): void {
    const { journal, authors, links } = this.#world;
    const look = (): void => {
      if (!this.isAlive || this.club !== club) return;
      authors.observe(this, club);
      links.observe(this, club);
      const shown = links.withoutSecrets(this.describe());
      if (shown !== this.#shown) journal.tell(`    ${shown}`);
      this.#shown = shown;
    };
    this.club = club;
    club.group.on('stopped', ({ code }) => journal.tell(`${this.name} stops: ${code}`));
    club.group.on('status', () => this.club === club && authors.observe(this, club));
    club.sync.subscribe(look);
    club.form.subscribe(look);
    look();
  }

  /** Presses a button, and confirms its question. Resolves with the sentence of a failure. */
  press({ notice, action }: Button, ticked?: readonly string[]): Promise<string | undefined> {
    const { journal, links } = this.#world;
    assert(this.club !== null);
    journal.tell(links.withoutSecrets(`${this.name} presses [${action.label}] ${notice.quote ?? ''}`));
    return this.run(async () => {
      const failure = await action.run(ticked);
      if (failure !== undefined) journal.tell(`${this.name} reads at [${action.label}]: ${failure}`);
      return failure;
    });
  }

  async close(): Promise<void> {
    await this.run(() => {
      this.#world.journal.tell(`${this.name} closes`);
      this.window.emit('pagehide', { persisted: false });
      this.window.process.exit();
    });
  }

  crash(): void {
    this.#world.journal.tell(`${this.name} crashes`);
    this.window.process.exit();
  }

  async reload(): Promise<Tab> {
    await this.close();
    return this.#world.openTab(this.browser, { session: this.window.session });
  }
}
