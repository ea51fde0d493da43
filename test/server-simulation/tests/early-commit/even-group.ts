/** A group of real hosts, in which any two computers are exactly one `roundTripMs` apart. It uses the public API. */
import assert from 'node:assert/strict';
import type { Group } from '../../../../src/group/group.ts';
import type { OpeningOptions } from '../../../../src/host/opening-options.ts';
import { joinByInvite } from '../../../../src/host/public-api.ts';
import { makeIdentity } from '../../../../src/identity/host-keys.ts';
import { signalingOf } from '../../../../src/identity/invite.ts';
import type { MachineDefinition } from '../../../../src/machine/machine.ts';
import { defineMachine } from '../../../../src/machine/define/reducer.ts';
import type { Backend } from '../../../../src/server/backend/backend.ts';
import type { MemoryDatabase } from '../../../../src/storage/memory.ts';
import { Dice } from '../../../../toolkit/world/dice.ts';
import type { Scheduler } from '../../../../toolkit/world/scheduler.ts';
import { Device } from '../../people/device.ts';
import { PlainSignaling } from '../../plain-signaling.ts';
import { dayMs, noSizeLimit } from '../../plan.ts';
import { Report } from '../../report.ts';
import { SimServer } from '../../server.ts';
import { Tab } from '../../tab.ts';
import { Network } from '../../world/pipes.ts';
import { SimWebRtc } from '../../world/webrtc.ts';

export const roundTripMs = 80;
/** Lets the autopilot choose the voters. */
const settleMs = 12_000;

export type Counter = Group<number, null, number>;

export interface GroupSetup {
  readonly hasServer?: boolean;
  readonly keepsVote?: boolean;
  readonly hasAccessControl?: boolean;
  /** The duration of a browser's synced write to its log. */
  readonly diskMs?: number;
}

export interface PageSetup extends Pick<OpeningOptions<unknown>, 'earlyCommit' | 'guest'> {
  readonly isInMemory?: boolean;
  /** Default: that of the first page. */
  readonly invite?: string;
}

export interface CounterPage {
  readonly device: Device;
  readonly tab: Tab;
  readonly group: Counter;
}

class NoJitter extends Dice {
  override fraction(): number {
    return 0;
  }
}

class SlowDevice extends Device {
  diskMs = 0;

  protected override openDatabase(): MemoryDatabase {
    const database = super.openDatabase();
    const recordsOf = database.records.bind(database);
    if (this.diskMs === 0) return database;
    database.records = (store) => {
      const records = recordsOf(store);
      const commit = records.commit.bind(records);
      records.commit = async (changes, options) => {
        if (options?.isRelaxed !== true) await new Promise((resolve) => setTimeout(resolve, this.diskMs));
        return commit(changes, options);
      };
      return records;
    };
    return database;
  }
}

export function kindOf({ group }: CounterPage): string {
  const { role, members } = group.status().member;
  return role === 'leader' ? role : (members.find(({ isSelf }) => isSelf)?.kind ?? 'observer');
}

export class EvenGroup {
  readonly scheduler: Scheduler;
  readonly pages: CounterPage[] = [];
  readonly machine: MachineDefinition<number, null, number>;
  readonly #server: SimServer | PlainSignaling;
  readonly #webRtc: SimWebRtc;
  readonly #diskMs: number;

  constructor(scheduler: Scheduler, { hasServer, hasAccessControl, diskMs = 0, keepsVote = true }: GroupSetup) {
    const network = new Network(scheduler, new NoJitter(0, 0));
    const plan = {
      closeAfterMs: 1000,
      forgetAfterMs: null,
      backupEveryMs: dayMs,
      backupsKept: 1,
      keepsVote,
    };
    const counter = {
      name: 'counter',
      initial: 0,
      apply: (count: number, _command: null) => ({ state: count + 1, result: count + 1 }),
    };
    this.scheduler = scheduler;
    this.machine = hasAccessControl ? defineMachine({ ...counter, may: 'editor' }) : defineMachine(counter);
    this.#diskMs = diskMs;
    this.#webRtc = new SimWebRtc(network);
    this.#server = hasServer
      ? new SimServer(network, { ...plan, maxGroupBytes: noSizeLimit }, new Report(() => scheduler.now))
      : new PlainSignaling(network);
    if (hasServer) this.server.computer.latencyMs = roundTripMs / 4;
  }

  get server(): SimServer {
    return this.#server instanceof SimServer ? this.#server : assert.fail('the group has no server');
  }

  /** Opens the group in a new browser. The first page creates it, unless it has an invite. */
  async open({ isInMemory = false, invite = this.pages[0]?.group.invite, ...given }: PageSetup): Promise<CounterPage> {
    const { machine } = this;
    const server = this.#server;
    if (server instanceof SimServer) await server.untilServing();
    const signaling = server instanceof SimServer ? signalingOf(server.address) : server.address;
    const device = new SlowDevice('', await makeIdentity(), server, this.#webRtc, true);
    device.computer.latencyMs = roundTripMs / 4;
    device.diskMs = this.#diskMs;
    device.isInMemory = isInMemory;
    const tab = new Tab(device);
    const group = await tab.run(async () => {
      const host = await tab.openHost();
      if (invite === undefined) return host.create(machine, signaling, given);
      return joinByInvite({ ...given, machine, invite }, (action) => action(host));
    });
    const page = { device, tab, group };
    this.pages.push(page);
    await this.scheduler.sleep(settleMs);
    return page;
  }

  /** Resolves with the time until a page's command has its result. */
  propose({ tab, group }: CounterPage): Promise<number> {
    return tab.run(async () => {
      const startedAt = this.scheduler.now;
      await group.propose(null);
      return this.scheduler.now - startedAt;
    });
  }

  /** Runs a request handler of the application in the server. */
  async request<Result>(handler: (backend: Backend) => Promise<Result>): Promise<Result> {
    await this.server.untilServing();
    const result = await (this.server.serving ?? assert.fail('the server is down')).request(handler);
    if (result instanceof Error) throw result;
    return result;
  }
}
