/** The worker thread of `server-storage.long.test.ts`: scripted runs of the real server in virtual time. */
import assert from 'node:assert/strict';
import { parentPort } from 'node:worker_threads';
import type { Group } from '../../../src/group/group.ts';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import { signalingOf } from '../../../src/identity/invite.ts';
import type { MachineDefinition } from '../../../src/machine/machine.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import type { ServerDeps } from '../../../src/server/hosting/groups/server-deps.ts';
import { Browser } from '../browser.ts';
import { dayMs, noSizeLimit, type ServerPlan } from '../plan.ts';
import { Report } from '../report.ts';
import { SimServer } from '../server.ts';
import { Dice } from '../../../toolkit/world/dice.ts';
import { useGlobals } from '../world/globals.ts';
import { Network } from '../world/pipes.ts';
import { Scheduler } from '../../../toolkit/world/scheduler.ts';
import { SimWebRtc } from '../world/webrtc.ts';
import { Tab } from './simulated-tab.ts';

export interface StorageRun {
  readonly script: 'creation' | 'churn' | 'shrink' | 'noSnapshots' | 'workers' | 'workersAtLimit';
  readonly plan?: Partial<ServerPlan>;
  readonly hasAccessControl?: boolean;
  readonly creator?: 'backend' | 'page';
  /** The server loses power when this write of a creation is durable. */
  readonly crashAfter?: number;
}

type State = Readonly<Record<string, Uint8Array>>;
type Command = readonly [key: number, file: Uint8Array];
type Files = Group<State, Command, null>;

const name = 'files';
const definition = {
  name,
  initial: {},
  apply: (state: State, [key, file]: Command) => ({ state: { ...state, [key]: file }, result: null }),
};
const put = (group: Files, key: number, bytes: number): Promise<null> =>
  group.propose([key, new Uint8Array(bytes)], { timeoutMs: 60_000 });

class Scripts {
  readonly #run: StorageRun;
  readonly #scheduler: Scheduler;
  readonly #network: Network;
  readonly #server: SimServer;
  readonly #machine: MachineDefinition<State, Command, null>;
  readonly #limit: number;

  constructor(scheduler: Scheduler, run: StorageRun) {
    const usual = { closeAfterMs: 1000, forgetAfterMs: null, backupEveryMs: dayMs, backupsKept: 1, keepsVote: true };
    const plan = { ...usual, maxGroupBytes: noSizeLimit, ...run.plan };
    this.#run = run;
    this.#scheduler = scheduler;
    this.#network = new Network(scheduler, new Dice(1, 1));
    this.#server = new SimServer(this.#network, plan, new Report(() => scheduler.now));
    this.#machine = run.hasAccessControl ? defineMachine({ ...definition, may: 'editor' }) : defineMachine(definition);
    this.#limit = plan.maxGroupBytes;
  }

