/** One tab that has loaded a build. It asks for an upgrade when it has opened the group, or a little later. */
import { isMember, isVoter } from '../../../src/core/configuration.ts';
import type { Configuration } from '../../../src/core/types.ts';
import type { RaftError } from '../../../src/errors.ts';
import type { Host } from '../../../src/host/host.ts';
import type { ReplicaSwitch } from '../../../src/host/replica-switch.ts';
import type { Dice } from '../../../toolkit/world/dice.ts';
import type { Report } from '../report.ts';
import { type CloseManner, Tab } from '../tab.ts';
import { type Ledger, type ListGroup, refusals } from './ledger.ts';
import type { Build } from './project.ts';
import type { WatchedBrowser } from './watched-browser.ts';

/** What a visit needs of its team. */
interface Team {
  readonly report: Report;
  readonly ledger: Ledger;
  readonly dice: Dice;
  readonly visits: Set<Visit>;
  readonly configuration: Configuration | undefined;
  enter(host: Host, visit: Visit): Promise<ListGroup>;
}

export class Visit {
  readonly name: string;
  readonly browser: WatchedBrowser;
  readonly build: Build;
  readonly tab: Tab;
  /** Null while the group opens, and after that has failed. */
  group: ListGroup | null = null;
  /** Whether the group has halted, also while it was opening. */
  isHalted = false;
  readonly #team: Team;

  constructor(team: Team, browser: WatchedBrowser, build: Build) {
    this.#team = team;
    this.browser = browser;
    this.build = build;
    this.tab = new Tab(browser);
    this.name = `${browser.name}/${browser.tabsOpened}`;
    team.report.tell(`${this.name} loads ${build.label}`);
    void this.tab
      .run(async () => team.enter(await this.tab.openHost(), this))
      .then(
        (group) => this.#opened(group),
        (error: unknown) => this.#ended(team.ledger.failed(this.name, 'opening', error)),
      );
  }

  #opened(group: ListGroup): void {
    const { report, ledger, dice } = this.#team;
    report.tell(`${this.name} has opened the group`);
    this.group = group;
    const { halted } = group.status().member;
    if (halted) this.#ended(halted);
    group.on('halted', (error) => this.#ended(error));
    group.on('stopped', (error) => this.#ended(error));
    group.on('status', ({ member: { replayDifference } }) => {
      if (replayDifference !== undefined) report.fail('versions', `${this.name} warns: ${replayDifference.message}`);
    });
    if (group.restored.length > 0) report.count('outbox restored');
    if (dice.chance(0.4)) void this.write(Infinity);
    this.tab.process.after(dice.chance(0.5) ? 0 : dice.duration(50, 3000), () => {
      group.upgrade({ timeoutMs: Infinity }).catch((error: unknown) => ledger.failed(this.name, 'upgrade', error));
    });
  }

  #ended({ code, message }: RaftError): void {
    const { report } = this.#team;
    if (refusals.includes(code)) {
      if (!this.isOutsider) report.fail('rights', `${this.name} has access, but stops with ${code}: ${message}`);
      report.tell(`${this.name} stops with ${code}`);
      report.count('outsider refused');
      return;
    }
    if (code === 'CLOSED' || this.isHalted) return;
    this.isHalted = true;
    if (code !== 'UPGRADE_REQUIRED') report.fail('versions', `${this.name} reports ${code}: ${message}`);
    report.tell(`${this.name} halts: ${message}`);
    report.count(message.includes('lacks') ? 'halt for a missing release' : 'halt for a newer version');
  }

  /** The machine version that the group runs, as far as this tab has applied the log. */
  get groupVersion(): number | null {
    return this.group?.control.replica().member.machineVersion ?? null;
  }

  get #replicas(): ReplicaSwitch | null {
    const replicas = this.browser.contexts.get(this.tab.process)?.replicas;
    return replicas === undefined || this.group === null || replicas.isStopped() ? null : replicas;
  }

  /** The member that has the tab's links, which the page may not see yet. Null unless the group is open. */
  get member(): ReplicaSwitch['networked']['member'] | null {
    return this.#replicas?.networked.member ?? null;
  }

  /** Whether the tab holds the browser's store. */
  get isPrimary(): boolean {
    return this.#replicas?.isPrimary() === true;
  }

  get isOutsider(): boolean {
    return this.#team.ledger.outsiders.has(this.browser.name);
  }

  /** Whether a user has the group open here, and it has not halted. */
  get isWorking(): boolean {
    return this.member?.halted === null && !this.isHalted && !this.isOutsider;
  }

  /** Why its commands wait for an earlier one of its browser; null if they do not. */
  get earlierChange(): 'other-tab' | 'other-version' | null {
    const cause = this.group?.status().cause;
    return cause?.kind === 'earlier-change' ? cause.reason : null;
  }

  get hasVote(): boolean {
    return this.#isBrowser(isVoter);
  }

  get isMember(): boolean {
    return this.#isBrowser(isMember);
  }

  /** Tests the browser's stored member against the latest configuration. */
  #isBrowser(test: typeof isVoter): boolean {
    const { configuration } = this.#team;
    const stored = this.group && this.browser.stores.groups.get(this.group.id);
    return configuration !== undefined && !!stored && test(configuration, stored.member);
  }

  /** Resolves with the command's error, or null. Never settles if the tab ends first. */
  write(timeoutMs: number): Promise<RaftError | null> {
    return this.call((group) => this.#team.ledger.write(this.name, group, this.build, timeoutMs));
  }

  read(): Promise<void> {
    return this.call((group) => this.#team.ledger.read(this.name, group));
  }

  call<Result>(action: (group: ListGroup) => Promise<Result>): Promise<Result> {
    const { group } = this;
    if (group === null) throw new Error(`${this.name} has not opened the group`);
    return this.tab.run(() => action(group));
  }

  freeze(durationMs: number): void {
    this.#team.report.tell(`${this.name} freezes for ${durationMs} ms`);
    this.tab.process.stall(durationMs);
  }

  close(manner: CloseManner): void {
    this.#team.report.tell(`${this.name} ${manner}`);
    this.#team.visits.delete(this);
    if (manner === 'leaves' && !this.tab.process.isStalled) this.tab.leave();
    else this.browser.crash(this.tab.process);
  }

  describe(): string {
    const { problem, member } = this.group?.status() ?? {};
    if (member === undefined) return `${this.name} has not opened the group`;
    const members = member.members.map(
      ({ id, kind, connected }) => `${id.slice(0, 4)} ${kind}${connected ? '' : ' away'}`,
    );
    const position = `${this.member?.components.raft.role ?? 'stopped'} ${member.id.slice(0, 4)} at ${member.applied} of ${member.commit}`;
    return `${this.name} (${this.build.label}, ${position} with ${members.join(', ')}) sees: ${problem ?? 'no problem'}`;
  }
}
