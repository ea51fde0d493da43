/**
 * A tab that shows one group. It uses the public API as an application would, and reports each answer to the model.
 */
import { RaftError, type RaftErrorCode } from '../../src/errors.ts';
import type { Group } from '../../src/group/group.ts';
import { joinByInvite, signalingIn, waitForState } from '../../src/host/public-api.ts';
import { enterRoom } from '../../src/features/rooms/enter-room.ts';
import { openByAccount } from '../../src/features/server-client/account-room.ts';
import type { LogEntry } from '../../src/member/member-status.ts';
import { type Build, idOf, idsIn, machineOf, type Proposal, proposalOf, type State } from './application.ts';
import type { Browser } from './browser.ts';
import type { EarlyCommitMix } from './early-commit-mix.ts';
import { type Acknowledgement, isAcknowledged, type Write } from './model/ledger.ts';
import { type Link, type ModelRole, ranks } from './model/rights.ts';
import { discardingPreviousWork } from './previous-work.ts';
import type { Report } from './report.ts';
import type { SimServer } from './server.ts';
import type { Site, Visitor } from './site.ts';
import { receiptOf, recoveriesOf } from './stored-writes.ts';
import { type CloseManner, Tab } from './tab.ts';
import type { Dice } from '../../toolkit/world/dice.ts';
import type { Scheduler, SimProcess } from '../../toolkit/world/scheduler.ts';

export type SimGroup = Group<State, Proposal, unknown>;

/** The `Stage`. */
export interface PageContext {
  readonly scheduler: Scheduler;
  readonly report: Report;
  readonly dice: Dice;
  readonly earlyCommits: EarlyCommitMix;
  readonly server: SimServer;
  readonly pages: ReadonlySet<Page>;
  reload(page: Page): void;
  forgetAndRejoin(page: Page): void;
}

/** The group has refused this browser. */
const refusals: readonly RaftErrorCode[] = ['REMOVED', 'INVITE_ENDED', 'INVALID_INVITE', 'NO_SUCH_GROUP'];
/** The application reloads the page. */
const reasonsToReload: readonly RaftErrorCode[] = ['RECOVERED', 'UPGRADE_REQUIRED'];

/** After this time on a healthy server, an entry that the server has replicated as the leader is on its disk. */
const storedWithinMs = 500;
/** After this time, a new group or a change of rights is in the backup folder as well. */
export const copiedWithinMs = 2500;
/** After this time, a proposed command is in the outbox. */
const queuedWithinMs = 100;
/** A removed browser may still receive entries until the members that it is linked to have applied the removal. */
const removalGraceMs = 1000;

/** Marks a change that the server has as stored, and then as copied, unless the server has a fault meanwhile. */
export function expectStored(
  { scheduler, server }: PageContext,
  acknowledgement: Acknowledgement,
  stored?: () => void,
): void {
  const { at } = acknowledgement;
  scheduler.director.after(storedWithinMs, () => {
    if (server.healthySince > at - storedWithinMs || acknowledgement.mayBeLost) return;
    acknowledgement.storedAt = scheduler.now;
    stored?.();
  });
  scheduler.director.after(copiedWithinMs, () => {
    acknowledgement.isCopied = acknowledgement.storedAt !== null && server.healthySince <= at;
  });
}

export class Page {
  readonly name: string;
  readonly browser: Browser;
  readonly site: Site;
  readonly process: SimProcess;
  readonly build: Build;
  readonly loadedAt: number;
  readonly #earlyCommit: boolean | undefined;
  readonly #stage: PageContext;
  readonly #visitor: Visitor;
  readonly #tab: Tab;
  /** Null until it is open, and after it has stopped. */
  group: SimGroup | null = null;
  /** Why the page has no group, for the story. */
  waitsFor = 'the page is loading';
  isRefused = false;
  /** The account for which the group was opened. Offline, that may be the browser's previous user. */
  #account: string | undefined;
  /** Whether no other tab of the browser has had the group open at the same time, so that this one runs the member. */
  #isOnlyTab = true;
  #lastAcknowledged: Write | null = null;
  /** Whether a user opens the stored group by its id. The application falls back to `openRoom`. */
  readonly #skipsSignIn: boolean;

