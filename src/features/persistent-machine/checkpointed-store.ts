/**
 * Connects a member to the application's database. Each batch of entries is one transaction, which ends with a
 * checkpoint: the applied index and Flotilla's own replicated state. At startup the member adopts that checkpoint as if
 * it had restored a snapshot there, so no entry is applied twice and retried commands find their results.
 *
 * The member's own snapshot and log remain complete. The database may therefore lose its latest commits, or be deleted.
 */
import { invalid } from '../../arguments.ts';
import { type Entry, entryBytes, type HardState, type Index, type PersistentState } from '../../core/types.ts';
import { RaftError } from '../../errors.ts';
import type { ApplyContext, CommandResult, MachineDefinition, Restorer } from '../../machine/machine.ts';
import type { MachineStore, MemberComponents } from '../../member/member-components.ts';
import { defaultMemberOptions, type MemberOptions } from '../../member/member-options.ts';
import { isPromise } from '../../realms.ts';
import {
  type CheckpointContent,
  type CheckpointOwner,
  checksumIn,
  decodeCheckpoint,
  encodeCheckpoint,
} from './checkpoint-format.ts';
import type { Checkpoint, PersistentMachine } from './persistent-machine.ts';
import { hardStateFor, resumePoint } from './resume-point.ts';
import { SnapshotPacer } from './snapshot-pacer.ts';
import { type InstanceRules, storageFailure, StreamingInstance } from './streaming-instance.ts';

export interface CheckpointedStoreInit<State, Command, Result> {
  /** The machine whose `create` returns temporary instances. */
  readonly definition: MachineDefinition<State, Command, Result>;
  readonly rules: InstanceRules<State, Result>;
  readonly database: PersistentMachine<State>;
  readonly owner: CheckpointOwner;
  /** Receives the result of `PersistentMachine.close`, which never rejects. */
  readonly closed?: (done: Promise<void>) => void;
}

type Position = Pick<CheckpointContent, 'index' | 'term'>;

/** The position of a state from which no member may resume. */
const nowhere: Position = { index: 0, term: 0 };

