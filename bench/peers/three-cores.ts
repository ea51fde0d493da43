/**
 * Three instances of `flotilla/core`, which one loop drives in turn, as `etcd/main.go` drives etcd's raft. The log is
 * in memory, messages are not encoded, and all commands that are due are proposed in one call.
 */
import { emptyState, type Message, type NodeId, peerProtocol, Raft, seededRandom } from '../../src/core/index.ts';
import type { Commands } from '../../test/member/three-members.ts';

class Core {
  readonly raft: Raft;
  readonly inbox: Message[] = [];
  commands = 0;
  bytes = 0;

  constructor(id: NodeId, voters: readonly NodeId[]) {
    this.raft = new Raft({ id, persistent: emptyState(voters), random: seededRandom(voters.indexOf(id) + 1) });
    this.raft.enablePeers(peerProtocol);
  }
}

export class ThreeCores {
  readonly #cores: ReadonlyMap<NodeId, Core>;
  readonly #leader: Core;

  constructor() {
    const ids = ['a', 'b', 'c'] as [NodeId, NodeId, NodeId];
    const leader = new Core(ids[0], ids);
    this.#leader = leader;
    this.#cores = new Map(ids.map((id, i) => [id, i === 0 ? leader : new Core(id, ids)]));
    leader.raft.campaign();
    while (this.#turn());
  }

  /** For each member, the total size of the commands that it has applied. */
  get states(): readonly number[] {
    return [...this.#cores.values()].map(({ bytes }) => bytes);
  }

  /** Proposes all commands on the leader, a fixed number at a time, and returns when all members have applied them. */
  commit(commands: Commands<Uint8Array>, inFlight: number): void {
    const leader = this.#leader;
    const before = leader.commands;
    for (let proposed = 0; proposed < commands.length; this.#turn()) {
      const end = Math.min(leader.commands - before + inFlight, commands.length);
      if (end === proposed) continue;
      const batch: Uint8Array[] = [];
      for (; proposed < end; proposed++) {
        const command = commands.at(proposed);
        if (command !== undefined) batch.push(command);
      }
      if (!leader.raft.propose(batch).accepted) throw new Error('a proposal was refused');
    }
    while (this.#turn());
  }

  /** Lets each member process its messages and its output. Returns whether any member had output. */
  #turn(): boolean {
    let isBusy = false;
    for (const core of this.#cores.values()) {
      const { raft, inbox } = core;
      for (const message of inbox.splice(0)) raft.step(message);
      for (let ready = raft.ready(); ready !== null; ready = raft.ready()) {
        isBusy = true;
        for (const message of ready.messages) this.#cores.get(message.to)?.inbox.push(message);
        for (const { kind, data } of ready.committed) {
          if (kind !== 'command') continue;
          core.commands++;
          core.bytes += data.length;
        }
        raft.advance(ready);
      }
    }
    return isBusy;
  }
}
