/** Everything that takes part in a run of the plan `people`: one group, its people, and a signaling server. */
import { RaftError } from '../../../src/errors.ts';
import type { Host } from '../../../src/host/host.ts';
import type { AutopilotOption } from '../../../src/host/opening-options.ts';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import type { GroupId, NodeId } from '../../../src/ids.ts';
import type { MachineDefinition } from '../../../src/machine/machine.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { Dice } from '../../../toolkit/world/dice.ts';
import { Scheduler } from '../../../toolkit/world/scheduler.ts';
import { EarlyCommitMix } from '../early-commit-mix.ts';
import { PlainSignaling } from '../plain-signaling.ts';
import { Report } from '../report.ts';
import { Network } from '../world/pipes.ts';
import { SimWebRtc } from '../world/webrtc.ts';
import { Device } from './device.ts';
import { type ListGroup, Person, type PersonContext, type Traits } from './person.ts';
import { SignOuts } from './sign-outs.ts';

/** Seeds take these in turn. */
const policies: readonly AutopilotOption[] = [
  true,
  { minVoters: 5 },
  { voters: 3 },
  { minVoters: 3 },
  { votersOfTwo: 1 },
  true,
  { minVoters: 5 },
  { voters: 1 },
  { hiddenMs: 5000 },
  false,
];

const names = ['Ann', 'Bo', 'Cy', 'Di', 'Ed', 'Flo', 'Gus', 'Hal', 'Ida', 'Jo', 'Kim', 'Lu'];

type ListMachine = MachineDefinition<readonly string[], string, null>;

const list = {
  name: 'list',
  initial: [] as readonly string[],
  apply: (state: readonly string[], command: string) => ({ state: [...state, command], result: null }),
};
export const openMachine: ListMachine = defineMachine(list);
export const guardedMachine: ListMachine = defineMachine({ ...list, may: 'editor' });

export class Party implements PersonContext {
  readonly scheduler: Scheduler = new Scheduler();
  readonly report: Report = new Report(() => this.scheduler.now);
  readonly dice: Dice;
  readonly autopilot: AutopilotOption;
  readonly hasAccessControl: boolean;
  readonly signaling: PlainSignaling;
  /** Everybody who has ever arrived. */
  readonly people: Person[] = [];
  readonly acknowledged: string[] = [];
  readonly signOuts: SignOuts = new SignOuts(this);
  readonly #webRtc: SimWebRtc;
  readonly #earlyCommits: EarlyCommitMix;
  readonly #phoneShare: number;
  #group: { readonly id: GroupId; readonly invite: string } | null = null;
  #writes = 0;

  constructor(seed: number) {
    const network = new Network(this.scheduler, new Dice(seed, 2));
    this.dice = new Dice(seed, 1);
    this.#earlyCommits = new EarlyCommitMix(seed, this.report);
    this.autopilot = policies[seed % policies.length] ?? true;
    this.hasAccessControl = this.dice.chance(0.25);
    this.#phoneShare = this.dice.pick([0, 0.7, 0.7, 1]);
    this.signaling = new PlainSignaling(network);
    this.#webRtc = new SimWebRtc(network);
  }

  get groupId(): GroupId {
    if (this.#group === null) throw new Error('nobody has created the group');
    return this.#group.id;
  }

  get remaining(): readonly Person[] {
    return this.people.filter(({ isGone }) => !isGone);
  }

  get reachable(): readonly Person[] {
    return this.people.filter(({ isReachable }) => isReachable);
  }

  get leader(): Person | undefined {
    return this.reachable.find(({ member }) => member?.role === 'leader');
  }

  /** The longest possible round trip between two people. A `Pipe` adds up to half of the latency as jitter. */
  get roundTripMs(): number {
    const [first = 0, second = 0] = this.people.map(({ device }) => device.computer.latencyMs).sort((a, b) => b - a);
    return 2 * 1.5 * (first + second);
  }

  async openGroup(host: Host, { name, traits }: Person): Promise<ListGroup> {
    const machine = this.hasAccessControl ? guardedMachine : openMachine;
    const earlyCommit = this.#earlyCommits.draw(name);
    const options = { autopilot: this.autopilot, earlyCommit, ...(traits.isGuest && { guest: true }) };
    if (this.#group !== null) return host.join(machine, this.#group.invite, options);
    const group = await host.create(machine, this.signaling.address, options);
    this.#group = { id: group.id, invite: group.invite };
    return group;
  }

  /** Adds a person, who opens the page. The first one creates the group. */
  async arrive(traits: Traits): Promise<Person> {
    const { dice, people } = this;
    const name = names[people.length] ?? `Visitor${people.length}`;
    const device = new Device(name, await makeIdentity(), this.signaling, this.#webRtc, true);
    device.isPhone = dice.chance(this.#phoneShare);
    device.isInMemory = traits.store === 'memory';
    device.computer.latencyMs = dice.duration(3, 30);
    const person = new Person(this, device, traits);
    people.push(person);
    const facts = { ...traits, isPhone: device.isPhone, latencyMs: device.computer.latencyMs };
    this.report.tell(`${name} arrives: ${JSON.stringify(facts)}`);
    await person.comeBack();
    return person;
  }

  /** Resolves with whether the command was acknowledged in time. Never settles if the page ends first. */
  async write(person: Person, timeoutMs: number): Promise<boolean> {
    // `commandsOn` finds commands by their angle brackets.
    const command = `<write ${++this.#writes}>`;
    this.report.tell(`${person.name} proposes ${command}`);
    const result = await person.call(async (group) => {
      const proposed = group.propose(command, { timeoutMs });
      await proposed;
      const members = this.people.flatMap(({ member }) => member ?? []);
      this.#earlyCommits.noteResult(group.control.replica().member, proposed.index, members);
    });
    if (result instanceof RaftError) {
      this.report.count(`write ${result.outcome}`);
      return false;
    }
    this.acknowledged.push(command);
    this.report.count('write acknowledged');
    this.report.tell(`${person.name}: ${command} is acknowledged`);
    return true;
  }

  /** Checks that a linearizable read, if it succeeds, returns every acknowledged command once. */
  async read(person: Person): Promise<void> {
    const expected = [...this.acknowledged];
    const result = await person.call((group) => group.read((state) => state));
    if (result instanceof RaftError) return;
    this.report.count('read');
    const wrong = expected.find((command) => result.value.filter((other) => other === command).length !== 1);
    if (wrong !== undefined) this.report.fail('durability', `${person.name} does not read ${wrong} exactly once`);
  }

  /** Describes a page's role and voters, for the story. */
  describe({ name, member }: Person): string {
    if (member === null) return `${name} is closed`;
    const { voters, outgoing, version } = member.configuration;
    const named = (ids: readonly NodeId[]): string =>
      this.people.flatMap((person) => (ids.some((id) => id === person.id) ? person.name : [])).join(' ');
    const joint = outgoing.length === 0 ? '' : ` and [${named(outgoing)}]`;
    return `${name} is a ${member.role} in term ${member.term}, with the voters [${named(voters)}]${joint} of index ${version}`;
  }
}
