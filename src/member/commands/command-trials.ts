/**
 * Runs each new command twice before it is queued, and refuses it if the runs differ (C50). That finds what no seal can
 * pin, such as a `Math.random` that a package has saved, a variable of a module, or a random comparator. Only the
 * sender decides this: in the apply loop, members could decide differently.
 *
 * The runs start from the optimistic state, and the first one becomes the command's prediction. Bringing that state up
 * to date can run every pending command again. With a backlog, that is therefore done only once for as many new
 * commands as are pending, and the others continue from the last trial. Its state may lack other users' latest
 * commands, which can hide a difference, but never causes one.
 */
import type { Clock } from '../../clock.ts';
import type { NodeId } from '../../core/types.ts';
import { RaftError } from '../../errors.ts';
import { isCommand } from '../../machine/log/log-command.ts';
import type { LeaderClock } from '../time/leader-clock.ts';
import type { OptimisticState, PreviewEnd } from './optimistic-state.ts';
import type { ProposalHandle } from './proposal.ts';
import type { SealRequests } from './seal-requests.ts';

export interface CommandTrialsInit<State> {
  readonly id: NodeId;
  readonly clock: Pick<Clock, 'wallTime'>;
  readonly machine: {
    readonly canCompareRuns: boolean;
    readonly version: number | null;
    readonly running: { readonly code: object };
  };
  readonly seal: Pick<SealRequests, 'expected'>;
  readonly leaderClock: Pick<LeaderClock, 'server'>;
  readonly proposals: { readonly pending: number };
  readonly optimisticState: OptimisticState<State>;
}

/** The state after the latest command's trial. */
interface LastTrial<State> extends PreviewEnd<State> {
  /** The machine version that the group ran then. */
  readonly version: number | null;
  /** The number of trials since the exact optimistic state. */
  readonly count: number;
}

/** With up to this many pending commands, every trial starts from the exact optimistic state. */
const shortBacklog = 4;

/**
 * The first difference in each code, by member and machine version. Two coin flips can agree, so equal runs prove
 * nothing afterwards. It outlasts a reopened group, and does not stop the other groups of a backend.
 */
const differences = new WeakMap<object, Map<string, string>>();

export class CommandTrials<State> {
  readonly #init: CommandTrialsInit<State>;
  /** Null while nothing is pending. */
  #last: LastTrial<State> | null = null;

  constructor(init: CommandTrialsInit<State>) {
    this.#init = init;
  }

  /**
   * Tries a payload, and then calls `add`, which queues it.
   * @param time the current group time
   * @throws RaftError NOT_DETERMINISTIC, TOO_LARGE; or whatever `add` throws
   */
  admit(payload: Uint8Array, time: number, add: () => ProposalHandle): ProposalHandle {
    const { clock, machine, seal, leaderClock, optimisticState } = this.#init;
    const { author } = optimisticState;
    // Without a seal, correct rules read the real clock. A user who may not write has no prediction.
    if (!isCommand(payload) || !machine.canCompareRuns || author === null || seal.expected.seal === null) return add();

    const last = this.#continuable();
    const start = last ?? optimisticState.end();
    if (start.preview.seal === null) return add();
    const preview = start.preview.fork();
    const position = optimisticState.positionOf({ time, wallTime: clock.wallTime() }, start.nextIndex);
    const tried = preview.applyTwice(payload, { ...position, author }, leaderClock.server?.isDoubtful);
    this.#refuseAfter(tried.difference, preview.version);

    const proposal = add();
    if (last === null) optimisticState.extend(preview.fork(), { ...tried, proposal });
    this.#last = { preview, nextIndex: start.nextIndex + 1, version: machine.version, count: (last?.count ?? 0) + 1 };
    return proposal;
  }

  /** Returns the last trial, unless it is time to start from the exact optimistic state again. */
  #continuable(): LastTrial<State> | null {
    const { machine, proposals } = this.#init;
    const last = this.#last;
    return last?.version === machine.version && proposals.pending > Math.max(shortBacklog, last.count) ? last : null;
  }

  /** Throws if this or an earlier command has shown a difference. An upgrade ends that, as it brings other code. */
  #refuseAfter(difference: string | null, version: number | null): void {
    const { code } = this.#init.machine.running;
    const key = `${this.#init.id} ${version}`;
    const earlier = differences.get(code)?.get(key);
    if (earlier !== undefined) throw notDeterministic(`two runs of an earlier command differed in ${earlier}`);
    if (difference === null) return;
    differences.set(code, new Map(differences.get(code)).set(key, difference));
    throw notDeterministic(`two runs of this command differ in ${difference}`);
  }

  /** Frees the states of the trials once nothing is pending, because no reader may ever replace them. */
  releaseIfIdle(): void {
    if (this.#last === null || this.#init.proposals.pending > 0) return;
    this.#last = null;
    this.#init.optimisticState.discard();
  }
}

const notDeterministic = (finding: string): RaftError =>
  new RaftError(
    'NOT_DETERMINISTIC',
    `the rules are not deterministic, so the command was not sent: ${finding}. Look for a variable outside the state, ` +
      "a package with its own random numbers, such as Lodash's `shuffle`, or a comparator that is random or does not " +
      'return 0 for a tie. See NOT_DETERMINISTIC in docs/errors.md',
  );
