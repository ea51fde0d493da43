/**
 * Decides the fate of each failed command: it waits for an upgrade, is listed, or is dropped at the application's
 * request. The outbox stores a failure's row before anybody is asked, so a crash in between leaves an unreviewed row,
 * which any tab finishes.
 */
import { crc32c } from '../encoding/crc32c.ts';
import type { RaftError } from '../errors.ts';
import type { Failure } from '../host/failure-source.ts';
import type { ProposalHandle } from '../member/commands/proposal.ts';
import type { KeptRow } from '../storage/kept-table.ts';
import { needsUpgrade } from './awaited-upgrade.ts';
import type { SyncContext } from './context.ts';
import type { KeptList } from './kept-list.ts';
import { asFailed, commandOf, describeRow, errorOf, ownRules, stamped, waitingReview } from './kept-rows.ts';

/** How long a row is left to the tab whose command has failed. Only that tab has the original error. */
const ownTabFirstMs = 1000;

interface OwnFailure extends Failure {
  /** Whether the group ran earlier rules than this page when the command failed. */
  readonly wasBehind: boolean;
  isStored: boolean;
}

/** The id of a command whose write a stop has interrupted. It is the same once the command has been restored. */
const interruptedId = ({ wallTime, payload }: ProposalHandle): string =>
  `interrupted.${Math.floor(wallTime)}.${crc32c(payload)}`;

export class FailureReview {
  /** The commands that the tracker has proposed. */
  readonly submitted: WeakSet<ProposalHandle> = new WeakSet();
  readonly #context: SyncContext;
  readonly #list: KeptList;
  /** This tab's failures that have no fate yet, by the id of their row. */
  readonly #own = new Map<string, OwnFailure>();
  /** Resolves like `Sent.stored`, for each command that `FailureSource` has reported. */
  readonly #kept = new WeakMap<ProposalHandle, Promise<boolean>>();
  /** The id of each failed command's row, or null if the application has dropped it. */
  readonly #rows = new WeakMap<ProposalHandle, string | null>();
  /** The unreviewed rows of other tabs. */
  readonly #others = new Map<string, 'left' | 'overdue'>();

  constructor(context: SyncContext, list: KeptList) {
    this.#context = context;
    this.#list = list;
    const { restored } = context.group.control.replica().member.components.proposals;
    for (const proposal of restored) context.host.memory.rows.delete(interruptedId(proposal));
    context.host.failures.track((failure) => this.#kept.set(failure.proposal, this.#receive(failure)));
  }

  /** The number of failures without a fate. */
  get count(): number {
    return this.#own.size + this.#unreviewedOfOthers().length;
  }

  /** Returns what has become of a failed command of this tab; undefined if it is a retry that never left its row. */
  fateOf(proposal: ProposalHandle): { readonly row: string } | 'undecided' | 'dropped' | undefined {
    const row = this.#rows.get(proposal);
    if (row === undefined) return undefined;
    if (row === null) return 'dropped';
    return this.#own.has(row) ? 'undecided' : { row };
  }

  #unreviewedOfOthers(): readonly KeptRow[] {
    return this.#list.ofKind(null).filter(({ id }) => !this.#own.has(id));
  }

  async #receive(failure: Failure): Promise<boolean> {
    const { machine, replica } = this.#context.group.control;
    const { proposal, error, row } = failure;
    const running = replica().member.components.machine.version ?? machine.version;
    const own: OwnFailure = { ...failure, wasBehind: running < machine.version, isStored: false };
    if (own.wasBehind && this.#maySendLater(proposal)) row.mayAwait = ownRules(this.#context);
    this.#own.set(row.id, own);
    this.#rows.set(proposal, row.id);
    this.#context.changed();

    const removed = await this.#unlessStopped(failure.removed);
    own.isStored = removed === true;
    if (!own.isStored) this.#own.delete(row.id);
    this.#context.changed();
    if (own.isStored) return true;
    if (removed === false || proposal.outboxState === 'not-persisted')
      return this.#put(proposal, this.#judge(row, own));
    // The next opening restores a stored command, and finds its outcome again.
    return proposal.outboxState === 'persisted' || this.#keepInterrupted(proposal, error);
  }