  /** @param link null creates the group, or opens it from storage */
  constructor(
    stage: PageContext,
    site: Site,
    browser: Browser,
    link: Link | null,
    build: Build = { version: site.deployed, fault: null },
  ) {
    const { scheduler, report } = stage;
    this.#stage = stage;
    this.loadedAt = stage.scheduler.now;
    this.site = site;
    this.browser = browser;
    this.build = build;
    for (const other of stage.pages) {
      if (other.site === site && other.browser === browser) other.#isOnlyTab = this.#isOnlyTab = false;
    }
    this.#tab = new Tab(browser);
    this.process = this.#tab.process;
    this.name = `${browser.name}/${browser.tabsOpened}`;
    this.#visitor = site.visitors.get(browser) ?? { link, admission: null, mayBeRemoved: false };
    this.#skipsSignIn = link === null && site.accounts !== null && browser.user !== null;
    this.#visitor.link = this.#skipsSignIn ? site.nameLink : link;
    site.visitors.set(browser, this.#visitor);
    if (link !== null) site.rights.present(browser.name, link, scheduler.now, scheduler.date);
    const code = `v${build.version}${build.fault === null ? '' : ` with a ${build.fault}`}`;
    report.tell(`${this.name} loads ${site.name} ${code}${link === null ? '' : ` by ${link.name} (${link.role})`}`);
    this.#earlyCommit = stage.earlyCommits.draw(this.name);
    this.process.later(() => {
      this.#open(link)
        .then((group) => this.#identify(group))
        .then(
          (group) => this.#opened(group),
          (error: unknown) => this.#ended(error),
        );
    });
  }

  async #open(link: Link | null): Promise<SimGroup> {
    const { plan, id } = this.site;
    const host = await this.#tab.openHost();
    const options = {
      machine: machineOf(plan, this.build, this.#stage.report, this.browser.databases),
      server: this.#stage.server.addressOf(plan.serverName),
      outbox: plan.hasOutbox || undefined,
      minDurableCopies: plan.minDurableCopies,
      compression: plan.compression,
      snapshots: { newcomersSkipLog: plan.newcomersSkipLog },
      timing: this.browser.timing,
      earlyCommit: this.#earlyCommit,
      settings: { snapshots: { entries: plan.snapshotEntries, bytes: 4e6 } },
      waiting: ({ reason }: { readonly reason: string }) => void (this.waitsFor = reason),
    };
    const token = (): string => this.browser.user ?? '';
    if (link?.text === null && this.site.accounts !== null) {
      return discardingPreviousWork(host, () =>
        enterRoom(
          { ...options, name: plan.name, token },
          (action) => action(host),
          () => Promise.resolve(openByAccount),
        ),
      );
    }
    if (link?.text === null) return enterRoom({ ...options, name: plan.name }, (action) => action(host));
    if (link !== null) return joinByInvite({ ...options, invite: link.text }, (action) => action(host));
    if (id === null) return host.create(options.machine, signalingIn(options), options);
    const record = (await host.groups()).find(({ group }) => group === id);
    if (record === undefined) throw new RaftError('NO_SUCH_GROUP', 'this browser does not have the group');
    const withToken = { ...options, ...(this.#skipsSignIn && { token }) };
    return waitForState(await host.open(options.machine, record, withToken), options);
  }

  async #identify(group: SimGroup): Promise<SimGroup> {
    const { site, browser } = this;
    if (site.accounts === null) return group;
    this.#account = (await this.#tab.host?.groups())?.find((record) => record.group === group.id)?.account;
    if (this.#account !== undefined && !browser.users.includes(this.#account)) {
      this.#stage.report.fail('rights', `${this.name} is ${this.#account}, who has never signed in on that browser`);
    }
    if (this.#hasChangedHands) {
      site.losses.forget(browser.name);
      delete this.#visitor.closedAfter;
    }
    return group;
  }

  /** Whether a sign-in may have deleted what the browser had stored for another user, or for a guest. */
  get #hasChangedHands(): boolean {
    const { name, users } = this.browser;
    return users.length > (this.site.rights.hasGrantsFor(name) ? 0 : 1);
  }

  #opened(group: SimGroup): void {
    const { report } = this.#stage;
    const { site } = this;
    site.id ??= group.id;
    report.tell(`${this.name} has opened ${site.name}${group.me === null ? '' : ` as ${group.me.role}`}`);
    if (group.id !== site.id) report.fail('one-name', `${this.name} opened a second group named ${site.name}`);
    this.group = group;
    this.#checkVisible(group.state);
    this.#checkReopened(group);
    group.on('state', (state) => this.#checkVisible(state));
    this.#checkReplay(group);
    group.on('state', () => this.#checkReplay(group));
    group.on('stopped', (reason) => this.#ended(reason));
    group.on('halted', (reason) => this.#halted(reason));
    group.on('conflict', (conflict) => {
      const { code, message, rerun } = conflict;
      report.tell(`${this.name} reports ${code}: ${message}`);
      if (code === 'COPIED') this.#readReport(conflict);
      else if (rerun !== undefined) site.losses.reruns.reported(this.browser.name, rerun);
      else if (code === 'RECOVERED_TWICE' && this.#isLeftOut(message)) this.#rejoin();
      else report.fail('one-name', `${this.name} reports ${code} for ${site.name}`);
    });
    if (this.build.version === 2 && this.build.fault === null) void this.#upgrade(group);
  }

  /** Whether a conflict says that a recovery has left this browser out, and the model can explain why. */
  #isLeftOut(message: string): boolean {
    const { site, group } = this;
    if (group === null || site.ledger.rollbacks === 0 || this.isHosted) return false;
    if (message.includes('force-recovered elsewhere') && this.#visitor.mayBeRemoved) return true;
    // A known exception: this side has enabled access control, and has missed a recovery whose side has done so too.
    const hasMissedRecovery = [...site.recoveries].some((recovery) => !recoveriesOf(group).includes(recovery));
    const hasUpgraded =
      site.plan.accessControlFrom === 2 && group.control.replica().member.components.machine.version === 2;
    return hasMissedRecovery && hasUpgraded && site.mayUpgradeTwice;
  }

  #rejoin(): void {
    const { dice, report } = this.#stage;
    report.count('left out by a recovery');
    this.process.after(dice.duration(10, 1500), () => this.#stage.forgetAndRejoin(this));
  }

  /** Records the writes that an error lists: as commands in its cause, or by their ids in its message. */
  #readReport({ code, cause, message }: RaftError): void {
    const { losses } = this.site;
    const entries = Array.isArray(cause) ? (cause as readonly LogEntry<Proposal>[]) : [];
    const commands = entries.flatMap(({ command }) => (command === null ? [] : idOf(command)));
    const ids = new Set([...commands, ...losses.namedIn(message)]);
    if (ids.size > 0) this.#stage.report.tell(`${this.name}: ${code} lists ${[...ids].join(' ')}`);
    losses.reported(this.browser.name, ids);
    if (this.isWriter) losses.expectInLog(ids);
  }

  /** A member that was closed cleanly reopens with all that it had acknowledged, before it hears from any other. */
  #checkReopened(group: SimGroup): void {
    const { id = 0, outcome = 'unknown' } = this.#visitor.closedAfter ?? {};
    if (!isAcknowledged(outcome) || outcome.mayBeLost || group.status().member.halted !== null) return;
    this.#stage.report.count('reopened after a clean close');
    if (idsIn(group.state).includes(id)) return;
    this.#stage.report.fail('durability', `${this.name} reopened ${this.site.name} without its own write ${id}`);
  }

  /** Only an edited reducer explains a replay that reaches another state. */
  #checkReplay(group: SimGroup): void {
    const difference = group.status().member.replayDifference;
    if (difference !== undefined && !this.site.hasChangedReducer)
      this.#stage.report.fail('durability', `${this.name}: ${difference.message}`);
  }

  /** A tab keeps the group open after the errors that a faulty build explains. */
  #halted(reason: RaftError): void {
    const { code } = reason;
    const isExpected =
      code === 'DIVERGED' ? this.site.hasChangedReducer : code === 'MIGRATION_FAILED' && this.build.fault !== null;
    if (!isExpected) {
      this.#ended(reason);
      return;
    }
    this.#stage.report.tell(`${this.name} reports ${code}: ${reason.message}`);
    this.#stage.report.count(`page reported ${code}`);
    // A state that a withdrawn build has stored can win the comparison. The user then follows the error's advice.
    const isWithdrawn = [...this.#stage.pages].every(({ build }) => build.fault === null);
    if (isWithdrawn && reason.message.includes('reload the page')) {
      this.process.after(1000, () => this.#stage.reload(this));
    }
    // No rules that are still deployed reproduce such a state, so its user continues unless a peer repairs it (C36).
    this.process.after(10_000, () => {
      if (this.group?.status().member.replayDifference?.isRefused) this.group.acceptReplay().catch(() => undefined);
    });
  }

  /** Whether an upgrade could enable access control on a server that has missed a recovery, which it then rejects. */
  #maySplitServerOff(group: SimGroup): boolean {
    const { plan, isRecoveryImminent, hasUnseenRecovery, losses } = this.site;
    if (plan.accessControlFrom !== 2) return false;
    return isRecoveryImminent || (hasUnseenRecovery && !recoveriesOf(group).some((id) => id === losses.recovery));
  }

  async #upgrade(group: SimGroup): Promise<void> {
    if (this.group !== group) return;
    if (this.#maySplitServerOff(group)) {
      this.process.after(500, () => void this.#upgrade(group));
      return;
    }
    try {
      await group.upgrade({ timeoutMs: Infinity });
    } catch (error) {
      this.#stage.report.tell(`${this.name} cannot upgrade ${this.site.name}: ${String(error)}`);
      return;
    }
    if (this.site.upgrade?.mayBeLost === false) return;
    this.site.upgrade = this.acknowledge();
    this.#stage.report.count('upgrade');
    this.#stage.report.tell(`${this.name} has upgraded ${this.site.name}`);
  }

  #ended(error: unknown): void {
    const { report, dice } = this.#stage;
    const [code, message] = error instanceof RaftError ? [error.code, error.message] : [null, String(error)];
    if (code === 'CLOSED' && !this.#stage.pages.has(this)) return;
    const wasOpen = this.group !== null;
    this.group = null;
    this.waitsFor = `${code}: ${message}`;
    report.tell(`${this.name} stops with ${this.waitsFor}`);
    report.count(`page stopped with ${code}`);
    if (error instanceof RaftError && code === 'RECOVERED') this.#readReport(error);
    const hasUser = this.browser.user !== null;
    const fallsBack = this.#skipsSignIn && code !== null && refusals.includes(code);
    const signsInAgain =
      hasUser && (fallsBack || (code === 'REMOVED' && wasOpen) || (code === 'NOT_ALLOWED' && this.#hasChangedHands));
    // A device that an account has had cannot return to an invite.
    if (signsInAgain && code === 'NOT_ALLOWED') this.#visitor.link = this.site.nameLink;
    if (code !== null && refusals.includes(code) && !signsInAgain) this.isRefused = true;
    else if (signsInAgain || (code !== null && reasonsToReload.includes(code))) {
      this.process.after(dice.duration(10, 1500), () => this.#stage.reload(this));
    } else report.fail(code === 'ROOM_CONFLICT' ? 'one-name' : 'crash', `${this.name} stopped with ${this.waitsFor}`);
  }

  /** Without the right to read, a browser must not receive writes. */
  #checkVisible(state: State): void {
    const { ledger, name } = this.site;
    const last = idsIn(state).at(-1);
    if (last === undefined) return;
    if (this.site.ceilingOf(this.browser, ledger.proposedAt(last) - removalGraceMs) !== 'none') return;
    this.#stage.report.fail('rights', `${this.name} sees write ${last} to ${name} without the right to read it`);
  }

  /** Checks a right that the group has just confirmed, in a call that started at `since`. */
  checkRole(role: ModelRole, since: number, what: string): void {
    const { accounts, ledger, name } = this.site;
    if (this.group === null || !ledger.isCurrent(idsIn(this.group.state))) {
      // A generation that the server has left behind cannot know of later restrictions.
      if (!this.isHosted) return;
    }
    const user = this.group?.me?.id;
    const ceiling =
      user !== undefined && user === this.#account
        ? (accounts?.ceiling(user, since) ?? 'none')
        : this.site.ceilingOf(this.browser, since);
    if (ranks[role] <= ranks[ceiling]) return;
    this.#stage.report.fail('rights', `${this.name} ${what} in ${name}, but its role is at most ${ceiling}`);
  }

  get isHosted(): boolean {
    return this.group?.status().server?.isHosted === true;
  }

  /** Whether it has the group open, and has write access by any permissions that the server may know. */
  get isWriter(): boolean {
    const { group, browser, site } = this;
    const { user } = browser;
    if (group === null || group.control.replica().isReadOnly || this.#visitor.mayHaveOtherAccess === true) return false;
    return user === null || (!this.#hasChangedHands && site.accounts?.hasAlwaysWritten(user) === true);
  }

  get isVoter(): boolean {
    return this.group?.status().member.members.some(({ isSelf, kind }) => isSelf && kind === 'voter') === true;
  }

  /** Since when it has neither been frozen nor offline; in the future while it is. */
  get undisturbedSince(): number {
    return Math.max(this.process.stalledUntil, this.browser.computer.offlineUntil);
  }

  /** The status in one line, for the story. */
  describe(): string {
    if (this.group === null) return `has no group (${this.waitsFor})`;
    const { phase, noLeader, member, server } = this.group.status();
    const members = member.members.map(
      ({ id, kind, connected, isSelf }) => `${id.slice(0, 4)} ${kind}${isSelf ? ' self' : connected ? '' : ' away'}`,
    );
    const { role, term, applied, lastIndex, pending } = member;
    const leader = member.leader?.slice(0, 4);
    const facts = { phase, me: this.group.me?.role, role, term, leader, applied, lastIndex, pending, noLeader, server };
    return `${JSON.stringify(facts)} [${members.join(', ')}]`;
  }

  /** Records that the group has confirmed a change to this page just now. */
  acknowledge(): Acknowledgement {
    const { scheduler, server } = this.#stage;
    const { site, group } = this;
    const at = scheduler.now;
    const mayBeLost = group === null || !site.ledger.isCurrent(idsIn(group.state));
    const acknowledgement: Acknowledgement = { at, storedAt: null, isCopied: false, mayBeLost };
    if (!this.isHosted || mayBeLost) return acknowledgement;
    site.visitedAt = at;
    expectStored(this.#stage, acknowledgement, () => {
      site.kept ??= acknowledgement;
      site.isIndependent = !server.isNearLimit(site.bytes);
    });
    return acknowledgement;
  }

  /** Runs a call of the API in the tab. Resolves with null if there is no group, and never if the tab ends first. */
  call<Result>(action: (group: SimGroup) => Promise<Result>): Promise<Result | RaftError | null> {
    const attempt = async (): Promise<Result | RaftError | null> => {
      try {
        return this.group && (await action(this.group));
      } catch (error) {
        if (error instanceof RaftError) return error;
        throw error;
      }
    };
    return this.#tab.run(attempt);
  }

  /** Resolves with the write once it is acknowledged. */
  write(file = '', { maySubmit = true }: { readonly maySubmit?: boolean } = {}): Promise<Write | RaftError | null> {
    const { scheduler, report, server, earlyCommits } = this.#stage;
    const { site } = this;
    return this.call(async (group) => {
      const write = site.ledger.propose(this.browser.name, scheduler.now);
      report.tell(`${this.name} proposes write ${write.id} to ${site.name}`);
      try {
        const command = proposalOf(site.plan, this.build.version, write.id, file, this.#account);
        // Every other write asks for the outbox, as `submit` does.
        const isSubmitted = maySubmit && write.id % 2 === 0;
        const proposed = isSubmitted ? group.control.proposing.propose(command, {}, {}) : group.propose(command);
        if (site.plan.hasOutbox || isSubmitted) this.#expectDelivery(write, group);
        await proposed.catch(() => proposed.settled);
        const servers = server.groups.map(({ control }) => control.replica().member);
        earlyCommits.noteResult(group.control.replica().member, proposed.index, servers);
      } catch (error) {
        if (!(error instanceof RaftError)) throw error;
        write.outcome = error.outcome;
        if (error.code !== 'CLOSED' || error.outcome === 'not-done') write.isQueued = false;
        report.count(`write ${error.outcome}`);
        report.tell(`${this.name}: write ${write.id} is ${error.outcome} (${error.code}: ${error.message})`);
        throw error;
      }
      site.ledger.acknowledge(write, this.acknowledge());
      site.losses.acknowledge(receiptOf(group, write.id, this.browser.name));
      this.#lastAcknowledged = { ...write };
      report.count('write acknowledged');
      report.tell(`${this.name}: write ${write.id} is acknowledged${this.isHosted ? ', and the server leads' : ''}`);
      this.checkRole('editor', write.proposedAt, `made write ${write.id}`);
      return write;
    });
  }

  /** A command that is still pending after a moment is in the outbox, and must arrive even if the tab ends. */
  #expectDelivery(write: Write, group: SimGroup): void {
    const { ledger, deployed, mayRejectWriters } = this.site;
    const { outboxEpoch } = ledger;
    const mayBeRejected =
      deployed !== 1 ||
      this.build.fault !== null ||
      mayRejectWriters ||
      this.#hasChangedHands ||
      group.me?.role === 'reader';
    if (mayBeRejected || !this.#isOnlyTab || !ledger.isCurrent(idsIn(group.state))) return;
    this.process.after(queuedWithinMs, () => {
      write.isQueued = write.outcome === 'unknown' && group.pending.length > 0 && ledger.outboxEpoch === outboxEpoch;
    });
  }

  /** Makes a linearizable read, and checks the state and the role that it returns. */
  read(mustBeCurrent = false): Promise<readonly number[] | RaftError | null> {
    const { scheduler, report } = this.#stage;
    const { site, browser } = this;
    return this.call(async (group) => {
      const startedAt = scheduler.now;
      const runsMember = group.status().member.members.some(({ isSelf }) => isSelf);
      const isDrained = this.#isOnlyTab && runsMember && group.pending.length === 0;
      const sent = isDrained ? site.ledger.undelivered(browser.name, []) : [];
      const { value: ids } = await group.read(idsIn);
      report.count('read');
      report.tell(`${this.name} reads ${ids.join(' ')}`);
      const lost = site.ledger.undelivered(browser.name, ids).find((id) => sent.includes(id));
      if (lost !== undefined)
        report.fail('durability', `write ${lost} has vanished from the outbox of ${browser.name}`);
      site.ledger.checkRead(this.name, startedAt, ids, mustBeCurrent);
      if (site.ledger.rollbacks === 0) site.table?.checkAgainst(ids);
      const { role = 'reader' } = group.me ?? {};
      // A removed voter has no role, and serves reads until it is demoted (P17). They must contain no later write.
      const since = group.me === null ? Math.min(startedAt, site.ledger.proposedAt(ids.at(-1) ?? 0)) : startedAt;
      this.checkRole(role in ranks ? (role as ModelRole) : 'editor', since, `read as ${role}`);
      const acknowledgement = this.acknowledge();
      if (this.#visitor.admission?.mayBeLost !== false) this.#visitor.admission = acknowledgement;
      const overused = site.rights.admit(browser.name, acknowledgement);
      if (overused !== null) report.fail('rights', `the single-use ${overused.name} has admitted two browsers`);
      return ids;
    });
  }

  /** A page that is left says goodbye in its last event. A frozen one is discarded without it. */
  close(manner: CloseManner): void {
    const { process } = this;
    this.#stage.report.tell(`${this.name} ${manner}`);
    if (manner === 'crashes' || process.isStalled) {
      this.browser.crash(process);
      return;
    }
    if (this.#isOnlyTab && this.#lastAcknowledged !== null) this.#visitor.closedAfter = this.#lastAcknowledged;
    this.#tab.leave();
  }
}
