/** The form of a mutant: a known bug, and what it changes of the core, of incoming messages, or of the storage. */
import type { Raft, RaftInit } from '../../../src/core/raft.ts';
import type { Rules } from '../../../src/core/safety-rules.ts';
import type { SessionLimits, Sessions } from '../../../src/machine/sessions.ts';
import type { PeopleRules } from '../../../src/people/rules.ts';
import type { DecideVoters } from '../../../src/member/voter-policy.ts';
import type { MemberMessage } from '../../../src/transport/messages.ts';
import type { StorageMutant } from '../../world/sim-storage.ts';

/** Changes a message on its way into a member; null drops it. */
export type MessageChange = (message: MemberMessage, raft: Raft | null) => MemberMessage | null;

export interface Mutant extends StorageMutant {
  readonly name: string;
  /** Its rows in docs/internals/rules.md: the rules that it breaks, then the bugs that others shipped, such as `A1`. */
  readonly breaks: string;
  readonly bug: string;
  /** Rules of the core that are replaced by wrong versions. */
  readonly rules?: Partial<Rules>;
  readonly createRaft?: (init: RaftInit) => Raft;
  /** Creates the change for each run, so that any counters start at zero. */
  readonly receives?: () => MessageChange;
  /** Replaces what the group remembers of its sessions. */
  readonly createSessions?: (limits: SessionLimits) => Sessions;
  /** Rules of people that are replaced by wrong versions. */
  readonly people?: Partial<PeopleRules>;
  /** Replaces the policy by which a leader gives votes and takes them. */
  readonly decideVoters?: DecideVoters;
  /** Whether a removed member ends although the others may not know of its removal. */
  readonly endsUnnoticed?: boolean;
  /** Whether a lost store comes back under its old id. */
  readonly forgetsIncarnation?: boolean;
}

/** A table of mutants that change the same thing. */
export function mutantsOf<Part extends keyof Mutant>(
  part: Part,
  rows: readonly (readonly [name: string, breaks: string, bug: string, change: NonNullable<Mutant[Part]>])[],
): readonly Mutant[] {
  return rows.map(([name, breaks, bug, change]) => ({ name, breaks, bug, [part]: change }));
}
