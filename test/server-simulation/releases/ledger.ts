/** The commands of a run of the plan `releases`, and what their proposers were told. */
import { RaftError, type RaftErrorCode } from '../../../src/errors.ts';
import type { Group } from '../../../src/group/group.ts';
import type { Report } from '../report.ts';
import { type Build, checksumOf, type Command, isItemOf, type List, type Receipt } from './project.ts';

export type ListGroup = Group<List, Command, Receipt>;

/** The errors that a fault or a deployment explains. */
const expectedCodes: readonly RaftErrorCode[] = [
  ...(['TIMEOUT', 'CLOSED', 'UPGRADE_REQUIRED', 'UPGRADE_TOO_EARLY'] as const),
  ...(['VERSION_NOT_IN_FORCE', 'COMMAND_OUTDATED', 'REJECTED', 'NOT_ALLOWED'] as const),
];

/** The errors of a browser without access. */
export const refusals: readonly RaftErrorCode[] = ['REMOVED', 'INVITE_ENDED', 'READ_ONLY'];

export class Ledger {
  /** The names of the browsers that the group may refuse: an owner has tried to remove them, or revoked their link. */
  readonly outsiders: Set<string> = new Set();
  readonly #report: Report;
  /** By the id of the command. Null while its outcome is unknown. */
  readonly #outcomes = new Map<number, Receipt | 'not-done' | null>();

  constructor(report: Report) {
    this.#report = report;
  }

  /** Records that a call has failed, and returns its error. */
  failed(caller: string, call: string, error: unknown): RaftError {
    if (!(error instanceof RaftError)) throw error;
    const line = `${caller}: ${call} fails with ${error.code}: ${error.message}`;
    const [browser = ''] = caller.split('/');
    const isRefusal = refusals.includes(error.code);
    if (isRefusal ? this.outsiders.has(browser) : expectedCodes.includes(error.code)) this.#report.tell(line);
    else this.#report.fail(isRefusal ? 'rights' : 'crash', line);
    return error;
  }

  /** Proposes a new command. Resolves with its error, or with null once it is acknowledged. */
  async write(proposer: string, group: ListGroup, { unit }: Build, timeoutMs: number): Promise<RaftError | null> {
    const id = this.#outcomes.size + 1;
    this.#outcomes.set(id, null);
    // No reducer rejects anything, but another branch may name its release first.
    const mayBeRejected = group.control.replica().member.components.machine.running.isUnidentified;
    this.#report.tell(`${proposer} proposes write ${id}`);
    try {
      this.#outcomes.set(id, await group.propose({ id, unit }, { timeoutMs }));
    } catch (cause) {
      const error = this.failed(proposer, `write ${id}`, cause);
      if (error.code === 'REJECTED' && !mayBeRejected) this.#report.fail('versions', `write ${id} is rejected`);
      if (error.outcome === 'not-done') this.#outcomes.set(id, 'not-done');
      this.#report.count(`write failed with ${error.code}`);
      return error;
    }
    this.#report.tell(`${proposer}: write ${id} is acknowledged`);
    this.#report.count('write acknowledged');
    return null;
  }

  /** Checks that a linearizable read has each acknowledged command once, after the list that its proposer saw. */
  async read(reader: string, group: ListGroup): Promise<void> {
    const expected = [...this.#outcomes];
    const { value: list } = await group.read((state) => state, { timeoutMs: 60_000 });
    this.#report.count('read');
    const fail = (id: number, problem: string): void =>
      this.#report.fail('durability', `${reader} reads write ${id} ${problem}: ${list.join(' ')}`);
    for (const [id, outcome] of expected) {
      const times = list.filter((item) => isItemOf(id, item)).length;
      if (times > 1) fail(id, `${times} times`);
      if (outcome === 'not-done' && times > 0) fail(id, 'although it has failed');
      if (outcome === null || outcome === 'not-done') continue;
      if (checksumOf(list.slice(0, outcome.length)) !== outcome.checksum) fail(id, 'otherwise than its proposer');
    }
  }
}
