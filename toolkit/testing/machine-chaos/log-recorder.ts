/** Records a group's committed commands during a chaos test, from whichever members are reachable. */
import { invalid } from '../../../src/arguments.ts';
import type { Index } from '../../../src/core/types.ts';
import { RaftError } from '../../../src/errors.ts';
import type { MachineDefinition } from '../../../src/machine/machine.ts';
import { quietWaitsMs } from '../busy-agreement.ts';
import type { Cluster, ClusterMember } from '../cluster.ts';
import type { LogExcerpt } from './log-excerpt.ts';
import type { MachineHistory } from './machine-history.ts';

/** The internal method that the members of both kits have. */
interface LogSource<State, Command, Result> {
  logExcerpt(from: Index | null): Promise<LogExcerpt<State, Command, Result>>;
}

/** The machine that every member must run. */
interface ExpectedMachine {
  readonly name: string;
  readonly version: number;
}

/** Invariant: `log` accounts for every command after `start`, up to `index`, either as itself or as part of a gap. */
export class LogRecorder<State, Command, Result> {
  readonly #cluster: Cluster<State, Command, Result>;
  readonly #machine: ExpectedMachine;
  readonly start: MachineHistory<State, Command, Result>['start'];
  readonly log: MachineHistory<State, Command, Result>['log'][number][] = [];
  index: Index;

  private constructor(
    cluster: Cluster<State, Command, Result>,
    machine: ExpectedMachine,
    start: MachineHistory<State, Command, Result>['start'],
  ) {
    this.#cluster = cluster;
    this.#machine = machine;
    this.start = start;
    this.index = start.index;
  }

  /**
   * Starts recording at the group's current state.
   * @throws RaftError INVALID_ARGUMENT if the group or a member does not run this version of the machine
   */
  static async open<State, Command, Result>(
    cluster: Cluster<State, Command, Result>,
    machine: MachineDefinition<State, Command, Result>,
  ): Promise<LogRecorder<State, Command, Result>> {
    await cluster.untilConverged({ ignoresVoters: true, quietWaitMs: () => quietWaitsMs.application });
    let start: MachineHistory<State, Command, Result>['start'] | null = null;
    let expected: ExpectedMachine | null = null;
    for (const member of cluster.members.filter(({ isAwake }) => isAwake)) {
      const excerpt = await sourceOf(member).logExcerpt(null);
      expected ??= expectedMachine(machine, excerpt.machine);
      checkMachineOf(member.name, excerpt, expected);
      if ('state' in excerpt.content) start = { index: excerpt.index, state: excerpt.content.state };
    }
    if (start === null || expected === null) throw invalid('the cluster has no open member');
    return new LogRecorder(cluster, expected, start);
  }

  /**
   * Extends the log with everything that `member` has applied. Returns null if the member is gone.
   * @throws RaftError INVALID_ARGUMENT if the group or the member now runs another version of the machine
   */
  async collect(member: ClusterMember<State, Command, Result>): Promise<{ readonly user: string | null } | null> {
    const excerpt = await this.#fetch(member);
    if (excerpt === null || 'commands' in excerpt.content) return excerpt;
    for (const other of this.#cluster.members) {
      if (other !== member && other.isAwake && this.index < excerpt.index) await this.#fetch(other);
    }
    if (this.index < excerpt.index) {
      this.log.push({ kind: 'gap', from: this.index + 1, index: excerpt.index, state: excerpt.content.state });
      this.index = excerpt.index;
    }
    return excerpt;
  }

  async #fetch(member: ClusterMember<State, Command, Result>): Promise<LogExcerpt<State, Command, Result> | null> {
    let excerpt: LogExcerpt<State, Command, Result>;
    try {
      excerpt = await sourceOf(member).logExcerpt(this.index + 1);
    } catch {
      // A fault has closed the member, or its page is loading.
      return null;
    }
    checkMachineOf(member.name, excerpt, this.#machine);
    if ('commands' in excerpt.content) {
      // Another client may have extended the log in the meantime.
      this.log.push(...excerpt.content.commands.filter(({ index }) => index > this.index));
      this.index = Math.max(this.index, excerpt.index);
    }
    return excerpt;
  }
}

function sourceOf<State, Command, Result>(
  member: ClusterMember<State, Command, Result>,
): LogSource<State, Command, Result> {
  if ('logExcerpt' in member) return member as LogSource<State, Command, Result>;
  throw new RaftError('NOT_SUPPORTED', 'with `machine`, runChaos needs a cluster from `openCluster` or Playwright');
}

/** A test imports the reducer's source file, while a build gives the same rules the version of their release. */
function expectedMachine(
  { name, version, fingerprint }: Pick<MachineDefinition<unknown, never, unknown>, 'name' | 'version' | 'fingerprint'>,
  built: LogExcerpt<unknown, unknown, unknown>['machine'],
): ExpectedMachine {
  return { name, version: built.isRelease && fingerprint === undefined ? built.version : version };
}

/** Refuses other versions, because their commands and states have shapes that the reducer does not know. */
function checkMachineOf(
  member: string,
  { machine: own, groupVersion }: LogExcerpt<unknown, unknown, unknown>,
  { name, version }: ExpectedMachine,
): void {
  const given = `\`machine\` is version ${version} of "${name}"`;
  // A page from a development server may wrap the same machine in `developmentMode`.
  const isSameName = own.name === name || own.name.replace(/( with access control)? \(development\)$/, '') === name;
  if (!isSameName || own.version !== version) {
    throw invalid(`${given}, but member ${member} has version ${own.version} of "${own.name}": pass the same machine`);
  }
  if (groupVersion !== null && groupVersion !== version) {
    throw invalid(`${given}, but the group runs version ${groupVersion}: upgrade the group before the chaos test`);
  }
}
