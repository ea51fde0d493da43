/** A tab of the plan `personal-links`, and the user who sits at it. Like the templates, it reopens after a recovery. */
import type { RaftError } from '../../../src/errors.ts';
import type { Group } from '../../../src/group/group.ts';
import type { ConfirmLink } from '../../../src/group/personal-links.ts';
import type { Host } from '../../../src/host/host.ts';
import { signalingIn } from '../../../src/host/public-api.ts';
import type { Browser } from '../browser.ts';
import type { Report } from '../report.ts';
import { Tab } from '../tab.ts';
import { type Build, currentBuild, machineOf, type Note } from './builds.ts';
import type { User } from './register.ts';

export type ClubGroup = Group<readonly Note[], string, null>;

export interface ClubPageInit {
  readonly user: User;
  readonly browser: Browser;
  /** The build that it runs at first. */
  readonly build: Build;
  readonly report: Report;
  readonly options: {
    readonly server?: string;
    readonly signaling?: string;
    readonly outbox: true | undefined;
    readonly earlyCommit: boolean | undefined;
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
  build: Build;
  #tab: Tab | null = null;
  /** The way in which it was opened last. */
  #enter: ((host: Host) => Promise<ClubGroup>) | null = null;
  /** Repeats the calls of the previous release, once today's build has the group open. */
  readonly #interrupted = new Set<() => void>();
  #isUpdating = false;

  constructor(init: ClubPageInit) {
    this.init = init;
    this.user = init.user;
    this.name = init.browser.name;
    this.build = init.build;
  }

  get isLoaded(): boolean {
    return this.#tab !== null;
  }

  get #machine(): ReturnType<typeof machineOf> {
    return machineOf(this.build, this.init.report);
  }

  create(): void {
    const { options } = this.init;
    this.#open((host) => host.create(this.#machine, signalingIn(options), options));
  }

  follow(invite: string, confirmLink?: ConfirmLink): void {
    const call = { ...this.init.options, invite, ...(confirmLink && { confirmLink }) };
    this.#open((host) => this.build.joinByInvite({ ...call, machine: this.#machine }, (action) => action(host)));
  }

  /** Opens the stored group, without any link. */
  reopen(): void {
    this.#open(async (host) => {
      const [record] = await host.groups();
      if (record === undefined) throw new Error('the browser has not stored the group');
      return host.open(this.#machine, record, this.init.options);
    });
  }

  /** Changes to today's build, and reloads the page if it is open. */
  update(): void {
    if (this.build === currentBuild) return;
    const { isLoaded } = this;
    const enter = this.group === null ? this.#enter : null;
    this.close('leaves');
    this.#tell('is updated');
    this.build = this.init.browser.library = currentBuild;
    this.#isUpdating = isLoaded;
    if (!isLoaded) return;
    if (enter === null) this.reopen();
    else this.#open(enter);
  }

  #open(enter: (host: Host) => Promise<ClubGroup>): void {
    this.#enter = enter;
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
      const { halted } = group.status().member;
      if (halted !== null) this.init.report.fail('no-silent-failure', `${this.name} halts: ${halted.message}`);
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
    if (!this.#isUpdating) return;
    this.#isUpdating = false;
    for (const repeat of this.#interrupted) repeat();
    this.#interrupted.clear();
  }

  /** Runs `action` in an event of the tab. Never settles if the tab ends first, unless an update repeats it. */
  call<Result>(action: (group: ClubGroup) => Promise<Result>): Promise<Result> {
    if (this.build === currentBuild && !this.#isUpdating) return this.#run(action);
    return new Promise((resolve, reject) => {
      const repeat = (): void => resolve(this.#run(action));
      this.#interrupted.add(repeat);
      if (this.#isUpdating) return;
      const end = (): boolean => this.#interrupted.delete(repeat);
      this.#run(action).then(
        (result) => end() && resolve(result),
        (error: unknown) => !this.#isUpdating && end() && reject(error as RaftError),
      );
    });
  }

  #run<Result>(action: (group: ClubGroup) => Promise<Result>): Promise<Result> {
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
