/** The participants of a run of the plan `adoption`: one group, its people, and their application's server. */
import { RaftError } from '../../../src/errors.ts';
import { enterRoom } from '../../../src/features/rooms/enter-room.ts';
import type { Host } from '../../../src/host/host.ts';
import type { AutopilotOption } from '../../../src/host/opening-options.ts';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import type { GroupId } from '../../../src/ids.ts';
import { Dice } from '../../../toolkit/world/dice.ts';
import { Scheduler } from '../../../toolkit/world/scheduler.ts';
import { EarlyCommitMix } from '../early-commit-mix.ts';
import { Device } from '../people/device.ts';
import { guardedMachine, openMachine } from '../people/party.ts';
import { type ListGroup, Person } from '../people/person.ts';
import { Report } from '../report.ts';
import { serverUrl } from '../server-process.ts';
import { Network } from '../world/pipes.ts';
import { SimWebRtc } from '../world/webrtc.ts';
import { Deployment } from './deployment.ts';

/** How a page opens its group. */
export type Entrance = (host: Host, earlyCommit?: boolean) => Promise<ListGroup>;

const policies: readonly AutopilotOption[] = [true, { minVoters: 3 }, { minVoters: 5 }];
const writeTimeoutMs = 30_000;

export class Household {
  readonly scheduler: Scheduler = new Scheduler();
  readonly report: Report = new Report(() => this.scheduler.now);
  readonly dice: Dice;
  readonly deployment: Deployment;
  readonly autopilot: AutopilotOption;
  readonly hasAccessControl: boolean;
  readonly isRoom: boolean;
  /** Those who joined before the deployment. The first is the owner. */
  readonly members: Person[] = [];
  /** The link from before the deployment; null until the group exists. */
  invite: string | null = null;
  readonly #webRtc: SimWebRtc;
  readonly #earlyCommits: EarlyCommitMix;
  readonly #acknowledged: { readonly group: GroupId; readonly command: string }[] = [];
  #writes = 0;

  /** Twelve consecutive seeds have every combination of policy, access control and room. */
  constructor(seed: number) {
    const network = new Network(this.scheduler, new Dice(seed, 2));
    this.dice = new Dice(seed, 1);
    this.#earlyCommits = new EarlyCommitMix(seed, this.report);
    this.autopilot = policies[seed % policies.length] ?? true;
    this.hasAccessControl = seed % 2 === 1;
    this.isRoom = seed % 4 >= 2;
    this.deployment = new Deployment(network, this.report);
    this.#webRtc = new SimWebRtc(network);
  }

  get online(): readonly Person[] {
    return this.members.filter(({ isAwake }) => isAwake);
  }

  get #machine(): typeof openMachine {
    return this.hasAccessControl ? guardedMachine : openMachine;
  }

  readonly byLink: Entrance = (host, earlyCommit) => {
    const options = { ...this.deployment.option, autopilot: this.autopilot, earlyCommit };
    if (this.invite === null) return host.create(this.#machine, serverUrl, options);
    return host.join(this.#machine, this.invite, options);
  };

  byName(id?: GroupId): Entrance {
    const room = { machine: this.#machine, name: 'kitchen', autopilot: this.autopilot, ...(id && { id }) };
    return (host, earlyCommit) => {
      const cancel = this.scheduler.director.after(60_000, () =>
        this.report.fail('liveness', 'the room does not open'),
      );
      return enterRoom({ ...room, create: true, ...this.deployment.option, earlyCommit }, (action) =>
        action(host),
      ).finally(cancel);
    };
  }

  /** Opens the page in a new browser. */
  async arrive(name: string, enter: Entrance, hasWebRtc = true): Promise<Person> {
    const device = new Device(name, await makeIdentity(), this.deployment, this.#webRtc, hasWebRtc);
    device.computer.latencyMs = this.dice.duration(3, 30);
    return this.openTab(device, enter);
  }

  async openTab(device: Device, enter: Entrance): Promise<Person> {
    const { scheduler, report, isRoom } = this;
    const { name } = device;
    const openGroup = async (host: Host): Promise<ListGroup> => {
      const group = await enter(host, this.#earlyCommits.draw(name));
      group.presence.set({ name });
      this.#tellChanges(name, group);
      return group;
    };
    const context = { scheduler, report, openGroup, mayHaveDuplicates: isRoom };
    const person = new Person(context, device, { store: 'disk', isVisitor: false, isGuest: false });
    await person.comeBack();
    return person;
  }

  #tellChanges(name: string, group: ListGroup): void {
    let told = '';
    group.on('status', ({ member, server, problem = 'no problem' }) => {
      const voters = member.members.filter(({ kind }) => kind === 'voter');
      const names = voters.map(({ id }) => this.members.find((person) => person.id === id)?.name ?? id.slice(0, 4));
      const line = `${name}: ${member.role} of [${names.join(' ')}], ${server?.isHosted ? 'hosted, ' : ''}${problem}`;
      if (line !== told) this.report.tell(line);
      told = line;
    });
  }

  /** Resolves with whether the command was acknowledged in time. Never settles if the page ends first. */
  async tryWrite(person: Person): Promise<boolean> {
    const command = `write ${++this.#writes}`;
    const result = await person.call(async (group) => {
      const proposed = group.propose(command, { timeoutMs: writeTimeoutMs });
      await proposed;
      const members = this.members.flatMap(({ member }) => member ?? []);
      this.#earlyCommits.noteResult(group.control.replica().member, proposed.index, members);
      this.#acknowledged.push({ group: group.id, command });
      this.report.count('write acknowledged');
      this.report.tell(`${person.name}: ${command} is acknowledged`);
    });
    return !(result instanceof RaftError);
  }

  /** Checks that a person can write and read. */
  async use(person: Person): Promise<void> {
    if (!(await this.tryWrite(person))) this.report.fail('liveness', `${person.name} cannot write`);
    const result = await person.call((group) => this.checkCommands(person, group));
    if (result instanceof RaftError) throw result;
  }

  /** Checks that a read returns each acknowledged command of the group once. Call it in an event of the page. */
  async checkCommands({ name }: Person, group: ListGroup): Promise<void> {
    const expected = this.#acknowledged.filter((write) => write.group === group.id);
    const { value } = await group.read((state) => state);
    this.report.count('read');
    const wrong = expected.find(({ command }) => value.filter((other) => other === command).length !== 1);
    if (wrong !== undefined) this.report.fail('durability', `${name} does not read ${wrong.command} exactly once`);
  }
}