  #unlessStopped(removed: Promise<boolean>): Promise<boolean | 'stopped'> {
    return new Promise((resolve) => {
      const unsubscribe = this.#context.group.on('stopped', () => resolve('stopped'));
      void removed.then(resolve).then(unsubscribe);
    });
  }

  /** Keeps a command that has failed before it reached the outbox. Resolves like `Sent.stored`. */
  async keepUnstored(proposal: ProposalHandle, error: RaftError): Promise<boolean> {
    const reported = this.#kept.get(proposal);
    if (reported !== undefined) return reported;
    if (error.code === 'SIGNED_OUT') return false;
    if (error.outcome === 'unknown' && proposal.outboxState === 'persisting')
      return this.#keepInterrupted(proposal, error);
    return this.#put(proposal, this.#failedRow(this.#list.newId(), proposal, error));
  }

  #keepInterrupted(proposal: ProposalHandle, error: RaftError): false {
    if (this.#context.group.control.replica().member.stopped?.code === 'SIGNED_OUT') return false;
    const row = this.#failedRow(interruptedId(proposal), proposal, error);
    if (row !== null) this.#list.putInMemory({ ...row, payload: undefined });
    return false;
  }

  #failedRow(id: string, { wallTime, payload, madeBy }: ProposalHandle, error: RaftError): KeptRow | null {
    const row = { id, time: wallTime, payload: payload.slice(), ...(madeBy && { madeBy }) };
    return asFailed(this.#context, row, error, this.#list.followsChange(row));
  }

  #put(proposal: ProposalHandle, row: KeptRow | null): Promise<boolean> {
    this.#rows.set(proposal, row?.id ?? null);
    return this.#list.put(row === null ? [] : [row]);
  }

  /** Starts the wait for the tabs whose rows are unreviewed. */
  watchOthers(): void {
    for (const { id } of this.#unreviewedOfOthers()) {
      if (this.#others.has(id)) continue;
      this.#others.set(id, 'left');
      this.#context.environment.clock.after(ownTabFirstMs, () => {
        this.#others.set(id, 'overdue');
        this.#context.changed();
      });
    }
  }

  /** The ids of the stored rows that this tab should review now. */
  get due(): readonly string[] {
    const own = [...this.#own.values()].filter(({ isStored }) => isStored).map(({ row }) => row);
    const overdue = this.#unreviewedOfOthers().filter(({ id }) => this.#others.get(id) === 'overdue');
    return [...own, ...overdue].map(({ id }) => id);
  }

  /**
   * Reviews stored rows, under the list's lock.
   * @param ids the value of `due` from before the list was read, so that a missing row is one that has been taken
   */
  async review(ids: readonly string[]): Promise<void> {
    const listed: KeptRow[] = [];
    const dropped: string[] = [];
    for (const id of ids) {
      const row = this.#list.get(id);
      const own = this.#own.get(id);
      this.#own.delete(id);
      if (row === undefined || row.review !== undefined) continue;
      const judged = this.#judge(row, own);
      if (judged === null && own !== undefined) this.#rows.set(own.proposal, null);
      if (judged === null) dropped.push(id);
      else listed.push(judged);
    }
    await this.#list.put(listed);
    await this.#list.take(dropped);
  }

  #judge(row: KeptRow, own: OwnFailure | undefined): KeptRow | null {
    const context = this.#context;
    const error = own?.error ?? errorOf(row);
    const mayWait = own ? this.#maySendLater(own.proposal) : row.mayAwait === ownRules(context);
    const readable = mayWait ? commandOf(context, row) : null;
    const waits =
      readable !== null && needsUpgrade(context, this.#list, readable.command, error, own?.wasBehind ?? true);
    if (!waits) return asFailed(context, row, error, this.#list.followsChange(row));
    return { ...stamped(context, row), review: waitingReview(context, describeRow(context, row)) };
  }

  /**
   * A deadline forbids that. So does a caller of `group.propose`, who has been told that the command will never run.
   */
  #maySendLater(proposal: ProposalHandle): boolean {
    const { proposing } = this.#context.group.control;
    if ('expiry' in proposal && proposal.expiry !== null) return false;
    if (this.submitted.has(proposal)) return true;
    const settled = proposing.settledOf(proposal);
    return proposing.restored.some((entry) => entry.settled === settled);
  }
}
