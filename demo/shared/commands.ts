/** Proposes the commands of a page, and keeps the last one that failed, also one from before a reload. */
import type { CommandOptions, RaftError } from 'flotilla';
import { useGroup } from 'flotilla/react';
import { useCallback, useEffect, useState } from 'react';

export interface Failure<Command> {
  readonly command: Command;
  /** A sentence for users. */
  readonly reason: string;
}

export interface Commands<Command> {
  /** Resolves once the group has decided: true if the command took effect. */
  readonly propose: (command: Command, options?: CommandOptions) => Promise<boolean>;
  /** Null for none since the last proposal. */
  readonly failure: Failure<Command> | null;
}

export function useCommands<Command>(): Commands<Command> {
  const group = useGroup<unknown, Command>();
  const [failure, setFailure] = useState<Failure<Command> | null>(null);
  const follow = useCallback(async (command: Command, outcome: Promise<unknown>): Promise<boolean> => {
    try {
      await outcome;
      return true;
    } catch (error) {
      setFailure({ command, reason: (error as RaftError).userMessage });
      return false;
    }
  }, []);
  useEffect(() => {
    for (const { command, settled } of group.restored) void follow(command, settled);
  }, [group, follow]);
  const propose = useCallback<Commands<Command>['propose']>(
    (command, options) => {
      setFailure(null);
      // The outbox keeps the command until it can be sent.
      return follow(command, group.propose(command, { timeoutMs: Infinity, ...options }));
    },
    [group, follow],
  );
  return { propose, failure };
}
