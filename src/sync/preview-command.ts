/** Implements `SyncHost.preview`: tries commands on a copy of the state, without proposing them. */
import { asInvalid } from '../arguments.ts';
import type { RaftError } from '../errors.ts';
import { checkMayPropose } from '../group/replica.ts';
import { rejectionError } from '../member/commands/proposal.ts';
import type { CommandPreview, SomeGroup } from './context.ts';

export function startPreview(group: SomeGroup, rules: 'in-force' | 'upgraded'): CommandPreview {
  const replica = group.control.replica();
  const { member } = replica;
  const { machine, applier, optimisticState, leaderClock, raft, seal } = member.components;
  const { author } = optimisticState;
  const position = { term: raft.term, proposer: member.id, author: author ?? undefined };
  const { expected } = seal;
  let index = member.appliedIndex + expected.entries;

  function afterPending(): ReturnType<typeof machine.preview> | null {
    if (applier.refusal !== null || !machine.canPreview || author === null) return null;
    const copy = machine.preview(expected.seal);
    for (const pending of member.proposals) {
      const { time, wallTime } = leaderClock.timesOf(pending);
      // A command that waits for more disks is in the state already.
      if (pending.held === undefined) copy.apply(pending.payload, { ...position, index: ++index, time, wallTime });
    }
    return rules === 'in-force' || copy.upgrade() ? copy : null;
  }
  const preview = afterPending();

  function apply(command: unknown): RaftError | 'applied' | 'unknown' {
    let payload: Uint8Array;
    try {
      checkMayPropose(replica);
      payload = rules === 'in-force' ? machine.commands.encodeProposal(command) : machine.commands.encode(command);
    } catch (error) {
      return asInvalid(error);
    }
    if (preview === null) return applier.refusal ?? 'unknown';
    const times = leaderClock.timesOf({ time: group.time(), wallTime: Math.floor(group.control.clock.wallTime()) });
    const { outcome } = preview.apply(
      payload,
      { ...position, index: ++index, ...times },
      leaderClock.server?.isDoubtful,
    );
    if (outcome === null) return 'unknown';
    return outcome.kind === 'applied' ? 'applied' : rejectionError(outcome);
  }
  return { apply, state: () => (preview ?? group).state };
}
