/** One tab of the plan `receipts`, from its load until it closes. */
import { RaftError } from '../../../src/errors.ts';
import type { Host } from '../../../src/host/host.ts';
import type { Browser } from '../browser.ts';
import { Tab } from '../tab.ts';
import type { Scheduler } from '../../../toolkit/world/scheduler.ts';
import type { Report } from '../report.ts';
import { type Author, heldMs, type Results } from './results.ts';
import { type Command, type Engine, lastOf, type MarksGroup, type RulesPlan, type Version } from './rules.ts';

export interface User extends Author {
  readonly browser: Browser;
  readonly role: 'owner' | 'editor' | 'reader';
  /** Changes with an update of the browser, while no tab is open. */
  engine: Engine;
  hasWritten: boolean;
}

/** What a sitting needs of its `Circle`. */
interface Circle {
  readonly scheduler: Scheduler;
  readonly report: Report;
  readonly results: Results;
  readonly plan: RulesPlan;
  readonly version: Version;
  readonly sittings: Set<Sitting>;
  propose(group: MarksGroup, author: Author, name: string, commands: readonly Omit<Command, 'id'>[]): Promise<unknown>;
}

export class Sitting {
  readonly name: string;
  readonly user: User;
  readonly version: Version;
  readonly tab: Tab;
  /** Null while the group opens, and after it has stopped. */
  group: MarksGroup | null = null;
  /** Whether only a reload lets the tab continue. */
  hasEnded = false;
  readonly #circle: Circle;

  constructor(circle: Circle, user: User, enter: (host: Host, sitting: Sitting) => Promise<MarksGroup>) {
    this.#circle = circle;
    this.user = user;
    this.version = circle.version;
    this.tab = new Tab(user.browser);
    this.name = `${user.name}/${user.browser.tabsOpened}`;
    circle.report.tell(`${this.name} loads version ${this.version} in the engine ${user.engine}`);
    void this.tab
      .run(async () => enter(await this.tab.openHost(), this))
      .then(
        (group) => this.#opened(group),
        (error: unknown) => this.#ended(error),
      );
  }

  /** Whether it waits for another member's state. */
  get isStopped(): boolean {
    return this.group?.status().member.halted?.code === 'DIVERGED';
  }

  get isRunning(): boolean {
    return this.group !== null && !this.group.status().member.halted;
  }

  get isLeader(): boolean {
    return this.group?.status().member.role === 'leader';
  }

  #opened(group: MarksGroup): void {
    const { report, results, plan } = this.#circle;
    report.tell(`${this.name} has opened the group with ${lastOf(group.state.marks)}`);
    this.group = group;
    let wasStopped = false;
    const watch = (): void => {
      const { halted } = group.status().member;
      if (halted && halted.code !== 'DIVERGED') this.#ended(halted);
      if (this.group === null || this.isStopped === wasStopped) return;
      wasStopped = this.isStopped;
      report.tell(`${this.name} ${halted ? `stops: ${halted.message.slice(0, 60)}` : 'resumes'}`);
      report.tell(`${this.name} has ${lastOf(group.state.marks)}`);
      report.count(halted ? `stopped ${this.#kind}` : `resumed ${this.#kind}`);
      if (halted) results.stopped(this.user);
      if (halted && plan.difference === 'none') report.fail('liveness', `correct rules halt: ${halted.message}`);
      this.#upgradeIfDue();
    };
    group.on('status', watch);
    group.on('stopped', (error) => this.#ended(error));
    watch();
    this.#upgradeIfDue();
  }

  /** The owner's tab upgrades the group whenever it starts to run, so that every member runs `migrate`. */
  #upgradeIfDue(): void {
    const { results, report } = this.#circle;
    const isBehind = this.version === 2 && this.group?.control.replica().member.machineVersion !== 2;
    if (!isBehind || !this.isRunning || this.user.role !== 'owner') return;
    void this.call('upgrade', async (group) => {
      await group.upgrade({ timeoutMs: Infinity });
      results.add(this.user, 'the upgrade', null);
      report.tell(`${this.name} has upgraded the group`);
      report.count('upgrade');
    });
  }

  get #kind(): string {
    if (this.user.role === 'reader') return 'reader';
    if (this.group?.control.replica().isSecondary === true) return 'secondary tab';
    return this.isLeader ? 'leader' : 'follower';
  }

  #ended(error: unknown): void {
    const { report, version } = this.#circle;
    if (this.hasEnded) return;
    const code = error instanceof RaftError ? error.code : null;
    const isExpected =
      code === 'RECOVERED' || code === 'TIMEOUT' || (code === 'UPGRADE_REQUIRED' && this.version < version);
    report.tell(`${this.name} ends with ${String(error)}`);
    if (!isExpected && code !== 'CLOSED') report.fail('crash', `${this.name} ends with ${String(error)}`);
    this.hasEnded = true;
    this.group = null;
  }

  /** Resolves with null if the call fails, or takes longer than `waitMs`. It then continues. */
  call<Value>(what: string, action: (group: MarksGroup) => Promise<Value>, waitMs = 20_000): Promise<Value | null> {
    const { report, scheduler } = this.#circle;
    const attempt = async (): Promise<Value | null> => {
      try {
        return this.group && (await action(this.group));
      } catch (error) {
        if (!(error instanceof RaftError)) throw error;
        report.tell(`${this.name} fails to ${what}: ${String(error)}`);
        return null;
      }
    };
    const outcome = Promise.race([this.tab.run(attempt), scheduler.sleep(waitMs).then(() => null)]);
    // The caller continues outside this tab's events.
    return outcome.then((value) => scheduler.sleep(0).then(() => value));
  }

  /** Proposes commands at once. Resolves with whether all have an outcome within `waitMs`. */
  async write(commands: readonly Omit<Command, 'id'>[], waitMs?: number): Promise<boolean> {
    const circle = this.#circle;
    this.user.hasWritten = true;
    const propose = (group: MarksGroup): Promise<unknown> => {
      if (group.control.replica().isSecondary) circle.report.count('write in a secondary tab');
      return circle.propose(group, this.user, this.name, commands);
    };
    return (await this.call('write', propose, waitMs)) !== null;
  }

  /** Records that the tab, or its whole browser, is about to fail. */
  noteAccident(): void {
    const { results, sittings } = this.#circle;
    const siblings = [...sittings].filter(({ user }) => user === this.user);
    const leader = siblings.find(({ isLeader }) => isLeader)?.group;
    const hasLink = leader?.status().member.members.some(({ id, connected }) => connected && id !== leader.memberId);
    results.accident({ victim: this.user, heldMs: !leader ? 0 : hasLink === true ? heldMs.page : heldMs.alone });
  }

  async close(manner: 'leaves' | 'crashes'): Promise<void> {
    const { report, sittings, scheduler } = this.#circle;
    const { process } = this.tab;
    report.tell(`${this.name} ${manner}`);
    if (manner === 'crashes' || process.isStalled) {
      this.noteAccident();
      this.user.browser.crash(process);
    } else {
      process.later(() => {
        this.tab.host?.leave();
        process.exit();
      });
    }
    sittings.delete(this);
    await scheduler.sleep(1);
  }

  describe(): string {
    if (this.group === null) return `${this.name} ${this.hasEnded ? 'has ended' : 'is opening'}`;
    const { member, cause } = this.group.status();
    const { role, term, applied, lastIndex, halted } = member;
    const status = JSON.stringify({ role, term, applied, lastIndex, halted: halted?.code, cause: cause?.kind });
    return `${this.name}, ${this.user.role} with ${this.user.engine}, has ${lastOf(this.group.state.marks)} ${status}`;
  }
}
