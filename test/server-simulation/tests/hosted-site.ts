/** A simulated server with the settings of `hostingWorker`, and pages that write to its groups. */
import assert from 'node:assert/strict';
import type { Group } from '../../../src/group/group.ts';
import type { SnapshotPolicy } from '../../../src/host/snapshots-option.ts';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import { decodeInvite, signalingOf } from '../../../src/identity/invite.ts';
import type { MachineDefinition } from '../../../src/machine/machine.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import type { ServerDeps } from '../../../src/server/hosting/groups/server-deps.ts';
import type { ServerSettings } from '../../../src/server/hosting/catalog/server-settings.ts';
import { Dice } from '../../../toolkit/world/dice.ts';
import type { Scheduler } from '../../../toolkit/world/scheduler.ts';
import { Browser } from '../browser.ts';
import { dayMs } from '../plan.ts';
import { Report } from '../report.ts';
import { SimServer } from '../server.ts';
import { Network } from '../world/pipes.ts';
import { SimWebRtc } from '../world/webrtc.ts';
import { Tab } from './simulated-tab.ts';

type State = Readonly<Record<string, string>>;
/** Sets the text of a card, and returns a result of the given size. */
type Command = readonly [card: string, text: string, resultBytes: number];
export type Board = Group<State, Command, string>;

export interface SiteInit {
  readonly settings: Pick<ServerSettings, 'maxGroupBytes'> &
    Partial<Pick<ServerSettings, 'maxMemoryBytes' | 'closeAfterMs' | 'compaction' | 'sharesSizeLimit'>>;
  readonly hasAccessControl?: boolean;
  readonly compression?: boolean;
  readonly snapshots?: SnapshotPolicy;
}

const definition = {
  name: 'board',
  initial: {},
  apply: (state: State, [card, text, resultBytes]: Command) => ({
    state: { ...state, [card]: text },
    result: 'x'.repeat(resultBytes),
  }),
};

export class Page {
  readonly tab: Tab;
  readonly board: Board;

  constructor(tab: Tab, board: Board) {
    this.tab = tab;
    this.board = board;
  }

  get isLedByServer(): boolean {
    const { server, member } = this.board.status();
    return server?.isHosted === true && member.role === 'follower' && member.leader !== null;
  }

  write(card: string, bytes: number, resultBytes = 0): Promise<string> {
    const command = [card, 'x'.repeat(bytes), resultBytes] as const;
    return this.tab.run(() => this.board.propose(command, { timeoutMs: Infinity }));
  }

  /** Leaves in the log what a number of visits do: a session each, with its last result. Reconnecting is slower. */
  async visit(visits: number, resultBytes: number): Promise<void> {
    for (let visit = 0; visit < visits; visit++) {
      await this.write('visited', 1, resultBytes);
      this.board.control.replica().member.components.proposals.continueSession(0);
    }
  }
}

export class HostedSite {
  readonly scheduler: Scheduler;
  readonly server: SimServer;
  readonly #network: Network;
  readonly #machine: MachineDefinition<State, Command, string>;
  readonly #options: { readonly compression: boolean; readonly snapshots: SnapshotPolicy };

  constructor(scheduler: Scheduler, { settings, hasAccessControl, compression = false, snapshots = {} }: SiteInit) {
    const usual = { closeAfterMs: 10_000, forgetAfterMs: null, backupEveryMs: dayMs, backupsKept: 1, keepsVote: true };
    const plan = { ...usual, compaction: { entries: 1000, trailingEntries: 100 }, ...settings };
    this.scheduler = scheduler;
    this.#network = new Network(scheduler, new Dice(1, 1));
    this.server = new SimServer(this.#network, plan, new Report(() => scheduler.now));
    this.#machine = hasAccessControl ? defineMachine({ ...definition, may: 'editor' }) : defineMachine(definition);
    this.#options = { compression, snapshots };
  }

  get deps(): ServerDeps {
    return this.server.run?.namespaces?.find('')?.core.deps ?? assert.fail('the namespace is closed');
  }

  async until(holds: () => boolean, timeoutMs = 150_000): Promise<void> {
    const hasHeld = await this.scheduler.until(holds, timeoutMs);
    assert(hasHeld, `timed out until ${String(holds)}: ${this.server.describe()}\n${this.server.journal.join('\n')}`);
  }

  linesWith(text: string): readonly string[] {
    return this.server.journal.filter((line) => line.includes(text));
  }

  async #newTab(): Promise<Tab> {
    await this.server.untilServing();
    return new Tab(new Browser('', await makeIdentity(), this.server, new SimWebRtc(this.#network), false));
  }

  async create(): Promise<Page> {
    const tab = await this.#newTab();
    const address = signalingOf(this.server.address);
    return new Page(tab, await tab.run((host) => host.create(this.#machine, address, this.#options)));
  }

  async createHosted(): Promise<Page> {
    const page = await this.create();
    await this.until(() => page.isLedByServer);
    return page;
  }

  /** Opens a group in a new browser. */
  async join(invite: string): Promise<Page> {
    const tab = await this.#newTab();
    return new Page(tab, await tab.run((host) => host.join(this.#machine, decodeInvite(invite), this.#options)));
  }

  restart(): Promise<unknown> {
    return this.server.whileDown(() => Promise.resolve());
  }
}
