/** The participants of a run of the plan `receipts`: one group, its users, its server and its backend. */
import { RaftError } from '../../../src/errors.ts';
import type { Host } from '../../../src/host/host.ts';
import { signalingIn } from '../../../src/host/public-api.ts';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import type { GroupId } from '../../../src/ids.ts';
import type { Backend } from '../../../src/server/backend/backend.ts';
import { Dice } from '../../../toolkit/world/dice.ts';
import { Scheduler } from '../../../toolkit/world/scheduler.ts';
import { Browser } from '../browser.ts';
import { EarlyCommitMix } from '../early-commit-mix.ts';
import { PlainSignaling } from '../plain-signaling.ts';
import { noSizeLimit } from '../plan.ts';
import { Report } from '../report.ts';
import { exited, serverUrl } from '../server-process.ts';
import { SimServer } from '../server.ts';
import { Network } from '../world/pipes.ts';
import { SimWebRtc } from '../world/webrtc.ts';
import { type Author, Results } from './results.ts';
import {
  type Command,
  type Engine,
  lastOf,
  type MarksGroup,
  Rules,
  type RulesPlan,
  startsWith,
  type Version,
} from './rules.ts';
import { Sitting, type User } from './sitting.ts';

export interface CirclePlan extends RulesPlan {
  /** `host` stores a group that a page has created. A `backend` creates the group, and runs the engine `x`. */
  readonly server: 'signaling' | 'host' | 'backend';
  /** Whether the backend keeps a replica in `onOpen`, besides those of its requests. */
  readonly isResident: boolean;
  /** Entries between two snapshots; null for the defaults. */
  readonly snapshotEntries: number | null;
}

export interface CircleScript {
  /** Replaces choices of the seed. */
  readonly plan?: Partial<CirclePlan>;
  readonly play: (circle: Circle) => Promise<void>;
  /** What at least one seed must count. */
  readonly needs?: string | undefined;
}

export const backupEveryMs = 8000;

const names = ['Ann', 'Bo', 'Cy', 'Di', 'Ed', 'Flo', 'Gus', 'Hal'];
const namespace = 'marks';
const backend: Author = { name: 'the backend', engine: 'x' };

/** Six consecutive seeds have every combination of server and roles. */
const planOf = (seed: number, dice: Dice): CirclePlan => ({
  server: (['signaling', 'host', 'backend'] as const)[seed % 3] ?? 'signaling',
  hasRoles: seed % 2 === 1,
  difference: dice.pick(['none', 'value', 'value', 'value', 'built-in', 'built-in']),
  isResident: dice.chance(0.5),
  snapshotEntries: dice.pick([null, null, 4, 12]),
});

export class Circle {
  readonly scheduler: Scheduler = new Scheduler();
  readonly report: Report = new Report(() => this.scheduler.now);
  readonly results: Results = new Results(this.report, () => this.scheduler.now);
  readonly dice: Dice;
  readonly plan: CirclePlan;
  readonly rules: Rules;
  /** Null if there is only a signaling server. */
  readonly server: SimServer | null;
  /** The first is an owner. */
  readonly users: User[] = [];
  readonly sittings: Set<Sitting> = new Set();
  /** What a page gets if it loads now, and what the backend runs. */
  version: Version = 1;
  /** Whether a browser has changed its engine. */
  hasUpdate = false;
  /** Whether a server's recovery has replaced every member's store. */
  hasNewStores = false;
  /** Null until the group exists. */
  address: { readonly id: GroupId; readonly links: Readonly<Record<User['role'], string>> } | null = null;
  #commands = 0;
  readonly #signaling: SimServer | PlainSignaling;
  readonly #webRtc: SimWebRtc;
  readonly #earlyCommits: EarlyCommitMix;

  constructor(seed: number, plan: Partial<CirclePlan> = {}) {
    const network = new Network(this.scheduler, new Dice(seed, 2));
    this.dice = new Dice(seed, 1);
    this.plan = { ...planOf(seed, this.dice), ...plan };
    this.report.tell(`plan: ${JSON.stringify(this.plan)}`);
    this.rules = new Rules(this.plan, this.report);
    this.#earlyCommits = new EarlyCommitMix(seed, this.report);
    this.#webRtc = new SimWebRtc(network);
    this.server = this.plan.server === 'signaling' ? null : this.#newServer(network);
    this.#signaling = this.server ?? new PlainSignaling(network);
  }

