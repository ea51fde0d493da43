/**
 * Logs a random run of a small Raft as in the paper, in which configurations take effect on append. It has crashes,
 * snapshots, partitions and reordered messages, and can be given a wrong quorum.
 */
import { seededRandom } from '../../../src/core/random.ts';
import type { Voters } from '../../../toolkit/trace/formats/traced-event.ts';
import type { Line } from './logged-run.ts';
import { type Clock, RunLogger } from './run-logger.ts';

const names = ['a', 'b', 'c', 'd', 'e'];

export type Fault = 'wins with two votes' | 'commits alone' | 'commits with two copies';

class Server {
  readonly name: string;
  term = 0;
  role = 'follower';
  votedFor: string | null = null;
  commit = 0;
  /** The number of entries that the trace omits as compacted. */
  compacted = 0;
  entries: readonly { readonly term: number; readonly voters?: Voters }[] = [];
  /** For a candidate, its voters. For a leader, the last index that each server has acknowledged. */
  readonly acks: Map<string, number> = new Map();

  constructor(name: string) {
    this.name = name;
  }

  get voters(): Voters {
    return this.entries.findLast(({ voters }) => voters)?.voters ?? [names];
  }

  /** Orders logs by how up to date they are. */
  get rank(): number {
    return 1e6 * (this.entries.at(-1)?.term ?? 0) + this.entries.length;
  }

  /** @param wrongSize a number of servers that replaces the majority */
  hasQuorum(index: number, wrongSize?: number): boolean {
    return this.voters.every((half) => {
      const count = half.filter((name) => name === this.name || (this.acks.get(name) ?? -1) >= index).length;
      return count >= (wrongSize ?? Math.floor(half.length / 2) + 1);
    });
  }
}

export function paperRun(seed: number, fault?: Fault): Line[] {
  const random = seededRandom(seed);
  const logger = new RunLogger();
  const servers = names.map((name) => new Server(name));
  const wire: (() => void)[] = [];
  // A run with a fault starts in a partition, where the wrong quorum matters.
  let side = fault === undefined ? [] : ['a', 'b'];
  const copies = fault === 'commits alone' ? 1 : fault === 'commits with two copies' ? 2 : undefined;

  function log(server: Server, event: string, received?: Clock): Clock {
    if (server.role === 'candidate' && server.hasQuorum(0, fault === 'wins with two votes' ? 2 : undefined)) {
      server.role = 'leader';
    }
    const { name, term, role, votedFor, entries, compacted, voters } = server;
    for (let index = entries.length; role === 'leader' && index > server.commit; index--) {
      if (entries[index - 1]?.term === term && server.hasQuorum(index, copies)) server.commit = index;
    }
    const terms = entries.slice(compacted).map((entry) => entry.term);
    const state = { term, role, votedFor, commit: server.commit, log: terms, first: compacted + 1, voters };
    return logger.log(name, event, state, received);
  }

  /** @param handle runs at a receiver of the same term, and returns the index to acknowledge, or null */
  function send(from: Server, to: Server, clock: Clock, handle: (receiver: Server) => number | null): void {
    const { term } = from;
    if (side.includes(from.name) !== side.includes(to.name) || random.below(10) === 0) return;
    wire.push(() => {
      if (term > to.term) Object.assign(to, { term, role: 'follower', votedFor: null });
      const index = term === to.term ? handle(to) : null;
      const answer = log(to, 'receives', clock);
      if (index === null) return;
      send(to, from, answer, ({ acks }) => {
        acks.set(to.name, Math.max(index, acks.get(to.name) ?? 0));
        return null;
      });
    });
  }

  function broadcast(from: Server, handle: (receiver: Server) => number | null): void {
    const clock = log(from, 'sends');
    for (const to of servers) if (to !== from) send(from, to, clock, handle);
  }

  function campaign(server: Server): void {
    const { name, rank } = server;
    Object.assign(server, { term: server.term + 1, role: 'candidate', votedFor: name });
    server.acks.clear();
    broadcast(server, (voter) => {
      if (rank >= voter.rank) voter.votedFor ??= name;
      return voter.votedFor === name ? 0 : null;
    });
  }

  function nextVoters({ entries, commit, term, voters: [current = [], joint] }: Server): Voters | undefined {
    if (entries[commit - 1]?.term !== term || entries.slice(commit).some(({ voters }) => voters)) return undefined;
    if (joint !== undefined) return [joint];
    const toggled = names[random.below(names.length)];
    const isSingle = random.below(2) === 0;
    const next = names.filter((name) =>
      isSingle ? current.includes(name) !== (name === toggled) : random.below(2) === 0,
    );
    if (next.length === 0) return undefined;
    return isSingle ? [next] : [current, next];
  }

  function append(leader: Server): void {
    const voters = fault === undefined ? nextVoters(leader) : undefined;
    leader.entries = [...leader.entries, { term: leader.term, ...(voters && { voters }) }];
    const { entries, commit, compacted, rank } = leader;
    broadcast(leader, (follower) => {
      follower.role = 'follower';
      if (follower.entries.length < compacted) follower.compacted = compacted;
      if (rank > follower.rank) follower.entries = entries;
      follower.commit = Math.max(follower.commit, commit);
      return entries.length;
    });
  }

  function act(server: Server, action: number): void {
    const leaders = servers.filter(({ role }) => role === 'leader');
    if (action === 0) side = names.filter(() => random.below(3) === 0);
    else if (action === 1) log(Object.assign(server, { role: 'follower', commit: server.compacted }), 'starts');
    else if (action === 2) log(Object.assign(server, { compacted: server.commit }), 'acts');
    else if (action > 3 && leaders.length > 0) for (const leader of leaders) append(leader);
    else if (server.voters.flat().includes(server.name)) campaign(server);
  }

  for (const server of servers) log(server, 'starts');
  while (logger.lines.length < 400) {
    const server = servers[random.below(servers.length)];
    if (wire.length > 0 && random.below(10) > 0) wire.splice(random.below(wire.length), 1)[0]?.();
    else if (server !== undefined) act(server, random.below(9));
  }
  return logger.lines;
}
