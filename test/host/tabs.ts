/**
 * Simulated tabs on one network in virtual time: real hosts with in-memory links and databases. A seed determines the
 * run, unless the test adds real I/O.
 */
import { type Random, seededRandom } from '../../src/core/random.ts';
import type { Group } from '../../src/group/group.ts';
import type { Host, HostDeps } from '../../src/host/host.ts';
import { deriveCredentials } from '../../src/identity/derived-keys.ts';
import { decodeInvite } from '../../src/identity/invite.ts';
import type { OpeningOptions } from '../../src/host/opening-options.ts';
import type { HostId, NodeId } from '../../src/ids.ts';
import type { MachineDefinition } from '../../src/machine/machine.ts';
import { defineMachine, type ReducerMachine } from '../../src/machine/define/reducer.ts';
import { features } from '../../src/features/index.ts';
import type { Database } from '../../src/storage/database.ts';
import { ProcessHost } from '../../src/node/process-host.ts';
import { MemoryDatabase } from '../../src/storage/memory.ts';
import type { Durability } from '../../src/storage/storage.ts';
import type { PeerLink } from '../../src/transport/transport.ts';
import { VirtualClock } from '../../toolkit/world/virtual-clock.ts';
import { Dice } from '../../toolkit/world/dice.ts';
import { drawKeyPair, seedCrypto } from '../seeded-crypto.ts';
import { hostId, TestNetwork } from './network.ts';
import { isCryptoPending, nextTurn } from '../../toolkit/testing/virtual/cryptography.ts';

export const listCalled = (name: string): ReducerMachine<string[], string, number> =>
  defineMachine({
    name,
    initial: [] as string[],
    apply: (state: string[], command: string) => ({ state: [...state, command], result: state.length + 1 }),
  });

export const list: ReducerMachine<string[], string, number> = listCalled('list');

export type List = Group<string[], string, number>;

export const signalingUrl = 'ws://signaling.example';

/** Fills the databases of hosts with a `hostId`, whose real keys the network has. Only access control would use it. */
export const keys: CryptoKeyPair = await drawKeyPair(new Dice(0, 0), 'Ed25519', false, ['sign', 'verify']);

export { hostId };

export class Tabs {
  /** The network delay of each frame, in milliseconds. */
  delayMs = 1;
  /** The real time after which `until` fails, in milliseconds. Waiting for cryptography does not count. */
  waitTimeoutMs = 20_000;
  readonly clock: VirtualClock = new VirtualClock();
  readonly network: TestNetwork = new TestNetwork(this.clock, () => this.delayMs);
  readonly databases: Database[] = [];
  durability: Durability = 'memory';
  /** Whether real disk I/O is pending. Virtual time pauses meanwhile, or timeouts would expire on a busy machine. */
  isDiskBusy = (): boolean => false;
  /** One generator for all hosts, so that store and member ids never collide. */
  readonly #random: Random;

  constructor(seed = 1) {
    this.#random = seededRandom(seed);
    seedCrypto(seed);
  }

  /** Creates tabs whose databases count as disks. */
  static onDisk(seed = 1): Tabs {
    return Object.assign(new Tabs(seed), { durability: 'strict' });
  }

  open(number: number, more: Partial<Pick<HostDeps, 'idle' | 'connector'>> = {}): Host {
    const database = (this.databases[number] ??= this.#newDatabase(number));
    return this.hostOn(database, database.host, more);
  }

  /** Creates the in-memory database of a tab. */
  #newDatabase(number: number): Database {
    const database = new MemoryDatabase({ host: hostId(number), keys });
    database.durability = this.durability;
    return database;
  }

  hostOn(database: Database, links: HostId, more: Partial<HostDeps>): Host {
    this.network.setOwner(links, database);
    return new ProcessHost({
      database,
      clock: this.clock,
      features,
      connector: this.network.connector(links),
      fillRandom: (bytes) => {
        for (let i = 0; i < bytes.length; i++) bytes[i] = this.#random.below(256);
      },
      idle: () => undefined,
      release: () => undefined,
      ...more,
    });
  }

  /**
   * Advances virtual time until a condition holds, and yields to the event loop between steps. Virtual time pauses
   * while cryptography or disk I/O is pending.
   * @param stepMs virtual milliseconds per step
   */
  async until(holds: () => boolean | Promise<boolean>, what: string, stepMs = 5): Promise<void> {
    let leftMs = this.waitTimeoutMs;
    while (leftMs > 0) {
      const start = performance.now();
      if (await holds()) return;
      // The search for a personal link's key can need thousands of calls, and virtual time stands still meanwhile.
      const isPaused = isCryptoPending();
      this.#advance(stepMs);
      await nextTurn();
      if (!isPaused) leftMs -= performance.now() - start;
    }
    throw new Error(`${what} did not come to hold`);
  }

