/**
 * Checks access control. S23: a command takes effect only if its device signed it, in a session opened since the device
 * joined, and if its user may write at that log index. S24: no user has a permission that was not granted, or lacks one
 * that was (see `access-judge.ts`).
 */
import type { Index } from '../../../src/core/types.ts';
import type { HostId } from '../../../src/ids.ts';
import { decodeHeader, openedAt, proofBytes } from '../../../src/machine/log/log-command.ts';
import type { ApplyContext } from '../../../src/machine/machine.ts';
import { commandStatement, deviceOf, type Operation } from '../../../src/features/access-control/table/operations.ts';
import type { Author } from '../../../src/machine/author.ts';
import type { Moment } from '../../../src/machine/apply/command-policy.ts';
import {
  type AccessRules,
  type Right,
  standardAccessRules,
} from '../../../src/features/access-control/table/access-rules.ts';
import { AccessTable } from '../../../src/features/access-control/table/access-table.ts';
import { simGroup, simKeys } from '../../world/sim-access-control.ts';
import type { MemberRun } from '../cluster/member-run.ts';
import { type SignedAction, AccessJudge } from './access-judge.ts';
import type { Fail } from './violation.ts';
import { decodeEntry } from '../../../src/machine/log/entries.ts';

const publicKeyBytes = 32;

/** How long all owners must be inactive before a takeover, in milliseconds. Scaled down from a month to fit a run. */
const takeOverMs = 5_000;
const monthMs = 30 * 24 * 60 * 60 * 1000;
const rules: AccessRules = {
  ...standardAccessRules,
  mayTakeOver: ({ role, silentMs }) =>
    standardAccessRules.mayTakeOver({ role, silentMs: (monthMs / takeOverMs) * silentMs }),
};

/** A device that knows the invite from before access control was enabled, but was never admitted. */
export const stranger = 'stranger' as HostId;

/** The separator in device names. Devices of the same simulated human have the same name up to this character. */
export const nextBrowser = '-';

type Watch = (table: AccessTable, act: SignedAction['act'], at: Moment) => (isDone: boolean) => void;

/** An `AccessTable` that reports every command, and whether it succeeded, to a watcher. */
class WatchedTable extends AccessTable {
  readonly #watch: Watch;

  constructor(given: AccessRules, watch: Watch) {
    super(given);
    this.#watch = watch;
  }

  #tell<Result>(act: SignedAction['act'], at: Moment, take: () => Result): Result {
    const tell = this.#watch(this, act, at);
    let isDone = false;
    try {
      const result = take();
      isDone = true;
      return result;
    } finally {
      tell(isDone);
    }
  }

  override enable(first: Parameters<AccessTable['enable']>[0], at: Moment): void {
    this.#tell({ kind: 'begin', ...first }, at, () => super.enable(first, at));
  }

  override act(operation: Operation, author: Author, at: Moment): unknown {
    // `super.act` calls `enable`, which reports the operation.
    if (operation.kind === 'begin') return super.act(operation, author, at);
    return this.#tell(operation, at, () => super.act(operation, author, at));
  }

  override authorize(author: Author, right: Right, at: Moment): void {
    if (right === 'write') this.#tell('write', at, () => super.authorize(author, right, at));
    else super.authorize(author, right, at);
  }
}

export class AuthorsChecker {
  readonly #fail: Fail;
  readonly #judge: AccessJudge;
  /** The log index of the last checked command. Each command is checked once, on the first member that applies it. */
  #judged: Index = 0;

  constructor(fail: Fail) {
    this.#fail = fail;
    this.#judge = new AccessJudge({
      wrong: (what) => fail('S24', what),
      humanOf: (device) => device.split(nextBrowser)[0] ?? device,
      guests: [stranger],
      silentMs: takeOverMs,
    });
  }

  /** Creates a member's `AccessTable`, instrumented for S24. `broken` holds the access rules that a mutant breaks. */
  newTable(runOf: () => MemberRun, broken: Partial<AccessRules> = {}): AccessTable {
    return new WatchedTable({ ...rules, ...broken }, (table, act, at) => {
      if (at.index <= this.#judged) return () => undefined;
      this.#judged = at.index;
      return this.#judge.watch(table, { ...signedIn(runOf(), at.index), act, at });
    });
  }

  applied(run: MemberRun, { index, author, isDue }: ApplyContext): void {
    const { table } = run.home;
    const entry = run.raft.entryAt(index);
    if (table === null || entry === undefined) return;
    // A due entry contains no command, so it has no signature.
    if (isDue && decodeEntry(entry)?.content.kind === 'due') return;
    const { by, signer, opened } = signedIn(run, index);
    const wrong = (what: string): void => this.#fail('S23', `${run.id} applied ${index} of ${by}, ${what}`);
    if (signer !== by) wrong('which has not signed it');
    if (opened < (table.device(by)?.since ?? Number.POSITIVE_INFINITY)) {
      wrong('whose session predates its admission to the group');
    }
    if (author?.role !== 'owner' && author?.role !== 'editor')
      wrong(`whose role at that index is ${author?.role ?? 'none'}`);
    if (!table.users.some(({ role }) => role === 'owner')) wrong('and the group has no owner');
  }
}

/**
 * Returns the device that an entry names as its author, and the device that signed it. The entry that enables access
 * control is unsigned.
 */
function signedIn({ raft }: MemberRun, index: Index): Pick<SignedAction, 'by' | 'signer' | 'opened'> {
  const entry = raft.entryAt(index);
  if (entry === undefined) throw new RangeError(`entry ${index} was applied, but is missing from the log`);
  const { session, sequence, payloadAt, isSigned } = decodeHeader(entry.data);
  const by = deviceOf(session);
  const opened = openedAt(session);
  if (!isSigned && by === '') return { by, signer: by, opened };
  const proof = entry.data.subarray(payloadAt - proofBytes, payloadAt);
  const statement = commandStatement(simGroup, '', { session, sequence }, entry.data.subarray(payloadAt));
  let signer = 'nobody' as HostId;
  simKeys(by).check(proof.subarray(0, publicKeyBytes), proof.subarray(publicKeyBytes), statement, (found) => {
    signer = found ?? signer;
  });
  return { by, signer, opened };
}
