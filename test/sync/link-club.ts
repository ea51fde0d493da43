/** A club in virtual time, with or without a server, whose pages show the sync status. */
import { expect, onTestFinished } from 'vitest';
import { personalLinks } from '../../src/group/personal-links.ts';
import type { LocalGroup } from '../../src/host/local-group.ts';
import { defineMachine, type ReducerMachine } from '../../src/machine/define/reducer.ts';
import type { KeptTable } from '../../src/storage/kept-table.ts';
import type { SomeGroup, SomeOptions } from '../../src/sync/context.ts';
import { linkPanelOf, trackerOf } from '../../src/sync/tracker.ts';
import type { NoticeAction, SyncNotice } from '../../src/sync/types.ts';
import { openCluster, type VirtualCluster, type VirtualMember } from '../../toolkit/testing/index.ts';
import { ProcessClock } from '../../toolkit/world/process-clock.ts';
import { type VirtualPage, VirtualPages } from './virtual-page.ts';

type Member = VirtualMember<string[], string, number>;

export const machine: ReducerMachine<string[], string, number> = defineMachine({
  name: 'courts',
  initial: [] as string[],
  may: 'editor',
  apply(state: string[], court: string) {
    if (state.includes(court)) throw new Error('taken');
    return { state: [...state, court], result: 0 };
  },
});

/** A tracker uses Web Storage only beside a database with this table, which a virtual cluster lacks. */
const noKeptRows: KeptTable = {
  read: () => Promise.resolve({ rows: [], taken: [] }),
  write: () => Promise.resolve(true),
};

export const wordsOf = (notices: readonly SyncNotice[]): string =>
  notices.map(({ text, actions }) => [text, ...actions.map(({ label }) => `[${label}]`)].join(' ')).join('\n');

/** A tab, and the user who looks at it. */
export class Tab {
  readonly member: Member;
  browser: VirtualPages;
  /** The personal links that this tab has shown, oldest first. */
  readonly seen: string[] = [];
  /** Everything that its notices of the kind `people` have said. */
  readonly said: Set<string> = new Set();
  options: SomeOptions;
  readonly #club: LinkClub;
  #page: VirtualPage | undefined;

  constructor(club: LinkClub, member: Member, browser: VirtualPages, options: SomeOptions) {
    this.#club = club;
    this.member = member;
    this.browser = browser;
    this.options = options;
    this.#track();
  }

  get group(): Member['group'] {
    return this.member.group;
  }

  get local(): LocalGroup {
    // oxlint-disable-next-line typescript/no-unsafe-class-instance-assignment -- only `LocalGroup` creates groups
    return this.group.control.owner as LocalGroup;
  }

  get user(): string {
    return this.group.me?.id ?? expect.fail('the browser has no user');
  }

  get devices(): readonly string[] {
    return this.group.users.list.find(({ id }) => id === this.user)?.devices ?? [];
  }

