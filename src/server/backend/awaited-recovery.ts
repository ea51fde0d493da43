/**
 * The feature of a backend's replica that opens while its group awaits recovery. It marks the state as possibly stale
 * until a quorum confirms it. Until then the replica has acknowledged nothing, so it follows the recovery into the new
 * generation, where any other replica stops with RECOVERED.
 */
import { RaftError } from '../../errors.ts';
import { GroupGenerations } from '../../features/recovery/group-generations.ts';
import type { FeatureContext } from '../../host/feature-context.ts';
import type { GroupFeature, SwitchStep } from '../../host/feature.ts';
import { isDroppedBy, type Recovery } from '../../identity/group-generation.ts';
import type { FoundGroup } from '../namespaces/backend-calls.ts';
import type { ReplicaDatabase } from './replica-database.ts';

/**
 * A replica is unconfirmed (`awaitsRecovery`) until a linearizable read completes or one of its own commands is
 * applied. An empty replica that replaces it starts unconfirmed too.
 *
 * `historyReplaced` is aborted when a replacement becomes visible, and only if that may have other entries. A new
 * signal then takes its place.
 */
export class AwaitedRecovery implements GroupFeature {
  readonly #context: FeatureContext;
  readonly #database: ReplicaDatabase;
  readonly #isRolledBack: boolean;
  readonly #closed = new AbortController();
  #history = new AbortController();
  /** Whether the next replica may have other entries than the visible one. */
  #mayDiverge = false;

  constructor(context: FeatureContext, database: ReplicaDatabase, { isRolledBack }: FoundGroup) {
    this.#context = context;
    this.#database = database;
    this.#isRolledBack = isRolledBack === true;
  }

  /** See `BackendReplica.historyReplaced`. */
  get historyReplaced(): AbortSignal {
    return this.#history.signal;
  }

  start(): void {
    this.#markUntilCurrent();
  }

  /** Detaches the copy of a rolled-back store, which must not pass its entries off as committed (I3). */
  whenReady(): Promise<void> {
    if (this.#isRolledBack) this.#replaceReplica(true);
    return Promise.resolve();
  }

  onSwitch(step: SwitchStep): void {
    if (step === 'links-transferred' && this.#context.replicas.networked.awaitsRecovery) this.#markUntilCurrent();
    if (step !== 'visible' || !this.#mayDiverge) return;
    this.#mayDiverge = false;
    this.#history.abort(new RaftError('RECOVERED', 'a recovery has replaced the log: call `commands` again'));
    this.#history = new AbortController();
  }

  /** An applied command of this replica confirms the state too, and can overtake the read. */
  onMemberChanged(): void {
    const { networked } = this.#context.replicas;
    if (!networked.awaitsRecovery) return;
    const { proposals, machine } = networked.member.components;
    if (proposals.session !== null && machine.lastOf(proposals.session) > 0) networked.awaitsRecovery = false;
  }

  #markUntilCurrent(): void {
    const { replicas, group } = this.#context;
    const { networked } = replicas;
    networked.awaitsRecovery = true;
    networked.member.read(() => {
      // A replica that is replaced fails its read, which confirms nothing.
      if (networked !== replicas.networked) return;
      networked.awaitsRecovery = false;
      replicas.makeVisibleIfCaughtUp();
      group.control.changed();
    });
  }

  followRecoveries(recoveries: readonly Recovery[]): boolean {
    const { replicas, attachment } = this.#context;
    const { awaitsRecovery, member } = replicas.visible;
    if (!awaitsRecovery) return false;
    const { lastIndex, lastTerm } = member.components.peers.ownReport;
    const last = { index: lastIndex, term: lastTerm, committed: true };
    if (attachment.isAttached) this.#replaceReplica(recoveries.some((recovery) => isDroppedBy(recovery, last)));
    return true;
  }

  /** Starts an empty replica in the server's generation. It takes over the pending calls. */
  #replaceReplica(mayDiverge: boolean): void {
    const { replicas, attachment, features } = this.#context;
    this.#mayDiverge ||= mayDiverge;
    attachment.drop();
    replicas.transitions.run(async () => {
      const generation = await this.#database.renew(this.#closed.signal);
      for (const feature of features) if (feature instanceof GroupGenerations) feature.current = generation;
      replicas.networked.member.retire();
      await replicas.startSecondary();
      attachment.attach();
    });
  }

  close(): void {
    this.#closed.abort();
  }
}
