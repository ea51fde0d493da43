/**
 * The feature of a backend's replica that opens while its group awaits recovery. It marks the state as possibly stale
 * until a quorum confirms it. Until then the replica has acknowledged nothing, so it follows the recovery into the new
 * generation, where any other replica stops with RECOVERED.
 */
import type { FeatureContext } from '../../host/feature-context.ts';
import type { GroupFeature, SwitchStep } from '../../host/feature.ts';
import { type Generation, isDroppedBy, type Recovery } from '../../identity/group-generation.ts';
import type { ReplicaDatabase } from './replica-database.ts';

export class AwaitedRecovery implements GroupFeature {
  readonly #context: FeatureContext;
  readonly #database: ReplicaDatabase;
  readonly #closed = new AbortController();

  constructor(context: FeatureContext, database: ReplicaDatabase) {
    this.#context = context;
    this.#database = database;
  }

  start(): void {
    this.#markUntilCurrent();
  }

  onSwitch(step: SwitchStep): void {
    if (step === 'links-transferred' && this.#context.replicas.visible.awaitsRecovery) this.#markUntilCurrent();
  }

  #markUntilCurrent(): void {
    const { replicas, group } = this.#context;
    const { networked } = replicas;
    networked.awaitsRecovery = true;
    networked.member.read(() => {
      networked.awaitsRecovery = false;
      group.control.changed();
    });
  }

  followRecoveries(recoveries: readonly Recovery[], enter: (generation: Generation) => void): boolean {
    const { replicas, attachment } = this.#context;
    const { awaitsRecovery, member } = replicas.visible;
    const { lastIndex, lastTerm } = member.components.peers.ownReport;
    const last = { index: lastIndex, term: lastTerm, committed: true };
    // The application must learn that a state which it has seen is not part of the group's history.
    if (!awaitsRecovery || recoveries.some((recovery) => isDroppedBy(recovery, last))) return false;
    if (!attachment.isAttached) return true;
    attachment.drop();
    replicas.transitions.run(async () => {
      enter(await this.#database.renew(this.#closed.signal));
      replicas.networked.member.retire();
      await replicas.startSecondary();
      attachment.attach();
    });
    return true;
  }

  close(): void {
    this.#closed.abort();
  }
}