  get #environment(): VirtualPage {
    return this.#page ?? expect.fail('the page is not loaded');
  }

  get notices(): readonly SyncNotice[] {
    const { notices } = trackerOf(this.group as SomeGroup, {}, this.#environment).getSnapshot();
    return notices.filter(({ id, kind }) => kind === 'people' || id.startsWith('member-change'));
  }

  /** The state and the status line. */
  get line(): string {
    const { state, notices } = trackerOf(this.group as SomeGroup, {}, this.#environment).getSnapshot();
    return `${state}: ${notices.find(({ kind }) => kind === 'status')?.text}`;
  }

  get lineActions(): readonly NoticeAction[] {
    const { notices } = trackerOf(this.group as SomeGroup, {}, this.#environment).getSnapshot();
    return notices.find(({ kind }) => kind === 'status')?.actions ?? [];
  }

  /** What the sync status says unasked. */
  get words(): string {
    return wordsOf(this.notices);
  }

  get #panelNotices(): readonly SyncNotice[] {
    return linkPanelOf(this.group as SomeGroup, this.#environment)?.getSnapshot().notices ?? [];
  }

  /** What `personalLinkStatus` says. */
  get panel(): string {
    return wordsOf(this.#panelNotices);
  }

  get isReplicated(): boolean | undefined {
    return personalLinks(this.group).list.findLast(({ user }) => user === this.user)?.isReplicated;
  }

  #track(): void {
    const { clock } = this.group.control;
    Object.assign(this.local.platform.database, { kept: noKeptRows });
    this.#page = this.browser.open(clock instanceof ProcessClock ? clock : expect.fail('the page has another clock'));
    trackerOf(this.group as SomeGroup, { noun: 'club', ...this.options }, this.#page).subscribe(({ notices }) => {
      for (const { id, kind, text, quote } of notices) {
        if (kind === 'people') this.said.add(text);
        if (id === 'personal-link' && quote !== undefined && !this.seen.includes(quote)) this.seen.push(quote);
      }
    });
  }

  /** Loads the page again. */
  async load(link?: string): Promise<void> {
    await (link === undefined ? this.member.reload() : this.member.join(link, { confirmLink: () => true }));
    this.#track();
  }

  /** Loses the browser, and opens a link in a new one. */
  async returnBy(link: string): Promise<void> {
    await this.member.loseBrowser();
    this.browser = new VirtualPages();
    this.said.clear();
    await this.load(link);
  }

  action(label: string): NoticeAction | undefined {
    const actions = [...this.notices, ...this.#panelNotices].flatMap((notice) => notice.actions);
    return actions.find((action) => action.label === label);
  }

  /** Resolves with the sentence of a failure. */
  async press(label: string): Promise<string | undefined> {
    const { cluster } = this.#club;
    const failure = await cluster.wait((this.action(label) ?? expect.fail(`no "${label}" in: ${this.panel}`)).run());
    await cluster.advance(10);
    return failure;
  }

  async saveLink(button = 'Create my link'): Promise<string> {
    expect(await this.press(button)).toBeUndefined();
    await this.press('I have saved it');
    await this.#club.settle();
    return this.seen.at(-1) ?? expect.fail('no link was shown');
  }
}

interface ClubOptions {
  readonly members?: number;
  readonly hosted?: boolean;
  readonly outbox?: boolean;
  readonly tabs?: number;
  readonly sync?: SomeOptions;
}

export class LinkClub {
  readonly cluster: VirtualCluster<string[], string, number>;
  readonly #tabs: readonly Tab[];

  private constructor(cluster: LinkClub['cluster'], { tabs = 1, sync = {} }: ClubOptions) {
    const browsers: VirtualPages[] = [];
    this.cluster = cluster;
    this.#tabs = cluster.members.map(
      (member, place) => new Tab(this, member, (browsers[Math.floor(place / tabs)] ??= new VirtualPages()), sync),
    );
  }

  /** The first tab is that of the only owner, who has saved a change. The other users are editors. */
  static async open(options: ClubOptions = {}): Promise<LinkClub> {
    const { members = 3, hosted = false, outbox = true, tabs = 1 } = options;
    const cluster = await openCluster({ machine, members, hosted, outbox, tabs });
    onTestFinished(() => cluster.close());
    const club = new LinkClub(cluster, options);
    await club.tab(0).member.propose('first');
    await club.settle();
    return club;
  }

  tab(place: number): Tab {
    return this.#tabs[place] ?? expect.fail('there is no such tab');
  }

  settle(): Promise<void> {
    return this.cluster.advance(8000);
  }

  /** Returns whether a link gives a new browser the user of `owner`. That browser then replaces the one of `spare`. */
  async admits(link: string, owner: Tab, spare: Tab): Promise<boolean> {
    const { user } = owner;
    await spare.member.close();
    await this.settle();
    try {
      await spare.returnBy(link);
      return spare.user === user;
    } catch (error) {
      expect(error).toMatchObject({ code: 'INVITE_ENDED' });
      return false;
    }
  }
}
