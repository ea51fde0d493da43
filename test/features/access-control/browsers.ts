/** Simulated browsers for access-controlled groups, in virtual time. Each has its own signing key. */
import { AdmissionGate } from '../../../src/features/access-control/admission-gate.ts';
import { expect } from 'vitest';
import type { RaftError } from '../../../src/errors.ts';
import type { Group } from '../../../src/group/group.ts';
import type { GroupReplica } from '../../../src/host/group-replica.ts';
import type { Host, HostDeps } from '../../../src/host/host.ts';
import { makeIdentity } from '../../../src/identity/host-keys.ts';
import type { HostId, PersonId } from '../../../src/ids.ts';
import type { Member } from '../../../src/member/member.ts';
import type { MachineDefinition } from '../../../src/machine/machine.ts';
import { defineMachine } from '../../../src/machine/define/reducer.ts';
import { MemoryDatabase } from '../../../src/storage/memory.ts';
import type { GroupMessage } from '../../../src/transport/messages.ts';
import type { Gate, GroupEntry } from '../../../src/transport/transport.ts';
import { signalingUrl, Tabs } from '../../host/tabs.ts';
import type { LocalGroup } from '../../../src/host/local-group.ts';
import { tableOf } from '../../../src/features/access-control/member/access-policy.ts';

export interface AuthoredText {
  readonly by: string;
  readonly text: string;
}

export type SayingsMachine = MachineDefinition<readonly AuthoredText[], string, number>;

export const defineSayings = (): SayingsMachine =>
  defineMachine({
    name: 'sayings',
    initial: [] as readonly AuthoredText[],
    may: 'editor',
    apply: (state, text: string, { author }) => ({
      state: [...state, { by: author.id, text }],
      result: state.length + 1,
    }),
  });

export const sayings: SayingsMachine = defineSayings();

export type Sayings = Group<readonly AuthoredText[], string, number>;

export type FrameObserver = (at: number, receiver: number, frame: Uint8Array) => void;

export class Browsers extends Tabs {
  /** Called for each frame that a browser receives. */
  onFrame: FrameObserver | undefined;
  /** The group that each browser opened last, by browser number. */
  readonly #open: (LocalGroup | undefined)[] = [];
  readonly #entries: GroupEntry[] = [];
  readonly #diverted = new Map<number, GroupMessage[]>();

  /** Opens a browser, and generates its key on first use. */
  async browser(number: number, more: Partial<HostDeps> = {}): Promise<Host> {
    const database = (this.databases[number] ??= new MemoryDatabase(await makeIdentity()));
    const connect = this.network.connector(database.host);
    const host: Host = this.open(number, {
      connector: (received) => {
        const connector = connect((link, frame, lane) => {
          this.onFrame?.(this.clock.now(), number, frame);
          const diverted = this.#diverted.get(number);
          if (diverted === undefined) received(link, frame, lane);
          else diverted.push(link.decode(frame)?.message ?? expect.fail('an invalid frame'));
        });
        return {
          ...connector,
          join: (entry, listener) => {
            // Skip rooms, which have no admission gate.
            if (entry.gate !== undefined) {
              this.#open[number] = host.internals().groups.get(entry.credentials.group);
              this.#entries[number] = entry;
            }
            return connector.join(entry, listener);
          },
        };
      },
      ...more,
    });
    return host;
  }

  /** Makes a browser ignore all further messages while its links stay open. Returns the list that collects them. */
  divertMessages(number: number): readonly GroupMessage[] {
    const messages: GroupMessage[] = [];
    this.#diverted.set(number, messages);
    return messages;
  }

  /** Returns whether a browser has a link to another one in its group. */
  isLinked(number: number, to: number): boolean {
    return [...this.replicaOf(number).connections.links].some(({ link }) => link.peer === this.host(to));
  }

  async create(): Promise<Sayings> {
    return this.opened((await this.browser(0)).create(sayings, signalingUrl));
  }

  async join(number: number, invite: string): Promise<Sayings> {
    return this.opened((await this.browser(number)).join(sayings, invite));
  }

  /** Creates a group of `count` browsers, and waits until all are admitted and have the first group secret. */
  async users(count: number): Promise<readonly Sayings[]> {
    const first = await this.create();
    const groups = [first];
    for (let i = 1; i < count; i++) groups.push(await this.join(i, first.invite));
    const numbers = groups.map((_, i) => i);
    await this.until(() => groups.every(isRunning) && this.sharePrivateTopic(...numbers), 'all to be in');
    return groups;
  }

  memberOf(number: number): Member<unknown, never, unknown> {
    return this.replicaOf(number).member;
  }

  groupOf(number: number): LocalGroup {
    const local = this.#open[number];
    if (local === undefined) throw new Error(`browser ${number} has no group open`);
    return local;
  }

  replicaOf(number: number): GroupReplica {
    return this.groupOf(number).replicas.networked;
  }

  user(number: number): PersonId {
    return this.host(number) as string as PersonId;
  }

  host(number: number): HostId {
    return this.databases[number]?.host ?? ('' as HostId);
  }

  /** Returns the private topic that a browser uses, or null if it has none. */
  topicOf(number: number): string | null {
    return this.#entries[number]?.rendezvous?.().privateTopic?.topic ?? null;
  }

  /** Returns the admission gate of the group that a browser has open. */
  admissionGateOf(number: number): Gate {
    const gate = this.#entries[number]?.gate?.();
    if (!(gate instanceof AdmissionGate)) throw new Error(`browser ${number} has no admission gate`);
    return gate;
  }

  /** Returns whether the browsers share one private topic, and the first browser has no secret rotation due. */
  sharePrivateTopic(...numbers: readonly number[]): boolean {
    const topics = new Set(numbers.map((number) => this.topicOf(number)));
    const [first = 0] = numbers;
    return topics.size === 1 && !topics.has(null) && tableOf(this.memberOf(first))?.isSecretDue === false;
  }
}

export const isRunning = (group: Sayings): boolean => group.status().phase === 'running';
export const stopReasonOf = (group: Sayings): RaftError | null => group.status().stopped;