  #advance(stepMs: number): void {
    this.clock.passUnless(() => isCryptoPending() || this.isDiskBusy(), stepMs);
  }

  /** Advances virtual time. Unlike `clock.pass`, this lets links open, which needs cryptography. */
  async pass(milliseconds: number): Promise<void> {
    const { queue } = this.clock;
    const end = queue.now + milliseconds;
    do {
      await nextTurn();
      this.#advance(Math.min(end - queue.now, Math.max(5, milliseconds / 100)));
    } while (queue.now < end);
  }

  async outcome<Value>(promise: Promise<Value>, stepMs?: number): Promise<Value> {
    let isDone = false;
    const done = (): void => {
      isDone = true;
    };
    promise.then(done, done);
    await this.until(() => isDone, 'an outcome', stepMs);
    return promise;
  }

  /** Collects errors thrown after an event. In a page they would be reported; here they would end the process. */
  catchErrors(): readonly unknown[] {
    const errors: unknown[] = [];
    const defer = this.clock.defer.bind(this.clock);
    this.clock.defer = (run) => {
      defer(() => {
        try {
          run();
        } catch (error) {
          errors.push(error);
        }
      });
    };
    return errors;
  }

  /** Waits for a call that opens a group, without letting virtual time pass. */
  opened<Value>(opening: Promise<Value>): Promise<Value> {
    return this.outcome(opening, 0);
  }

  /** Creates a group of `count` tabs, and waits until an odd number of them (at most five) are voters. */
  async gather(count: number, options: OpeningOptions<unknown> = {}): Promise<{ hosts: Host[]; groups: List[] }> {
    const hosts = Array.from({ length: count }, (_, i) => this.open(i));
    const [first, ...others] = hosts;
    if (first === undefined) throw new Error('no host');
    const created = await this.opened(first.create(list, signalingUrl, options));
    const joined = others.map((host) => host.join(list, decodeInvite(created.invite), options));
    const groups = [created, ...(await this.opened(Promise.all(joined)))];
    const voters = Math.min(5, count - 1 + (count % 2));
    if (options.autopilot === false) {
      const learners = groups.slice(1, voters).map(({ memberId }) => memberId);
      await this.until(() => created.members.list.length === count, 'all to be in');
      await this.outcome(Promise.all(learners.map((id) => created.members.promote(id, { timeoutMs: 60_000 }))));
    }
    const isComplete = ({ members }: List): boolean =>
      members.list.length === count && members.list.filter(({ kind }) => kind === 'voter').length === voters;
    await this.until(() => groups.every(isComplete), 'all to know the members');
    return { hosts, groups };
  }

  /** Opens a tab that waits to join a group whose only member is offline. `comeBack` reopens that member. */
  async waitToJoin<State, Command, Result>(
    machine: MachineDefinition<State, Command, Result>,
    options: OpeningOptions<unknown> = {},
    signaling: string | null = signalingUrl,
  ): Promise<{ group: Group<State, Command, Result>; comeBack: () => Promise<Group<State, Command, Result>> }> {
    const host = this.open(0);
    const created = await this.opened(host.create(machine, signaling));
    const invite = decodeInvite(created.invite);
    host.close();
    const group = await this.opened(this.open(1).join(machine, invite, options));
    return { group, comeBack: () => this.opened(this.open(0).join(machine, invite)) };
  }
}

/** A malicious host with an invite. */
export interface Intruder {
  readonly id: HostId;
  readonly member: NodeId;
  readonly received: readonly Uint8Array[];
  /** Its links, one for each connected host. */
  readonly links: readonly PeerLink[];
  readonly state: { link: PeerLink | null; isClosed: boolean; readonly refusals: string[]; readonly details: string[] };
}

/**
 * Connects a host that has the invite and sends whatever frames the test gives it.
 * @param minor the minor wire format version that the host announces
 */
export async function intruder(tabs: Tabs, invite: string, minor?: number): Promise<Intruder> {
  const { group, access } = decodeInvite(invite);
  const credentials = await deriveCredentials(group, access);
  const received: Uint8Array[] = [];
  const links: PeerLink[] = [];
  const state = { link: null as PeerLink | null, isClosed: false, refusals: [] as string[], details: [] as string[] };
  const id = hostId(98);
  const member = `${id}.IIIIIIIIIII` as NodeId;
  const connector = tabs.network.connector(id, minor)((_link, frame) => received.push(frame));
  connector.join(
    { credentials, signalingUrl, member, findExclusion: () => null },
    {
      peerConnected: (link) => {
        links.push(link);
        state.link ??= link;
      },
      peerDisconnected: () => (state.isClosed = true),
      refused: ({ reason, detail }) => {
        state.refusals.push(reason);
        state.details.push(detail);
      },
      signalingChanged: () => undefined,
    },
  );
  await tabs.until(() => state.link !== null, 'the link');
  return { state, received, links, id, member };
}
