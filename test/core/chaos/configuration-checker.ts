/** Checks the invariants of membership changes. */
import { fail } from 'node:assert';
import { isBanned, membersOf } from '../../../src/core/configuration.ts';
import type { Configuration, Index, NodeId } from '../../../src/core/types.ts';
import { type Member, shape } from '../cluster.ts';

export class ConfigurationChecker {
  /** The configuration at each applied index. */
  readonly #inForce: Map<Index, Configuration> = new Map();
  /** For each removed member, the configuration version that removed it. */
  readonly #removedIn: Map<NodeId, Index> = new Map();
  readonly #checked: Set<Configuration> = new Set();

  check({ id, raft, disk }: Member): void {
    let inLog = 0;
    for (let i = raft.commit + 1; i <= raft.lastIndex; i++) if (raft.entryAt(i)?.kind === 'configuration') inLog++;
    const { entries, hardState } = disk.state;
    const onDisk = entries.filter(({ kind, index }) => kind === 'configuration' && index > hardState.commit).length;
    if (Math.max(inLog, onDisk) > 1) fail(`two changes are uncommitted: in the log or on the disk of ${id}`);

    const { configuration } = raft;
    // The configuration of a received snapshot is in force before the state machine has restored it.
    const appliedIndex = Math.max(raft.appliedIndex, raft.startIndex);
    // A member that joined later has no configuration until it applies its first one.
    if (configuration.voters.length === 0) return;
    const known = this.#inForce.get(appliedIndex) ?? configuration;
    this.#inForce.set(appliedIndex, configuration);
    if (known !== configuration && shape(known) !== shape(configuration)) {
      fail(`configurations differ: at ${appliedIndex}, ${id} has ${shape(configuration)}, others ${shape(known)}`);
    }
    if (!this.#checked.has(configuration)) this.#nobodyReturns(configuration);
    this.#checked.add(configuration);
  }

  /** Checks that no removed (M10) or banned (M19) id is a member again. */
  #nobodyReturns(configuration: Configuration): void {
    const { version, voters, learners, learnersNext, removed } = configuration;
    for (const id of removed) this.#removedIn.set(id, Math.min(version, this.#removedIn.get(id) ?? version));
    for (const id of membersOf(configuration)) {
      if ((this.#removedIn.get(id) ?? version) < version) fail(`a removed member has returned: ${id} in ${version}`);
    }
    for (const id of [...voters, ...learners, ...learnersNext]) {
      if (isBanned(configuration, id)) fail(`a banned id is a member: ${id} in ${version}`);
    }
  }
}