  #newServer(network: Network): SimServer {
    const { dice, plan, report } = this;
    const entries = plan.snapshotEntries;
    const limits = { closeAfterMs: dice.pick([1000, 30_000]), forgetAfterMs: null, maxGroupBytes: noSizeLimit };
    const compaction = entries === null ? {} : { compaction: { entries: 2 * entries, trailingEntries: 0 } };
    const settings = { ...limits, ...compaction, keepsVote: true, backupEveryMs, backupsKept: 50 };
    const server = new SimServer(network, settings, report);
    if (plan.server !== 'backend') return server;
    this.results.backend = backend;
    server.machineOf = () => this.rules.machine(backend.engine, this.version);
    if (plan.isResident) server.onOpen = (api, name) => this.#reside(api.backend, name);
    return server;
  }

  async #reside(api: Backend, name: string): Promise<void> {
    if (name !== namespace || this.address === null) return;
    try {
      await this.#openInBackend(api);
      this.report.count('group opened in onOpen');
    } catch (error) {
      if (!(error instanceof RaftError)) throw error;
    }
  }

  /** Opens a replica, which must never halt, and never give up a state that it has had. */
  async #openInBackend(api: Backend): Promise<MarksGroup> {
    const { report, rules, version, address } = this;
    const group = await api.open({ name: namespace, id: address?.id, machine: rules.machine(backend.engine, version) });
    const check = (): void => {
      const { halted } = group.status().member;
      if (halted) report.fail('liveness', `the backend halts: ${halted.message}`);
    };
    let had = group.state.marks;
    group.on('status', check);
    group.subscribe(({ marks }) => {
      // Before the upgrade, the application sees a migrated view, whose last mark moves.
      const kept = had.at(-1)?.startsWith('v2') === true ? had.slice(0, -1) : had;
      if (!startsWith(marks, kept))
        report.fail('durability', `the backend had ${lastOf(had)}, and has ${lastOf(marks)}`);
      had = marks;
    });
    check();
    return group;
  }

  /** Runs a request handler. Resolves with null if it fails. */
  async inBackend<Value>(handler: (group: MarksGroup) => Promise<Value>): Promise<Value | null> {
    const result = await this.server?.serving?.request(async (api) => {
      const group = await this.#openInBackend(api);
      return handler(group).finally(() => group.close());
    });
    await this.scheduler.sleep(0);
    if (!(result instanceof Error)) return result ?? null;
    if (result !== exited && !(result instanceof RaftError)) throw result;
    this.report.tell(`a request to the backend fails: ${String(result)}`);
    return null;
  }

  writeInBackend(command: Omit<Command, 'id'>): Promise<unknown> {
    return this.inBackend((group) => this.propose(group, backend, backend.name, [command]));
  }

  /** Proposes commands, and records what their author is shown. */
  propose(group: MarksGroup, author: Author, name: string, commands: readonly Omit<Command, 'id'>[]): Promise<unknown> {
    const { report, results, rules } = this;
    const proposeOne = async (command: Omit<Command, 'id'>, i: number): Promise<void> => {
      const id = `${author.name[0]}${++this.#commands}`;
      const tell = (line: string): void => {
        if (i === 0 || i === commands.length - 1) report.tell(`${name} ${line}`);
      };
      tell(`proposes ${id} ${JSON.stringify(command)}`);
      const proposedAt = this.scheduler.now;
      try {
        const shown = rules.marksOf(await group.propose({ id, ...command }, { timeoutMs: Infinity }));
        results.add(author, id, shown, proposedAt);
        tell(`is shown ${id} as saved, with ${lastOf(shown)}`);
      } catch (error) {
        if (!(error instanceof RaftError)) throw error;
        if (error.code === 'REJECTED') results.add(author, id, null);
        tell(`gets ${error.code} for ${id}`);
      }
    };
    return Promise.all(commands.map(proposeOne));
  }

  async newUser(role: User['role'], engine: Engine): Promise<User> {
    const name = names[this.users.length] ?? `Visitor${this.users.length}`;
    const browser = new Browser(name, await makeIdentity(), this.#signaling, this.#webRtc, true);
    browser.computer.latencyMs = this.dice.duration(3, 40);
    const user: User = { name, browser, role, engine, hasWritten: false };
    this.report.tell(`${name} is a new ${role}, with a latency of ${browser.computer.latencyMs} ms`);
    this.users.push(user);
    return user;
  }

  sittingsOf(user: User | undefined): readonly Sitting[] {
    return [...this.sittings].filter((sitting) => sitting.user === user);
  }

  load(user: User): Sitting {
    const sitting = new Sitting(this, user, (host, { name, version }) => this.#enter(host, user, name, version));
    this.sittings.add(sitting);
    return sitting;
  }

  /** Loads a tab, and waits until it has opened the group. */
  async open(user: User): Promise<Sitting> {
    const sitting = this.load(user);
    await this.expectThat(() => sitting.group !== null, `${sitting.name} cannot open the group`);
    return sitting;
  }

  async #enter(host: Host, user: User, name: string, version: Version): Promise<MarksGroup> {
    const { plan, server, address } = this;
    const entries = plan.snapshotEntries;
    const machine = this.rules.machine(user.engine, version);
    const hosting = server === null ? {} : { server: server.addressOf(plan.server === 'backend' ? namespace : '') };
    const options = {
      ...hosting,
      ...(entries !== null && { settings: { snapshots: { entries, bytes: 4e6 }, raft: { trailingEntries: 2 } } }),
      earlyCommit: this.#earlyCommits.draw(name),
    };
    if (address !== null) return host.join(machine, address.links[user.role], options);
    return this.#share(await host.create(machine, signalingIn(hosting) ?? serverUrl, options));
  }

  async #share(group: MarksGroup): Promise<MarksGroup> {
    const { id, invite, readOnlyInvite } = group;
    const needsOwner = this.plan.hasRoles && this.plan.server === 'backend';
    const owner = needsOwner ? await group.invites.create({ role: 'owner' }) : invite;
    this.address = { id, links: { owner, editor: invite, reader: readOnlyInvite } };
    return group;
  }

  /** Creates the group, and resolves with its owner's first tab. */
  async found(engine: Engine): Promise<Sitting> {
    await this.server?.untilServing();
    if (this.plan.server === 'backend') await this.inBackend((group) => this.#share(group));
    const sitting = await this.open(await this.newUser('owner', engine));
    const isHosted = (): boolean => sitting.group?.status().server?.isHosted === true;
    if (this.server !== null) await this.expectThat(isHosted, 'the server does not take over the group');
    return sitting;
  }

  async expectThat(holds: () => boolean, problem: string): Promise<void> {
    if (!(await this.scheduler.until(holds, 60_000))) this.report.fail('liveness', `${problem}\n${this.describe()}`);
  }

  describe(): string {
    const pages = [...this.sittings].map((sitting) => sitting.describe());
    return [...pages, ...(this.server ? [`the server has ${this.server.describe()}`] : [])].join('\n');
  }
}
