/** Logs a random run of Flotilla's Raft core, in which configurations take effect on commit. */
import { seededRandom } from '../../../src/core/random.ts';
import type { Message } from '../../../src/core/types.ts';
import { bytes, Cluster, steps } from '../../core/cluster.ts';
import type { Line } from './logged-run.ts';
import { type Clock, RunLogger } from './run-logger.ts';

const names = ['a', 'b', 'c', 'd', 'e'];

export function coreRun(seed: number): Line[] {
  const random = seededRandom(seed);
  const anyName = (): string => names[random.below(names.length)] ?? '';
  const configuration = { voters: names.slice(0, 3), learners: names.slice(3) };
  const cluster = new Cluster({ members: names, configuration, seed, isSilent: true, options: { trailingEntries: 0 } });
  const logger = new RunLogger();
  const wire: { readonly message: Message; readonly clock: Clock }[] = [];
  const log = (name: string, event: string, received?: Clock): void => {
    cluster.work(name);
    const { raft, status, entries, disk } = cluster.member(name);
    const state = {
      term: status.term,
      role: status.role,
      votedFor: disk.state.hardState.vote,
      commit: status.commit,
      log: entries.map(({ term }) => term),
      first: raft.startIndex + 1,
      voters: [raft.configuration.voters, raft.configuration.outgoing].filter((half) => half.length > 0),
    };
    const clock = logger.log(name, event, state, received);
    for (const message of cluster.take()) if (random.below(10) > 0) wire.push({ message, clock });
  };
  for (const name of names) log(name, 'starts');
  while (logger.lines.length < 500) {
    const [sent] = random.below(8) === 0 ? [] : wire.splice(random.below(Math.min(wire.length, 4) || 1), 1);
    if (sent !== undefined) {
      cluster.member(sent.message.to).raft.step(sent.message);
      log(sent.message.to, 'receives', sent.clock);
      continue;
    }
    const action = random.below(12);
    const name = action < 6 ? (cluster.leader ?? anyName()) : anyName();
    const member = cluster.member(name);
    const { raft } = member;
    if (action < 3) raft.propose([bytes('x')]);
    else if (action < 5) {
      const change = [...new Set([anyName(), anyName()])].map(
        (id) => `${random.below(2) === 0 ? 'voter' : 'learner'} ${id}`,
      );
      raft.proposeMembership(steps(change.join(', ')), { transition: 'auto', ifVersion: null });
    } else if (action === 6) member.restart();
    else if (action === 7 && member.status.applied > (member.disk.state.snapshot?.index ?? 0)) cluster.compact(name);
    else for (let tick = 0; tick < 12; tick++) raft.tick();
    log(name, action === 6 ? 'starts' : 'acts');
  }
  return logger.lines;
}
