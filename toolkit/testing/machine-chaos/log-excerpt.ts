/** Reads a member's committed commands for `LogRecorder`. It runs beside the `Group`: in Node, or in the page. */
import type { Index } from '../../../src/core/types.ts';
import type { RaftError } from '../../../src/errors.ts';
import type { Group } from '../../../src/group/group.ts';
import { proposalIn } from '../../../src/machine/log/command-ids.ts';
import { sealAt } from '../../../src/machine/environment/seal.ts';
import type { LoggedCommand } from './machine-history.ts';

/** What a member has applied since some index. */
export interface LogExcerpt<State, Command, Result> {
  /** The machine of the member's code. */
  readonly machine: { readonly name: string; readonly version: number; readonly isRelease: boolean };
  /** The machine version that the group runs; null before the first command. */
  readonly groupVersion: number | null;
  /** The id of the member's user; null without access control, and until the user is admitted. */
  readonly user: string | null;
  /** The index of the last entry that the excerpt reflects. */
  readonly index: Index;
  /** The commands, or else the resulting state if the member no longer has them all. */
  readonly content: { readonly commands: readonly LoggedCommand<Command, Result>[] } | { readonly state: State };
}

/** Returns the commands that a member has applied from index `from` on. If `from` is null, returns its state. */
export function logExcerptOf<State, Command, Result>(
  group: Group<State, Command, Result>,
  from: Index | null,
): LogExcerpt<State, Command, Result> {
  const { member } = group.control.replica();
  const { name, version, fingerprint } = group.control.machine;
  const commands = from === null ? null : commandsFrom(group, from);
  return {
    machine: { name, version, isRelease: fingerprint !== undefined },
    groupVersion: member.machineVersion,
    user: group.me?.id ?? null,
    index: member.components.applier.stateIndex,
    content: commands === null ? { state: group.state } : { commands },
  };
}

/** Returns null if some of the commands were compacted. */
function commandsFrom<State, Command, Result>(
  group: Group<State, Command, Result>,
  from: Index,
): LoggedCommand<Command, Result>[] | null {
  const { member } = group.control.replica();
  const commands: LoggedCommand<Command, Result>[] = [];
  try {
    for (let next = member.committed(from); next !== null; next = member.committed(next.index + 1)) {
      const entry = next.isDue === true ? undefined : member.components.raft.entryAt(next.index);
      const proposal = entry && proposalIn(entry);
      const seal = sealAt(member.components.machine.seal, next.index);
      commands.push({
        ...next,
        proposal: proposal ? `${proposal.session}#${proposal.sequence}` : null,
        ...(seal && { seal }),
      });
    }
  } catch (error) {
    // `instanceof` would fail in a page, which bundles its own copy of the class.
    if ((error as Partial<RaftError>).code === 'COMPACTED') return null;
    throw error;
  }
  return commands;
}
