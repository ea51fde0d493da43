/** The participants of a run of the plan `releases`: one group, its application, its browsers and its server. */
import type { Configuration } from '../../../src/core/types.ts';
import type { RaftError } from '../../../src/errors.ts';
import type { Host } from '../../../src/host/host.ts';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import { Dice } from '../../../toolkit/world/dice.ts';
import { Scheduler } from '../../../toolkit/world/scheduler.ts';
import { EarlyCommitMix } from '../early-commit-mix.ts';
import { PlainSignaling } from '../plain-signaling.ts';
import { dayMs, noSizeLimit } from '../plan.ts';
import { Report } from '../report.ts';
import { exited, serverUrl } from '../server-process.ts';
import { SimServer } from '../server.ts';
import { Network } from '../world/pipes.ts';
import { SimWebRtc } from '../world/webrtc.ts';
import { Ledger, type ListGroup } from './ledger.ts';
import { type Build, Project, type ProjectPlan, type Spread } from './project.ts';
import { Visit } from './visit.ts';
import { WatchedBrowser } from './watched-browser.ts';

export interface TeamPlan extends ProjectPlan {
  /** `host` stores a group that a page has created. A `backend` creates the group, and is deployed with the pages. */
  readonly server: 'signaling' | 'host' | 'backend';
  readonly hasOutbox: boolean;
  /** Entries between two snapshots. */
  readonly snapshotEntries: number;
}

type AccessChange = { readonly kind: 'removal'; readonly browser: WatchedBrowser } | { readonly kind: 'revocation' };

/** How long tabs get to open the group, to upgrade it, or to write. */
export const settleMs = 60_000;
/** How long a link that was cut can still look open. */
const deadLinkMs = 15_000;

const servers = ['signaling', 'host', 'backend'] as const;
const spreads: readonly Spread[] = ['none', 'all', 'some'];
const names = ['Ann', 'Bo', 'Cy', 'Di', 'Ed', 'Flo', 'Gus', 'Hal', 'Ida', 'Jo'];
const backendName = 'the backend';
const namespace = 'list';

/** Nine consecutive seeds have every combination of server and access control. */
const planOf = (seed: number, dice: Dice): TeamPlan => ({
  server: servers[seed % 3] ?? 'signaling',
  may: spreads[Math.floor(seed / 3) % 3] ?? 'none',
  due: dice.pick(spreads) ?? 'none',
  isAdopted: dice.chance(0.4),
  hasOutbox: dice.chance(0.4),
  snapshotEntries: dice.pick([4, 12, 10_000]),
});

export class Team {
  readonly scheduler: Scheduler = new Scheduler();
  readonly report: Report = new Report(() => this.scheduler.now);
  readonly ledger: Ledger = new Ledger(this.report);
  readonly dice: Dice;
  readonly plan: TeamPlan;
  readonly project: Project;
  /** Null if there is only a signaling server. */
  readonly server: SimServer | null;
  readonly browsers: WatchedBrowser[] = [];
  readonly visits: Set<Visit> = new Set();
  /** The build that a page gets if it loads now, and that the backend runs. */
  deployed: Build;
  /** The link for newcomers. Null until the group exists. */
  invite: string | null = null;
  /** The change that an owner has started, until it is known to be done. */
  accessChange: AccessChange | null = null;
  #lastCutAt = -Infinity;
  readonly #address: SimServer | PlainSignaling;
  readonly #webRtc: SimWebRtc;
  readonly #earlyCommits: EarlyCommitMix;

  constructor(seed: number) {
    const network = new Network(this.scheduler, new Dice(seed, 2));
    this.dice = new Dice(seed, 1);
    this.plan = planOf(seed, this.dice);
    this.report.tell(`plan: ${JSON.stringify(this.plan)}`);
    this.project = new Project(this.plan, new Dice(seed, 3), this.report);
    this.deployed = this.project.first;
    this.#earlyCommits = new EarlyCommitMix(seed, this.report);
    this.#webRtc = new SimWebRtc(network);
    this.server = this.plan.server === 'signaling' ? null : this.#newServer(network);
    this.#address = this.server ?? new PlainSignaling(network);
  }

