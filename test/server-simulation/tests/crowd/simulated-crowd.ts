/** The group behind a `Crowd`: real hosts with the real mesh on simulated networks. It runs in `worker.ts`. */
import { enterRoom } from '../../../../src/features/rooms/enter-room.ts';
import type { Group } from '../../../../src/group/group.ts';
import type { Host } from '../../../../src/host/host.ts';
import { joinByInvite } from '../../../../src/host/public-api.ts';
import { makeIdentity } from '../../../../src/identity/host-keys.ts';
import { signalingOf } from '../../../../src/identity/invite.ts';
import { defineMachine } from '../../../../src/machine/define/reducer.ts';
import { PlainSignaling } from '../../plain-signaling.ts';
import { dayMs, noSizeLimit, type ServerPlan } from '../../plan.ts';
import { Report } from '../../report.ts';
import { SimServer } from '../../server.ts';
import { Dice } from '../../../../toolkit/world/dice.ts';
import { useGlobals } from '../../world/globals.ts';
import { Network } from '../../world/pipes.ts';
import { Scheduler } from '../../../../toolkit/world/scheduler.ts';
import { SimWebRtc } from '../../world/webrtc.ts';
import { Tab } from '../simulated-tab.ts';
import { commandIntervalMs, type Counts } from './counts.ts';
import { MeteredBrowser } from './metered-browser.ts';

export interface CrowdPlan {
  /** Hosts the group on a server, with these changes to its plan. Default: signaling only. */
  readonly server?: Partial<ServerPlan>;
  /** Whether each page sets the presence value `{ page: NUMBER }` when it has joined. */
  readonly hasPresence?: boolean;
  /** The name by which each page finds the group. Default: the first page creates it, and the others get its invite. */
  readonly room?: string;
  /** Default: 1. */
  readonly seed?: number;
}

type Counter = Group<number, string, number>;

export interface PageView {
  readonly isOpen: boolean;
  /** The number of commands that the page has applied. */
  readonly state: number;
  readonly isLeader: boolean;
  readonly isVoter: boolean;
  /** Whether the page knows that its server hibernates. */
  readonly isHibernating: boolean;
  /** The presence values of the other pages. */
  readonly presence: readonly unknown[];
  readonly openConnections: number;
  /** Since the page was opened. */
  readonly counts: Counts;
}

interface Page {
  readonly browser: MeteredBrowser;
  readonly tab: Tab;
  readonly group: Counter;
  isOpen: boolean;
}

const machine = defineMachine({
  name: 'counter',
  initial: 0,
  apply: (count: number, _command: string) => ({ state: count + 1, result: count + 1 }),
});

const usualServer: ServerPlan = {
  closeAfterMs: 1000,
  forgetAfterMs: null,
  backupEveryMs: dayMs,
  backupsKept: 1,
  keepsVote: true,
  maxGroupBytes: noSizeLimit,
  // Takes effect only with `hibernateAfterMs`.
  hibernatesInNode: true,
};

const latencyMs = 10;
/** How long a call on a page may take, in virtual time. */
const callLimitMs = 120_000;

/** Pages are numbered from 0, in the order of their arrival. A closed page keeps its number. */
export class SimulatedCrowd {
  readonly scheduler: Scheduler = new Scheduler();
  readonly #plan: CrowdPlan;
  readonly #server: SimServer | PlainSignaling;
  readonly #webRtc: SimWebRtc;
  readonly #pages: Page[] = [];

  constructor(plan: CrowdPlan) {
    const { scheduler } = this;
    const { server, seed = 1 } = plan;
    useGlobals(scheduler, new Dice(seed, 0));
    const network = new Network(scheduler, new Dice(seed, 1));
    const report = new Report(() => scheduler.now);
    this.#plan = plan;
    this.#server = server ? new SimServer(network, { ...usualServer, ...server }, report) : new PlainSignaling(network);
    this.#webRtc = new SimWebRtc(network);
  }

