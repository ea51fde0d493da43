/** Three real members in one process, with stores that persist nothing. */
import { emptyState } from '../../src/core/initial-state.ts';
import { seededRandom } from '../../src/core/random.ts';
import type { NodeId } from '../../src/core/types.ts';
import { type HostSigner, hostSigner, makeIdentity } from '../../src/identity/host-keys.ts';
import { memberId } from '../../src/ids.ts';
import type { MachineDefinition } from '../../src/machine/machine.ts';
import { Member } from '../../src/member/member.ts';
import { newProposals } from '../../src/member/commands/proposals.ts';
import type { ProposalOutcome } from '../../src/member/commands/proposal.ts';
import { defaultProposalLimits } from '../../src/member/member-options.ts';
import { emptyOutbox, type Storage } from '../../src/storage/storage.ts';
import { systemClock } from '../../src/system-clock.ts';
import type { MemberMessage } from '../../src/transport/messages.ts';

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

const clock = systemClock;

const done = (_given: unknown, told: (error: null) => void): void => queueMicrotask(() => told(null));

const storage: Storage = {
  outbox: emptyOutbox,
  durability: 'memory',
  load: (told) => told(null),
  write: done,
  stage: done,
  keep: done,
  // No member is behind the log of another.
  readSnapshot: () => undefined,
  close: () => undefined,
};

/** An array of commands, or an object that creates each command when it is proposed. */
export type Commands<Command> = Pick<readonly Command[], 'length' | 'at'>;

export class ThreeMembers<State, Command> {
  readonly #members: readonly Member<State, Command, unknown>[];

  private constructor(members: readonly Member<State, Command, unknown>[]) {
    this.#members = members;
  }

  /**
   * Bootstraps a group whose first member is the leader.
   * @param carry returns a message as its recipient gets it. By default, messages are passed without encoding.
   */
  static async found<State, Command>(
    machine: MachineDefinition<State, Command, unknown>,
    carry = (message: MemberMessage): MemberMessage => message,
  ): Promise<ThreeMembers<State, Command>> {
    const members: Map<NodeId, Member<State, Command, unknown>> = new Map();
    const signers = await Promise.all([1, 2, 3].map(async () => hostSigner(await makeIdentity())));
    const idOf = (signer: HostSigner): NodeId => memberId(signer.id, 'A'.repeat(11));
    const ids = signers.map(idOf);
    const silent = { stateChanged: () => undefined, statusChanged: () => undefined };
    for (const [i, signer] of signers.entries()) {
      const id = idOf(signer);
      const persistent = emptyState(ids);
      const limits = { ...defaultProposalLimits, maxPending: 1_000_000, maxPendingBytes: 2 ** 30 };
      const random = seededRandom(i + 1);
      const member = new Member({
        id,
        persistent,
        storage,
        clock,
        random,
        machine,
        proposals: newProposals<unknown>(random, clock, limits),
        listener: silent,
        transport: {
          send: (to, message) => {
            setImmediate(() => members.get(to)?.receive(carry(message)));
            return true;
          },
        },
      });
      members.set(id, member);
    }
    for (const [id, member] of members)
      for (const other of ids) if (other !== id) member.peerConnected(other, machine.version);
    const group = new ThreeMembers([...members.values()]);
    const [leader] = group.#members;
    leader?.campaign();
    while (leader?.status().leader !== leader?.id || leader?.hasQuorum !== true) await turn();
    return group;
  }

  get states(): readonly State[] {
    return this.#members.map(({ state }) => state);
  }

  /** Proposes all commands on the leader, a fixed number at a time, and resolves when all members have applied them. */
  async commit(commands: Commands<Command>, inFlight: number): Promise<void> {
    const [leader] = this.#members;
    if (leader === undefined) throw new Error('there is no member');
    let proposed = 0;
    let ended = 0;
    const proposeNext = (): void => {
      const command = commands.at(proposed++);
      if (command !== undefined) leader.propose(command, settle);
    };
    const settle = ({ kind }: ProposalOutcome<unknown>): void => {
      if (kind === 'failed') throw new Error('a command failed');
      ended++;
      proposeNext();
    };
    for (let i = 0; i < inFlight; i++) proposeNext();
    const isDone = (): boolean =>
      ended === commands.length && this.#members.every(({ appliedIndex }) => appliedIndex === leader.appliedIndex);
    while (!isDone()) await turn();
  }

  close(): void {
    for (const member of this.#members) member.close();
  }
}
