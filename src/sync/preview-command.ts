/** Implements `SyncHost.preview`: tries a command on a copy of the state, without proposing it. */
import { asInvalid } from '../arguments.ts';
import type { RaftError } from '../errors.ts';
import { checkMayPropose } from '../group/replica.ts';
import { encodeCommand } from '../machine/log-command.ts';
import { rejectionError } from '../member/commands/proposal.ts';
import type { SomeGroup } from './context.ts';

export function previewCommand(
  group: SomeGroup,
  command: unknown,
  rules: 'in-force' | 'upgraded',
): RaftError | 'applied' | 'unknown' {
  const replica = group.control.replica();
  const { member } = replica;
  const { machine, applier, optimisticState, leaderClock, raft } = member.components;
  let payload: Uint8Array;
  try {
    checkMayPropose(replica);
    payload = rules === 'in-force' ? machine.encode(command) : encodeCommand(machine.definition, command);
  } catch (error) {
    return asInvalid(error);
  }
  if (applier.refusal !== null) return applier.refusal;
  const { author } = optimisticState;
  if (!machine.canPreview || author === null) return 'unknown';

  const preview = machine.preview();
  const position = { term: raft.term, proposer: member.id, author };
  let index = member.appliedIndex;
  for (const pending of member.proposals) {
    const { time, wallTime } = leaderClock.timesOf(pending);
    // A command that waits for more disks is in the state already.
    if (pending.held === undefined) preview.apply(pending.payload, { ...position, index: ++index, time, wallTime });
  }
  if (rules === 'upgraded' && !preview.upgrade()) return 'unknown';
  const times = leaderClock.timesOf({ time: group.time(), wallTime: Math.floor(group.control.clock.wallTime()) });
  const { outcome } = preview.apply(
    payload,
    { ...position, index: index + 1, ...times },
    leaderClock.server?.isDoubtful,
  );
  if (outcome === null) return 'unknown';
  return outcome.kind === 'applied' ? 'applied' : rejectionError(outcome);
}
