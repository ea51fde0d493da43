/** A cluster member in a real tab, as a test sees it. Forwards group calls to its page. */
import type { Frame, Page } from 'playwright';
import { invalid } from '../../src/arguments.ts';
import { RaftError } from '../../src/errors.ts';
import type { Group } from '../../src/group/group.ts';
import type { GroupMetrics } from '../../src/group/metrics.ts';
import type { CommandOptions } from '../../src/group/proposing.ts';
import type { GroupStatus } from '../../src/group/status.ts';
import type { HostId } from '../../src/ids.ts';
import type { AppliedState, ClusterMember, Fault } from '../testing/cluster.ts';
import type { Interruptions } from '../testing/interruptions.ts';
import { callGroup } from './agent.ts';
import type { RecordedMember } from './cluster-record.ts';
import { beforeDeadline, pageTimeoutMs } from './deadline.ts';
import { MemberFaults } from './member-faults.ts';
import { MemberPage, type TabMemberInit } from './member-page.ts';
import { inMemoryWarnings, type JoinOptions, type LoadOptions } from './options.ts';
import type { PageGroups } from './page-groups.ts';
import { preview } from './pages/preview.ts';
import type { GroupCalls, MembersCall, OpenedGroup, PageFaults, ReportedGroup, TracePart } from './pages/protocol.ts';
import { reportedAs } from './reporting.ts';

/**
 * Warns of the options of a call that work only in memory, and returns the build that it names.
 * @throws RaftError INVALID_ARGUMENT if the cluster has no such build
 */
export function checkLoadOptions(
  call: string,
  options: LoadOptions,
  { builds, warn }: Pick<TabMemberInit, 'builds' | 'warn'>,
): string | undefined {
  for (const warning of inMemoryWarnings(call, options)) warn(warning);
  const { build } = options;
  if (build === undefined) return undefined;
  if (builds === null) throw invalid(`\`${call}({ build })\` needs the option \`builds\` of \`cluster\``);
  builds.serverOf(build);
  return build;
}

/** A member of a `TabCluster`: one real browser tab. */
export class TabMember<State, Command, Result> implements ClusterMember<State, Command, Result> {
  readonly name: string;
  readonly #init: TabMemberInit;
  readonly #page: MemberPage;
  readonly #faults: MemberFaults;
  #proposals = 0;
  /** The invite, build and `enter` function that this member's page uses. Changes take effect at the next page load. */
  entry: JoinOptions = {};
  /** The member's host id, as other members see it in `diagnose()`. It may change when the page reloads. */
  host: HostId | null = null;
  /** The ids of all hosts of the page. Its frames and groups may each have their own. @internal */
  readonly hosts: Set<HostId>;
  /** The origins at which the member's pages may have stored data. @internal */
  readonly usedOrigins: Set<string>;

  constructor(init: TabMemberInit) {
    this.name = init.name;
    this.#init = init;
    this.#page = new MemberPage(init, () => this.entry);
    this.#faults = new MemberFaults(init, this.#page);
    this.hosts = this.#page.hosts;
    this.usedOrigins = this.#page.usedOrigins;
  }

  get isOpen(): boolean {
    return this.#page.isOpen;
  }

  get isAwake(): boolean {
    return this.#page.isAwake;
  }

  /**
   * The member's Playwright page.
   * @throws RaftError CLOSED while the member is closed
   */
  get page(): Page {
    return this.#page.opened.page;
  }

  /** The group's invite and this member's id; null until the page has opened a group. */
  get group(): OpenedGroup | null {
    const group = this.#page.candidates.at(-1);
    return group === undefined ? null : { invite: group.invite, memberId: group.memberId };
  }

  /** The invite for further members. Once one has joined with it, all calls go to that group. @internal */
  get invite(): string | null {
    return this.#page.candidates[0]?.invite ?? null;
  }

  /** @internal */
  get groups(): PageGroups {
    return this.#init.groups;
  }

  /** Called by the cluster when the groups of a frame have changed. @internal */
  reported(frame: Frame, groups: readonly ReportedGroup[]): void {
    this.#page.reported(frame, groups);
  }

  /** Called by the cluster when a frame has sent a part of its trace. @internal */
  traced(frame: Frame, part: TracePart): void {
    this.#page.traced(frame, part);
  }

