/** The participants of a run of the plan `personal-links`: one group with roles, its users' pages, and its server. */
import assert from 'node:assert/strict';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import { hostOf } from '../../../src/ids.ts';
import { Dice } from '../../../toolkit/world/dice.ts';
import { Scheduler } from '../../../toolkit/world/scheduler.ts';
import { Browser } from '../browser.ts';
import { drawRegion } from '../model/readings.ts';
import { PlainSignaling } from '../plain-signaling.ts';
import { noSizeLimit } from '../plan.ts';
import { Report } from '../report.ts';
import { SimServer } from '../server.ts';
import { Network } from '../world/pipes.ts';
import { SimWebRtc } from '../world/webrtc.ts';
import { type Build, currentBuild } from './builds.ts';
import { type ClubGroup, ClubPage } from './club-page.ts';
import { Register, type User } from './register.ts';

export const patienceMs = 120_000;
export const backupEveryMs = 8000;

export class Club {
  readonly scheduler: Scheduler = new Scheduler();
  readonly report: Report = new Report(() => this.scheduler.now);
  readonly register: Register;
  /** The build that creates the group. A group of today's release is sealed at once. */
  readonly firstBuild: Build;
  readonly dice: Dice;
  readonly releasedBuild: Build;
  /** Null for even seeds, which have only a signaling server. */
  readonly server: SimServer | null;
  /** The page of each member's current browser. */
  readonly pages: Set<ClubPage> = new Set();
  readonly #service: SimServer | PlainSignaling;
  readonly #webRtc: SimWebRtc;
  #browsers = 0;

  constructor(seed: number, releasedBuild: Build) {
    const network = new Network(this.scheduler, new Dice(seed, 2));
    const limits = { closeAfterMs: 10_000, forgetAfterMs: null, maxGroupBytes: noSizeLimit };
    const plan = { ...limits, backupEveryMs, backupsKept: 50, keepsVote: true };
    this.dice = new Dice(seed, 1);
    this.releasedBuild = releasedBuild;
    this.firstBuild = seed % 6 < 4 ? releasedBuild : currentBuild;
    this.register = new Register(this.report, this.firstBuild === releasedBuild);
    this.server = seed % 2 === 1 ? new SimServer(network, plan, this.report) : null;
    this.#service = this.server ?? new PlainSignaling(network);
    this.#webRtc = new SimWebRtc(network);
  }

  /** The page of the only owner. */
  get owner(): ClubPage {
    return this.pick(({ user }) => user.role === 'owner');
  }

  get online(): readonly ClubPage[] {
    return [...this.pages].filter(({ isLoaded }) => isLoaded);
  }

  /** Whether a page that is online has applied the lockout. */
  get hasLockout(): boolean {
    return this.online.some(
      ({ build, group }) =>
        build === currentBuild && group?.control.replica().member.components.machine.sealing.hasLockout,
    );
  }

  pick(fits: (page: ClubPage) => boolean): ClubPage {
    return this.dice.pick([...this.pages].filter(fits)) ?? assert.fail('no page fits');
  }

  /** Returns a closed page in a new browser. */
  async newBrowser(user: User, build: Build = currentBuild): Promise<ClubPage> {
    const { dice, server, report } = this;
    const identity = await makeIdentity();
    const name = `${user.name}${++this.#browsers}`;
    const browser = new Browser(name, identity, this.#service, this.#webRtc, server === null || dice.chance(0.6));
    browser.library = build;
    browser.region = drawRegion(dice);
    browser.computer.latencyMs = dice.duration(3, 60);
    report.tell(
      `${name} is ${identity.host}${build === currentBuild ? '' : ', on the previous release'}${browser.hasWebRtc ? '' : ', without WebRTC'}`,
    );
    const address = server === null ? { signaling: this.#service.address } : { server: server.address };
    return new ClubPage({
      user,
      browser,
      build,
      report,
      options: { ...address, outbox: dice.chance(0.4) || undefined, earlyCommit: dice.chance(0.5) ? undefined : false },
    });
  }

  /** The browser never opens again. */
  lose(page: ClubPage): void {
    page.close(this.dice.pick(['leaves', 'crashes']));
    this.pages.delete(page);
  }

  async expectThat(holds: () => boolean, problem: string): Promise<void> {
    if (await this.scheduler.until(holds, patienceMs)) return;
    this.report.fail('liveness', [problem, ...this.online.map((page) => `${page.name} ${page.describe()}`)].join('\n'));
  }

  /** Makes a call that must succeed. Resolves outside the page's process, which the caller may then end. */
  async expectCall<Result>(
    page: ClubPage,
    what: string,
    action: (group: ClubGroup) => Promise<Result>,
  ): Promise<Result> {
    const fail = (why: unknown): void => this.report.fail('liveness', `${page.name} cannot ${what}: ${String(why)}`);
    const cancel = this.scheduler.director.after(patienceMs, () => fail('the call does not end'));
    const result = page.call(action).finally(cancel);
    await result.catch(fail);
    await this.scheduler.sleep(0);
    return result;
  }

  async #propose({ name, user }: ClubPage, group: ClubGroup): Promise<void> {
    const text = this.register.newCommand(user);
    await group.propose(text, { timeoutMs: patienceMs });
    this.register.acknowledge(text);
    this.report.tell(`${name}: ${text} is acknowledged`);
  }

  write(page: ClubPage): Promise<void> {
    return this.expectCall(page, 'write', (group) => this.#propose(page, group));
  }

  /** Begins a write that may meet a fault. */
  startWrite(page: ClubPage): void {
    page.call((group) => this.#propose(page, group)).catch(() => this.report.count('write failed'));
  }

  /** Whether the pages follow one leader, and no absent browser has a vote. */
  areSettled(pages: readonly ClubPage[]): boolean {
    const leader = pages[0]?.group?.status().member.leader ?? null;
    const hosts = pages.map(({ init }) => init.browser.identity.host);
    return pages.every(({ group }) => {
      if (group === null || leader === null) return false;
      const { phase, member, server, quorum } = group.status();
      if (phase !== 'running' || member.leader !== leader || !quorum.reached || group.pending.length > 0) return false;
      if (this.server !== null) return server?.isHosted === true && !hosts.includes(hostOf(leader));
      const voters = member.members.filter(({ kind }) => kind === 'voter');
      return voters.length >= (pages.length < 3 ? 1 : 3) && voters.every(({ id }) => hosts.includes(hostOf(id)));
    });
  }

  settle(): Promise<void> {
    return this.expectThat(() => this.areSettled(this.online), 'the pages do not settle on a leader');
  }

  /** Opens the closed pages, at random intervals. */
  async reopenAll(): Promise<void> {
    while (this.online.length < this.pages.size) {
      this.pick(({ isLoaded }) => !isLoaded).reopen();
      await this.scheduler.sleep(this.dice.duration(5, 3000));
    }
  }

  /** Compares what a page reads with the model. */
  #read(page: ClubPage): Promise<void> {
    const { register } = this;
    return this.expectCall(page, 'read', async (group) => {
      const expected = register.acknowledged;
      const { value } = await group.read((notes) => notes, { timeoutMs: patienceMs });
      register.checkNotes(page.name, value, expected);
      register.checkUsers(page.name, group.users.list);
    });
  }

  /** Brings all members online, and compares what each reads with the model. */
  async check(): Promise<void> {
    await this.reopenAll();
    await this.settle();
    for (const page of this.pages) await this.#read(page);
    this.report.count('reunion');
  }
}