export class CheckpointedStore<State, Command, Result>
  extends StreamingInstance<State, Result>
  implements MachineStore<State, Command, Result>
{
  readonly definition: MachineDefinition<State, Command, Result>;
  readonly #init: CheckpointedStoreInit<State, Command, Result>;
  /** The checkpoint that the database held when it was opened; null if it is new. */
  #found: Checkpoint | null;
  /** The checkpoint to adopt at startup; null if the state is rebuilt, and after startup. */
  #resumed: CheckpointContent | null = null;
  /** The checkpoint that the database must hold, unless another process writes to it. */
  #stored: { readonly index: Index; readonly checksum: number | null } = { index: 0, checksum: null };
  #member: MemberComponents<State, Command, Result> | null = null;
  #isInTransaction = false;
  #isClosed = false;
  readonly #pacer = new SnapshotPacer();

  constructor(init: CheckpointedStoreInit<State, Command, Result>) {
    super(init.database, init.rules);
    this.#init = init;
    this.#found = init.database.checkpoint() ?? null;
    const { definition } = init;
    // A spread omits the methods of a class.
    this.definition = {
      ...definition,
      forProposals: (version) => definition.forProposals(version),
      validate: (command) => definition.validate(command),
      encode: (command) => definition.encode(command),
      decode: (body, version) => definition.decode(body, version),
      decodeResult: (value) => definition.decodeResult(value),
      create: (version) => {
        // The second call, for a new group that starts at an older version, comes before the first command.
        if (version < definition.version) this.#reset(version);
        return this;
      },
      restorer: (version, _form, index = 0) => this.restorer(version, index),
    };
  }

  /**
   * Compares the database with the member's stored state. Call it once, before the member starts.
   * @param isRelaxed whether a power failure may have lost the end of the log
   * @returns the hard state that must be durable before the member starts; null if the stored one suffices
   * @throws RaftError INVALID_ARGUMENT, STORAGE_CORRUPT; see `resumePoint`
   */
  prepare(persistent: PersistentState, isRelaxed: boolean): HardState | null {
    const found = this.#found;
    this.#found = null;
    if (found === null) this.#requireEmpty();
    else this.#resumed = resumePoint(decodeCheckpoint(found), this.#init.owner, persistent, isRelaxed);
    this.#stored = { index: found?.index ?? 0, checksum: checksumIn(found) };
    return hardStateFor(this.#resumed, persistent);
  }

  /** Refuses a database that has data but no checkpoint, because rebuilding it would destroy that data. */
  #requireEmpty(): void {
    const { definition } = this.#init;
    let room = 0;
    for (const section of definition.create(definition.version).snapshot(0)) room += section.byteLength;
    for (const section of super.snapshot(0)) {
      room -= section.byteLength;
      if (room >= 0) continue;
      const remedy = 'start with an empty database, and import existing data with commands';
      throw invalid(`the machine's database has no checkpoint, but more data than the initial state: ${remedy}`);
    }
  }

  start(member: MemberComponents<State, Command, Result>, options: Partial<MemberOptions> = {}): void {
    const { raft, applier, snapshots, driver, clock } = member;
    const { maxLogBytes, snapshots: thresholds } = { ...defaultMemberOptions, ...options };
    this.#member = member;
    this.#pacer.limit = Math.max(maxLogBytes, thresholds.bytes);
    snapshots.split = (sections, partBytes) => this.#pacer.split(sections, partBytes);
    if (this.#resumed === null && raft.snapshot !== null) {
      snapshots.restore(raft.snapshot);
      return;
    }
    // Continue after the member's constructor has returned, like a restore, because listeners may be called.
    applier.isStarting = true;
    clock.defer(() =>
      driver.react(() => {
        if (this.#resumed === null) this.#reset(this.#init.definition.version);
        else this.#resume(member, this.#resumed);
        applier.isStarting = false;
      }),
    );
  }

  #resume(member: MemberComponents<State, Command, Result>, { index, sections }: CheckpointContent): void {
    const { raft, machine, applier, snapshots, groupClock } = member;
    const skipped: Entry[] = [];
    for (let at = raft.appliedIndex + 1; at <= index; at++) {
      const entry = raft.entryAt(at);
      if (entry !== undefined) skipped.push(entry);
    }
    raft.skipTo(index);
    try {
      machine.restore(sections);
    } catch (error) {
      // UPGRADE_REQUIRED: newer code wrote the database.
      if (error instanceof RaftError) applier.skipSnapshot(index, error);
      else this.failure = storageFailure(error);
      return;
    } finally {
      this.#resumed = null;
    }
    groupClock.applied();
    applier.restored(index);
    // Without counting these entries, a member that restarts often would never compact its log.
    for (const entry of skipped) this.#pacer.applied(entryBytes(entry));
    snapshots.applied(skipped);
  }

  /** Replaces the state with the initial one of `version`. An error becomes the `failure`. */
  #reset(version: number): void {
    try {
      const restorer = this.restorer(version, 0);
      for (const section of this.#init.definition.create(version).snapshot(0)) restorer.add(section);
      restorer.end();
    } catch (error) {
      this.failure ??= storageFailure(error);
    }
  }

  override restorer(version: number, index: Index): Restorer<this> {
    if (this.#resumed !== null) return { add: () => undefined, end: () => this };
    // Invalidate the checkpoint first, so that the restore starts again after a crash.
    this.#commit(nowhere);
    this.#pacer.restart();
    return super.restorer(version, index);
  }

  override apply(body: Uint8Array, context: ApplyContext): CommandResult<Result> {
    this.#pacer.applied(body.byteLength);
    return super.apply(body, context);
  }

  override snapshot(index?: Index): Iterable<Uint8Array> {
    // The application may read the snapshot through another connection, which sees only committed changes.
    this.#commitIfChanged();
    this.#pacer.restart();
    return super.snapshot(index);
  }

  protected override beforeChange(): void {
    if (this.#isInTransaction) return;
    const { database } = this.#init;
    const checksum = this.#access(() => {
      this.requireSynchronous('begin', database.begin?.());
      return checksumIn(database.checkpoint() ?? null);
    });
    this.#isInTransaction = true;
    if (checksum === this.#stored.checksum) return;
    const problem = "the checkpoint in the machine's database differs from the last one that this member committed";
    this.failure = new RaftError('STORAGE_LOST', `${problem}: another tab or process has changed the database`);
    throw this.failure;
  }

  /** Runs a call into the database, in which every error is a failure. */
  #access<Value>(action: () => Value): Value {
    if (this.failure !== null) throw this.failure;
    try {
      return action();
    } catch (error) {
      this.failure ??= storageFailure(error);
      throw this.failure;
    }
  }

  #commit({ index, term }: Position): void {
    const { database, owner } = this.#init;
    this.beforeChange();
    const sections = index === 0 ? [] : (this.#member?.machine.shared() ?? []);
    const checkpoint = encodeCheckpoint({ index, term, sections, ...owner });
    this.#stored = { index, checksum: checksumIn(checkpoint) };
    const written = this.#access(() => database.commit(checkpoint));
    this.#isInTransaction = false;
    if (!isPromise(written)) return;
    written.catch((error: unknown) => {
      this.failure ??= storageFailure(error);
      this.#member?.driver.schedule();
    });
  }

  /** The last applied entry, or `nowhere` if the state must be rebuilt after a restart. */
  get #position(): Position {
    if (this.#member === null) return nowhere;
    const { raft, machine, applier, snapshots } = this.#member;
    const { appliedIndex: index, haltReason, diverged } = applier;
    // A machine that ran out of memory may have applied a part of a command.
    const isIntact = diverged === null && (haltReason === null || haltReason.code === 'UPGRADE_REQUIRED');
    // Before the first command, the initial state depends on the version of the code.
    if (!isIntact || snapshots.isRestoring || machine.version === null) return nowhere;
    return raft.entryAt(index) ?? (raft.snapshot?.index === index ? raft.snapshot : nowhere);
  }

  #commitIfChanged(): void {
    // A halted machine keeps its checkpoint, from which newer code resumes.
    if (!this.#isInTransaction && this.#member?.applier.haltReason !== null) return;
    const position = this.#position;
    if (this.#isInTransaction || position.index !== this.#stored.index) this.#commit(position);
  }

  flush(): void {
    if (this.#isClosed) return;
    try {
      this.#commitIfChanged();
    } catch (error) {
      if (this.failure === null) throw error;
    }
    if (this.failure !== null) this.#member?.driver.fail(this.failure);
    else if (this.#pacer.isDue(this.#member?.raft.snapshot?.bytes ?? 0)) this.#member?.snapshots.take();
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.retainState();
    this.endStreams();
    this.failure ??= new RaftError('CLOSED', "the machine's database is closed");
    const done = closeDatabase(this.#init.database);
    this.#init.closed?.(done);
  }
}

/** Closes a database. An error is ignored: the member has stopped, and the log holds whatever the database lacks. */
export async function closeDatabase(database: Pick<PersistentMachine<unknown>, 'close'>): Promise<void> {
  try {
    await database.close?.();
  } catch {
    // See above.
  }
}
