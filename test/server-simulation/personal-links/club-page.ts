/** A tab of the plan `personal-links`, and the user who sits at it. Like the templates, it reopens after a recovery. */
import type { RaftError } from '../../../src/errors.ts';
import type { Group } from '../../../src/group/group.ts';
import type { ConfirmLink } from '../../../src/group/personal-links.ts';
import type { Host } from '../../../src/host/host.ts';
import { signalingIn } from '../../../src/host/public-api.ts';
import type { Browser } from '../browser.ts';
import type { Report } from '../report.ts';
import { Tab } from '../tab.ts';
import type { Build, Note } from './builds.ts';
import type { User } from './register.ts';

export type ClubGroup = Group<readonly Note[], string, null>;

export interface ClubPageInit {
  readonly user: User;
  readonly browser: Browser;
  readonly build: Build;
  readonly report: Report;
  readonly options: {
    readonly server?: string;
    readonly signaling?: string;
    readonly outbox: boolean;
    readonly earlyCommit: boolean;
  };
}

export class ClubPage {
  readonly init: ClubPageInit;
  readonly user: User;
  readonly name: string;
  /** Null while the page is closed or opening. */
  group: ClubGroup | null = null;
  /** Why the last opening has failed. */
  failure: RaftError | null = null;
  /** The `conflict` events since the page was loaded. */
  conflicts: string[] = [];
  #tab: Tab | null = null;

  constructor(init: ClubPageInit) {
    this.init = init;
    this.user = init.user;
    this.name = init.browser.name;
  }

  get isLoaded(): boolean {
    return this.#tab !== null;
  }

  create(): void {
    const { build, options } = this.init;
    this.#open((host) => host.create(build.machine, signalingIn(options), options));
  }

  follow(invite: string, confirmLink?: ConfirmLink): void {
    const { build, options } = this.init;
    const call = { ...options, machine: build.machine, invite, ...(confirmLink && { confirmLink }) };
    this.#open((host) => build.joinByInvite(call, (action) => action(host)));
  }

  /** Opens the stored group, without any link. */
  reopen(): void {
    this.#open(async (host) => {
      const [record] = await host.groups();
      if (record === undefined) throw new Error('the browser has not stored the group');
      return host.open(this.init.build.machine, record, this.init.options);
    });
  }

  #open(enter: (host: Host) => Promise<ClubGroup>): void {
    if (this.#tab === null) this.conflicts = [];
    const tab = (this.#tab ??= new Tab(this.init.browser));
    this.group = null;
    this.failure = null;
    void tab.run(async () => {
      try {
        const group = await enter(tab.host ?? (await tab.openHost()));
        if (this.#tab === tab) this.#watch(group, tab);
      } catch (error) {
        if (this.#tab !== tab) return;
        this.failure = error as RaftError;
        this.#tell(`cannot open: ${this.failure.code} ${this.failure.message}`);
      }
    });
  }

  #watch(group: ClubGroup, tab: Tab): void {
    this.group = group;
    let told = '';
    const look = (): void => {
      if (this.group !== group) return;
      const { me } = group;
      if (group.status().unusedInvite) this.init.report.fail('no-silent-failure', `${this.name} calls its link unused`);
      if (me && this.user.id !== null && me.id !== this.user.id)
        this.init.report.fail('rights', `${this.name} acts as ${me.id} instead of ${this.user.name}`);
      if (told !== this.describe()) this.#tell((told = this.describe()));
    };
    look();
    group.on('status', look);
    group.on('conflict', ({ code }) => {
      this.conflicts.push(code);
      this.#tell(`has the conflict ${code}`);
    });
    group.on('stopped', ({ code }) => {
      if (code === 'RECOVERED') tab.process.after(200, () => this.group === group && this.reopen());
    });
  }

  /** Runs `action` in an event of the tab. Never settles if the tab ends first. */
  call<Result>(action: (group: ClubGroup) => Promise<Result>): Promise<Result> {
    const { group } = this;
    if (group === null || this.#tab === null) return Promise.reject(new Error(`${this.name} has no open group`));
    return this.#tab.run(() => action(group));
  }

  close(manner: 'leaves' | 'crashes'): void {
    if (this.#tab === null) return;
    this.#tell(manner);
    if (manner === 'leaves') this.#tab.leave();
    else this.init.browser.crash(this.#tab.process);
    this.#tab = null;
    this.group = null;
  }

  describe(): string {
    if (this.group === null) return this.isLoaded ? `is opening (${this.failure?.code ?? 'no error'})` : 'is closed';
    const { phase, member, problem = 'no problem' } = this.group.status();
    const voters = member.members.filter(({ kind }) => kind === 'voter').map(({ id }) => id.slice(0, 4));
    return `is ${phase}, ${member.role} of [${voters.join(' ')}], ${problem}`;
  }

  #tell(line: string): void {
    this.init.report.tell(`${this.name} ${line}`);
  }
}