  /** Called by the cluster when a frame opens a host. @internal */
  hostOpened(frame: Frame, host: HostId): void {
    this.host = host;
    this.#page.hostOpened(frame, host);
  }

  /** The origin of the member's page. */
  get origin(): string {
    return this.#page.origin;
  }

  /** How far `jumpClock` has moved the page's wall clock ahead, in milliseconds. */
  get clockMs(): number {
    return this.#faults.clockMs;
  }

  /** Returns whether `page` is this member's current page. */
  isPage(page: Page): boolean {
    return this.#page.isPage(page);
  }

  /** Called by the cluster before the page's host opens connections. Returns the faults that the page must apply. */
  announced(faults: () => PageFaults): Promise<PageFaults> {
    return this.#faults.announced(faults);
  }

  /** Sends the active faults to the page. A page that is still loading fetches them itself. */
  setFaults(faults: PageFaults): Promise<void> {
    return this.#faults.setFaults(faults);
  }

  /**
   * Calls the group under test.
   * @param callTimeoutMs the timeout that the page itself enforces, unless it hangs
   * @throws RaftError as the call does; TIMEOUT with outcome `unknown` if the page does not respond
   */
  async #call<Name extends keyof GroupCalls>(
    callTimeoutMs: number,
    call: Name,
    ...given: Parameters<GroupCalls[Name]>
  ): Promise<ReturnType<GroupCalls[Name]>> {
    const group = await this.#page.untilGroup();
    if (this.groups.candidates.some(({ id }) => id !== group.id)) {
      this.#init.warn(
        `a page has opened ${this.groups.describe()}. Select one with the \`group\` option of \`cluster\``,
      );
    }
    const timeoutMs = Math.max(callTimeoutMs + pageTimeoutMs, this.#init.timeoutMs());
    return beforeDeadline(callGroup(this.name, group, call, ...given), timeoutMs, () => {
      const message = `timed out after ${timeoutMs} ms waiting until the page of ${this.name} responds to \`${call}\``;
      throw new RaftError('TIMEOUT', message, { outcome: 'unknown' });
    });
  }

  /**
   * Adds the cluster's timeout to call options. Flotilla's default is too short for several browsers on a busy machine.
   */
  #within<Options extends { readonly timeoutMs?: number | undefined }>(
    options: Options,
  ): Options & { readonly timeoutMs: number } {
    return { ...options, timeoutMs: options.timeoutMs ?? this.#init.timeoutMs() };
  }

  async propose(command: Command, options: Omit<CommandOptions, 'signal'> = {}): Promise<Result> {
    const timed = this.#within(options);
    const { timeline } = this.#init;
    const title = `proposal ${this.name}${++this.#proposals}`;
    timeline.record('command', this.name, `${title}: ${preview(command)}`);
    try {
      await this.#page.untilReady(timed.timeoutMs);
      const result = await this.#call(timed.timeoutMs, 'propose', command, timed);
      timeline.record('result', this.name, `${title} done: ${preview(result)}`);
      return result as Result;
    } catch (error) {
      const ending =
        error instanceof RaftError ? `${error.outcome} (${error.code}): ${error.message}` : `failed: ${String(error)}`;
      timeline.record('result', this.name, `${title} ${ending}`);
      throw error;
    }
  }

  async read(options: { readonly timeoutMs?: number } = {}): Promise<State> {
    const timed = this.#within(options);
    await this.#page.untilReady(timed.timeoutMs);
    return (await this.#call(timed.timeoutMs, 'read', timed)) as State;
  }

  async state(): Promise<State> {
    return (await this.view()).state;
  }

  /** Returns the member's state together with its applied log index. */
  async view(): Promise<AppliedState<State>> {
    return (await this.#call(0, 'view')) as AppliedState<State>;
  }

  status(): Promise<GroupStatus> {
    return this.#call(0, 'status');
  }

  metrics(): Promise<GroupMetrics> {
    return this.#call(0, 'metrics');
  }

  /** For `runChaos`. @internal */
  get interruptions(): Interruptions {
    return this.#init.interruptions;
  }

  /** For `runChaos`. @internal */
  logExcerpt(from: number | null): Promise<unknown> {
    return this.#call(0, 'logExcerpt', from);
  }

  /**
   * Runs a function in the page, passing it the page's `Group`. As with Playwright's `page.evaluate`, the function
   * cannot access the test's variables, and both `given` and the result are serialized, and it has no timeout.
   * @throws RaftError with the original code and outcome, if the function throws one
   */
  async evaluate<Value, Given = undefined>(
    run: (group: Group<State, Command, Result>, given: Given) => Value | Promise<Value>,
    given?: Given,
  ): Promise<Value> {
    await this.#page.untilReady();
    const { frame } = await this.#page.untilGroup();
    const compiled = reportedAs(this.page, null, () => frame.evaluateHandle(`(${String(run)})`));
    const act = await this.#page.responds(`the page of ${this.name} responds to \`evaluate\``, compiled);
    return (await this.#call(Infinity, 'run', act as never, given)) as Value;
  }

  promote(member: ClusterMember<State, Command, Result>): Promise<void> {
    return this.#change('promote', member);
  }

  demote(member: ClusterMember<State, Command, Result>): Promise<void> {
    return this.#change('demote', member);
  }

  remove(member: ClusterMember<State, Command, Result>): Promise<void> {
    return this.#change('remove', member);
  }

  transferLeadership(to: ClusterMember<State, Command, Result>): Promise<void> {
    return this.#change('transferLeadership', to);
  }

  async #change(call: MembersCall, member: ClusterMember<State, Command, Result>): Promise<void> {
    await this.#page.untilReady();
    const { group } = member as typeof member & Pick<TabMember<State, Command, Result>, 'group'>;
    if (group === null) throw new RaftError('NOT_A_MEMBER', `${member.name} has not joined yet`);
    const timed = this.#within({});
    await this.#call(timed.timeoutMs, 'change', call, group.memberId, timed);
  }

  /**
   * Reloads the page, optionally with another of the `builds`. The member keeps its origin, storage and faults.
   * @throws RaftError INVALID_ARGUMENT if the cluster has no such build
   */
  async reload(options?: LoadOptions): Promise<void> {
    this.#selectBuild('reload', options);
    await this.#page.reload(options?.build === undefined ? undefined : () => this.#faults.allowDownload());
  }

  #selectBuild(call: string, options: LoadOptions | undefined): void {
    const build = checkLoadOptions(call, { ...options }, this.#init);
    if (build !== undefined) this.entry = { ...this.entry, build };
  }

  close(): Promise<void> {
    return this.#page.close();
  }

  /** Crashes the page's renderer process. */
  crash(): Promise<void> {
    return this.#page.crash();
  }

  /** Marks the member as closed. Called by the cluster when the page no longer exists. */
  gone(): void {
    if (this.isOpen) this.#page.trace.endedAbruptly();
    this.#page.gone();
  }

  /** Called by the cluster when the test is over. @internal */
  end(): void {
    this.#page.end();
  }

  /** Reopens a closed or crashed member, optionally with another of the cluster's `builds`. */
  async reopen(options?: LoadOptions): Promise<void> {
    this.#selectBuild('reopen', options);
    await this.#page.reopen();
  }

  freeze(): Promise<Fault> {
    return this.#faults.freeze();
  }

  hide(): Promise<Fault> {
    return this.#faults.hide();
  }

  offline(): Promise<Fault> {
    return this.#faults.offline();
  }

  wipeStorage(): Promise<void> {
    return this.#page.wipeStorage();
  }

  fillStorage(): Promise<Fault> {
    return this.#faults.fillStorage();
  }

  jumpClock(milliseconds: number): Promise<Fault> {
    return this.#faults.jumpClock(milliseconds);
  }

  /** Returns this member's recent trace events as JSON lines, including those from before a reload. */
  async trace(): Promise<readonly string[]> {
    await this.#page.updateTrace(Infinity);
    return [...this.#page.trace.lines];
  }

  /** Returns what the member's pages have recorded, also if the current one does not respond. @internal */
  async recorded(): Promise<RecordedMember> {
    await this.#page.updateTrace(pageTimeoutMs).catch(() => (this.#page.trace.isBehind = true));
    return { name: this.name, group: this.#page.candidates.at(-1)?.id ?? null, trace: this.#page.trace };
  }
}