  async grow(size: number): Promise<void> {
    if (this.#server instanceof SimServer) await this.#server.untilServing();
    while (this.#openPages.length < size) {
      const browser = new MeteredBrowser(await makeIdentity(), this.#server, this.#webRtc);
      browser.computer.latencyMs = latencyMs;
      const tab = new Tab(browser);
      const group = await this.#run(tab, (host) => this.#openGroup(host));
      const page = this.#pages.push({ browser, tab, group, isOpen: true }) - 1;
      if (this.#plan.hasPresence === true) await this.setPresence(page, { page });
    }
  }

  #openGroup(host: Host): Promise<Counter> {
    const [first] = this.#pages;
    const { address } = this.#server;
    const { room: name, server } = this.#plan;
    if (name !== undefined)
      return enterRoom({ machine, name, create: true, [server ? 'server' : 'signaling']: address }, (action) =>
        action(host),
      );
    if (first !== undefined) return joinByInvite({ machine, invite: first.group.invite }, (action) => action(host));
    return host.create(machine, this.#server instanceof SimServer ? signalingOf(address) : address);
  }

  sleep(milliseconds: number): Promise<void> {
    return this.scheduler.sleep(milliseconds);
  }

  async propose(page: number): Promise<number> {
    const { tab, group } = this.#page(page);
    const start = this.scheduler.now;
    await this.#run(tab, () => group.propose('+1'));
    return this.scheduler.now - start;
  }

  async proposeEverySecond(commands: number): Promise<void> {
    const writers = this.#openPages;
    for (let i = 0; i < commands; i++) {
      await Promise.all([this.propose(writers[i % writers.length] ?? 0), this.sleep(commandIntervalMs)]);
    }
  }

  setPresence(page: number, value: unknown): Promise<void> {
    const { tab, group } = this.#page(page);
    return this.#run(tab, () => {
      group.presence.set(value);
      return Promise.resolve();
    });
  }

  async close(page: number): Promise<void> {
    const closing = this.#page(page);
    closing.isOpen = false;
    await closing.tab.close();
    // The tab exits in its next event.
    await this.sleep(0);
  }

  crash(page: number): void {
    const crashing = this.#page(page);
    crashing.isOpen = false;
    crashing.tab.crash();
  }

  async stopServer(manner: 'shutdown' | 'crash'): Promise<void> {
    const { run } = this.#hostingServer;
    if (manner === 'crash') run?.process.exit();
    else run?.terminate();
    await this.scheduler.until(() => run?.process.isAlive !== true, callLimitMs);
  }

  startServer(): Promise<void> {
    return this.#hostingServer.untilServing();
  }

  pages(): Promise<PageView[]> {
    // A page reads its clock for its status, so the view of an open page is made in that page's process.
    const views = this.#pages.map((page) => {
      const view = (): Promise<PageView> => Promise.resolve(viewOf(page));
      return page.isOpen ? page.tab.run(view) : view();
    });
    return Promise.all(views);
  }

  get #hostingServer(): SimServer {
    if (this.#server instanceof SimServer) return this.#server;
    throw new Error('the plan has no server');
  }

  get #openPages(): number[] {
    return this.#pages.flatMap(({ isOpen }, page) => (isOpen ? page : []));
  }

  #page(number: number): Page {
    const page = this.#pages[number];
    if (page?.isOpen !== true) throw new RangeError(`page ${number} is not open`);
    return page;
  }

  #run<Result>(tab: Tab, action: (host: Host) => Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      const cancel = this.scheduler.director.after(callLimitMs, () => reject(new Error('a call on a page hangs')));
      void tab.run(action).then(resolve, reject).finally(cancel);
    });
  }
}

function viewOf({ browser, group, isOpen }: Page): PageView {
  const { member, server } = group.status();
  return {
    isOpen,
    state: group.state,
    isLeader: isOpen && member.role === 'leader',
    isVoter: group.members.list.some(({ id, kind }) => id === group.memberId && kind === 'voter'),
    isHibernating: server?.isHibernating === true,
    presence: group.presence.others.map(({ value }) => value),
    openConnections: browser.openConnections,
    counts: browser.counts,
  };
}