  async #until(holds: () => boolean): Promise<void> {
    const hasHeld = await this.#scheduler.until(holds, 150_000);
    assert(hasHeld, `timed out until ${String(holds)}: ${this.#server.describe()}`);
  }

  #hasLogged(text: string): boolean {
    return this.#server.journal.some((line) => line.includes(text));
  }

  get #deps(): ServerDeps {
    const run = this.#server.database === null ? this.#server.run : this.#server.ownerOf(name)?.run;
    return run?.namespaces?.find(name)?.core.deps ?? assert.fail('the name is closed');
  }

  /** Opens the group as a Worker does: with a replica that ends with the request. */
  async #request<Result>(handler: (group: Files) => Promise<Result>): Promise<Result> {
    await this.#server.untilServing();
    const result = await (this.#server.serving ?? assert.fail()).request(async (backend) => {
      const group = await backend.open({ name, machine: this.#machine }, {});
      return handler(group).finally(() => group.close());
    });
    if (result instanceof Error) throw result;
    return result;
  }

  async #createInPage(): Promise<{ group: Files; write: (count: number, bytes: number) => Promise<void> }> {
    const server = this.#server;
    await server.untilServing();
    const address = signalingOf(server.serving?.address(name) ?? '');
    const tab = new Tab(new Browser('', await makeIdentity(), server, new SimWebRtc(this.#network), false));
    const group = await tab.run((host) => host.create(this.#machine, address));
    await this.#untilHosted(group);
    const write = async (count: number, bytes: number): Promise<void> => {
      for (let key = 0; key < count; key++) {
        await tab.run(() => put(group, key, bytes));
        await this.#scheduler.sleep(3000);
      }
    };
    return { group, write };
  }

  #untilHosted(group: Files): Promise<void> {
    return this.#until(() => {
      const { server, member } = group.status();
      return server?.isHosted === true && member.role === 'follower' && member.leader !== null;
    });
  }

  /** Returns the number of writes. */
  async creation(): Promise<number> {
    const server = this.#server;
    const open = server.disk.open.bind(server.disk);
    let writes = 0;
    let hasCrashed = false;
    server.disk.open = (process) => {
      const level = open(process);
      return {
        ...level,
        batch: async (operations, options) => {
          await level.batch(operations, options);
          if (!operations.some(({ key }) => key.startsWith('names!')) || ++writes !== this.#run.crashAfter) return;
          hasCrashed = true;
          process.exit();
          server.losePower();
          void this.#scheduler.sleep(100).then(() => server.untilServing());
          await new Promise(() => undefined);
        },
      };
    };
    const create = (): Promise<Files> => this.#request((group) => Promise.resolve(group));
    const page = this.#run.creator === 'page' ? await this.#createInPage() : null;
    const retry = (): Promise<Files> => this.#scheduler.sleep(5000).then(create);
    const { id }: Files = page === null ? await create().catch(retry) : page.group;
    const counted = writes;
    await this.#until(() => hasCrashed || this.#run.crashAfter === undefined);
    await this.#scheduler.sleep(5000);
    await (page?.write(1, 5) ?? this.#request((group) => put(group, 0, 5)));
    await server.whileDown(() => {
      server.losePower();
      return Promise.resolve();
    });
    await this.#request(async (group) => {
      assert.deepEqual([group.id, group.state[0]?.length], [id, 5]);
      assert.deepEqual(await this.#deps.database.groupIds(), [id]);
      assert.equal(this.#deps.index.size, 1);
      if (page === null) assert(group.invite);
    });
    return counted;
  }

  async churn(): Promise<void> {
    const { group, write } = await this.#createInPage();
    for (let round = 0; round < 5; round++) {
      await write(14, this.#limit / 20);
      const bytes = await this.#server.serving?.request(() => this.#deps.database.size(group.id));
      assert(Number(bytes) < 2 * this.#limit, `the store has ${String(bytes)} bytes`);
    }
    assert.deepEqual(this.#server.journal, []);
  }

  async shrink(): Promise<void> {
    const { group, write } = await this.#createInPage();
    const fileBytes = this.#limit / 10;
    await write(9, fileBytes);
    await this.#until(() => this.#hasLogged('over 75%'));
    assert(!this.#hasLogged('stores up to'));
    await write(50, fileBytes);
    await this.#server.whileDown(() => Promise.resolve());
    await this.#scheduler.sleep(100_000);
    await this.#until(() => group.status().server?.problem?.includes('stores up to') === true);
    const bytes = await this.#server.serving?.request(() => this.#deps.database.size(group.id));
    assert(Number(bytes) < 4 * this.#limit, `the store has ${String(bytes)} bytes`);
    await write(50, 1);
    await this.#untilHosted(group);
    await this.#until(() => this.#server.advice.size === 0);
    assert.equal(await this.#request(({ state }) => Promise.resolve(state[49]?.length)), 1);
  }

  async noSnapshots(): Promise<void> {
    const { group, write } = await this.#createInPage();
    group.control.replica().member.components.snapshots.stop();
    await write(12, this.#limit / 10);
    await this.#until(() => this.#hasLogged('stores up to') && group.status().member.role === 'leader');
  }

  async workers(): Promise<void> {
    await this.#request((group) => put(group, 0, 600_000));
    this.#server.disk.slowness = 40;
    for (let i = 0; i < 30; i++) {
      const entries = await this.#request(async (group) => {
        await put(group, 1, i);
        const { raft } = group.control.replica().member.components;
        assert.equal(group.state[0]?.length, 600_000);
        return raft.lastIndex - raft.startIndex;
      });
      assert(entries < 20, `request ${i} has downloaded ${entries} entries`);
      if (i % 3 === 0) await this.#scheduler.sleep(8000);
    }
  }

  async workersAtLimit(): Promise<void> {
    const write = async (count: number, bytes: number): Promise<void> => {
      for (let key = 0; key < count; key++) {
        await this.#request((group) => put(group, key, bytes));
        await this.#scheduler.sleep(8000);
      }
    };
    for (let round = 0; round < 6; round++) await write(2, this.#limit / 3);
    assert.deepEqual(this.#server.journal, []);
    await write(5, this.#limit / 3);
    assert(this.#hasLogged('stores up to'));
    await write(5, 1);
    assert.equal(await this.#request(({ id }) => Promise.resolve(this.#deps.groups.problemOf(id))), null);
  }
}

/** Resolves with the script's result, or with the text of its error. */
async function play(run: StorageRun): Promise<unknown> {
  const scheduler = new Scheduler();
  useGlobals(scheduler, new Dice(1, 0));
  const outcomes: unknown[] = [];
  const scripts = new Scripts(scheduler, run);
  void scripts[run.script]()
    .catch(String)
    .then((outcome) => outcomes.push(outcome));
  await scheduler.run(() => outcomes.length > 0 || scheduler.now > 1_000_000);
  return outcomes.length > 0 ? outcomes[0] : 'the script did not end';
}

parentPort?.on('message', (run: StorageRun) => void play(run).then((result) => parentPort?.postMessage(result)));