  #newServer(network: Network): SimServer {
    const { dice, plan, report } = this;
    const limits = { closeAfterMs: dice.pick([1000, 30_000]), forgetAfterMs: null, maxGroupBytes: noSizeLimit };
    const compaction = { entries: 2 * plan.snapshotEntries, trailingEntries: 0 };
    // If a page leads when access control starts, a backend needs a role from an owner, with or without releases.
    const keepsVote = dice.chance(0.6) || (plan.server === 'backend' && plan.may === 'some');
    const settings = { ...limits, compaction, keepsVote, backupEveryMs: dayMs, backupsKept: 1 };
    const server = new SimServer(network, settings, report);
    if (plan.server === 'backend') server.machineOf = () => this.deployed.machine;
    return server;
  }

  async newBrowser(): Promise<WatchedBrowser> {
    const name = names[this.browsers.length] ?? `Visitor${this.browsers.length}`;
    const browser = new WatchedBrowser(name, await makeIdentity(), this.#address, this.#webRtc, true);
    browser.computer.latencyMs = this.dice.duration(3, 60);
    browser.link = this.invite;
    this.browsers.push(browser);
    return browser;
  }

  /** The browsers that have access, or a valid link. */
  get users(): readonly WatchedBrowser[] {
    return this.browsers.filter(({ name }) => !this.ledger.outsiders.has(name));
  }

  get outsiders(): readonly WatchedBrowser[] {
    return this.browsers.filter(({ name }) => this.ledger.outsiders.has(name));
  }

  get working(): readonly Visit[] {
    return [...this.visits].filter(({ isWorking }) => isWorking);
  }

  /** A working tab of the founder, if that user is an owner. */
  get owner(): Visit | undefined {
    return this.working.find(({ browser, group }) => browser === this.browsers[0] && group?.me?.role === 'owner');
  }

  /** The tab that is the Raft leader of the latest term, whatever its status says. */
  get leader(): Visit | undefined {
    const visits = [...this.visits];
    const term = Math.max(...visits.map(({ member }) => member?.term ?? 0));
    return visits.find(({ member }) => member?.components.raft.role === 'leader' && member.term === term);
  }

  /** The latest configuration that any tab knows. */
  get configuration(): Configuration | undefined {
    const known = [...this.visits].flatMap(({ member }) => member?.configuration ?? []);
    return known.sort((one, other) => other.version - one.version)[0];
  }

  /** The time at which the last tab is no longer frozen, and the last browser no longer offline. */
  get faultsEndAt(): number {
    const freezes = [...this.visits].map(({ tab }) => tab.process.stalledUntil);
    return Math.max(...freezes, ...this.browsers.map(({ computer }) => computer.offlineUntil));
  }

  /** Whether every link between tabs that looks open delivers its messages. */
  get isCalm(): boolean {
    return this.scheduler.now >= Math.max(this.faultsEndAt, this.#lastCutAt + deadLinkMs);
  }

  /** Prevents direct links between two browsers, until `repairLinks`. */
  cut(one: WatchedBrowser, other: WatchedBrowser): void {
    this.report.tell(`the link between ${one.name} and ${other.name} is cut`);
    this.#webRtc.cuts.add([one.computer, other.computer]);
    this.#lastCutAt = this.scheduler.now;
  }

  /** Returns whether any link was cut. */
  repairLinks(): boolean {
    const { cuts } = this.#webRtc;
    if (cuts.size === 0) return false;
    this.report.tell('the links are repaired');
    cuts.clear();
    return true;
  }

  visitsOf(browser: WatchedBrowser): readonly Visit[] {
    return [...this.visits].filter((visit) => visit.browser === browser);
  }

  load(browser: WatchedBrowser, build: Build = this.deployed): Visit {
    if (this.visitsOf(browser).length > 0) this.report.count('second tab');
    const visit = new Visit(this, browser, build);
    this.visits.add(visit);
    return visit;
  }

  reload(visit: Visit, build: Build = this.deployed): Visit {
    visit.close('leaves');
    return this.load(visit.browser, build);
  }

  /** Opens the group in a tab. The first tab creates it, unless the backend has. */
  async enter(host: Host, { name, browser, build: { machine } }: Visit): Promise<ListGroup> {
    const { plan, server } = this;
    const options = {
      ...(server && { server: server.addressOf(plan.server === 'backend' ? namespace : '') }),
      outbox: plan.hasOutbox || undefined,
      earlyCommit: this.#earlyCommits.draw(name),
      settings: { snapshots: { entries: plan.snapshotEntries, bytes: 4e6 }, raft: { trailingEntries: 2 } },
    };
    if (browser.link !== null) return host.join(machine, browser.link, options);
    const group = await host.create(machine, serverUrl, options);
    this.invite = group.invite;
    browser.link = group.invite;
    return group;
  }

  /** Runs a request handler of the deployed backend. Resolves with whether it has succeeded. */
  async inBackend(handler: (group: ListGroup, build: Build) => Promise<RaftError | null>): Promise<boolean> {
    const { deployed: build } = this;
    const result = await this.server?.serving?.request(async (backend) => {
      const group = await backend.open({ name: namespace, machine: build.machine });
      try {
        this.invite ??= group.invite;
        await group.upgrade();
        return (await handler(group, build)) ?? true;
      } finally {
        group.close();
      }
    });
    if (result instanceof Error && result !== exited) this.ledger.failed(backendName, 'a request', result);
    return result === true;
  }

  writeInBackend(): Promise<boolean> {
    return this.inBackend((group, build) => this.ledger.write(backendName, group, build, 20_000));
  }

  readInBackend(): Promise<boolean> {
    return this.inBackend((group) => this.ledger.read(backendName, group).then(() => null));
  }

  /** Serves another build from now on. Open tabs keep theirs, and a backend restarts. */
  async deploy(build: Build): Promise<void> {
    const { server, report, scheduler } = this;
    report.tell(`${build.label} is deployed`);
    if (server === null || this.plan.server !== 'backend') {
      this.deployed = build;
      return;
    }
    const { run } = server;
    run?.terminate();
    await scheduler.until(() => run?.process.isAlive !== true, 30_000);
    this.deployed = build;
    await server.untilServing();
    void this.writeInBackend();
  }

  async expectThat(holds: () => boolean, problem: string): Promise<void> {
    if (!(await this.scheduler.until(holds, settleMs))) this.report.fail('liveness', `${problem}\n${this.describe()}`);
  }

  async expectToWrite(visit: Visit, when: string): Promise<void> {
    await this.expectThat(() => visit.group !== null, `${visit.name} cannot open the group ${when}`);
    if (!visit.hasVote) this.report.count('write of a learner');
    const error = await visit.write(settleMs);
    if (error !== null) this.report.fail('liveness', `${visit.name} cannot write ${when}\n${this.describe()}`);
  }

  /** Checks that the group gets the release of a tab, which then writes and reads. */
  async expectToWork(visit: Visit): Promise<void> {
    const { version } = visit.build.machine;
    await this.expectThat(() => visit.isHalted || visit.groupVersion === version, `${visit.name} is not upgraded`);
    if (visit.isHalted) this.report.fail('liveness', `${visit.name} has halted, although it has all releases`);
    await this.expectToWrite(visit, 'with the latest release');
    await visit.read();
  }

  describe(): string {
    const pages = [...this.visits].map((visit) => visit.describe());
    return [...pages, ...(this.server ? [`the server has ${this.server.describe()}`] : [])].join('\n');
  }
}
