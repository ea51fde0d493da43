/** Defines a mutant: a known bug, and the change to the core, incoming messages or storage that reintroduces it. */
import type { Raft, RaftInit } from '../../../src/core/raft.ts';
import type { Rules } from '../../../src/core/safety-rules.ts';
import type { SessionLimits, Sessions } from '../../../src/machine/apply/sessions.ts';
import type { AccessRules } from '../../../src/features/access-control/table/access-rules.ts';
import type { DecideVoters } from '../../../src/member/membership/voter-policy.ts';
import type { MemberMessage } from '../../../src/transport/messages.ts';
import type { StorageMutant } from '../../world/sim-storage.ts';
import type { PlanOptions } from '../plan-options.ts';

/** Transforms a message before a member receives it. Returns null to drop it. */
export type MessageChange = (message: MemberMessage, raft: Raft | null) => MemberMessage | null;

export interface Mutant extends StorageMutant {
  readonly name: string;
  /** Its rows in docs/internals: the protocol rules that it breaks, then the bugs that others shipped, such as `A1`. */
  readonly breaks: string;
  readonly bug: string;
  /** Rules of the core that are replaced by wrong versions. */
  readonly rules?: Partial<Rules>;
  readonly createRaft?: (init: RaftInit) => Raft;
  /** Creates the change for each run, so that any counters start at zero. */
  readonly receives?: () => MessageChange;
  /** Creates a faulty replacement for the session table. */
  readonly createSessions?: (limits: SessionLimits) => Sessions;
  /** Access control rules that are replaced by wrong versions. */
  readonly accessRules?: Partial<AccessRules>;
  /** Replaces the policy by which a leader promotes and demotes voters. */
  readonly decideVoters?: DecideVoters;
  /** The options of the plans in which the bug shows, if default plans reach it rarely or never. */
  readonly showsIn?: PlanOptions;
  /** Whether a removed member shuts down before the remaining members know of its removal. */
  readonly endsUnnoticed?: boolean;
  /** Whether a member with a lost store rejoins under its old id. */
  readonly forgetsIncarnation?: boolean;
}

/** Builds mutants from table rows that all set the same field, `part`. */
export function mutantsOf<Part extends keyof Mutant>(
  part: Part,
  rows: readonly (readonly [name: string, breaks: string, bug: string, change: NonNullable<Mutant[Part]>])[],
): readonly Mutant[] {
  return rows.map(([name, breaks, bug, change]) => ({ name, breaks, bug, [part]: change }));
}
