/**
 * The releases in an application's code, and the conversions between them. They form a graph without cycles: a release
 * has one predecessor, or several if it joins branches. Its root can be the adopted machine, which has no fingerprint
 * and keeps its own chain of versions.
 *
 * Two branches can give one version number to different code. Whatever decides the meaning of an entry therefore starts
 * from a fingerprint, and looks only at that release and its ancestors, which are the same in all code that has it.
 */
import type { Conversion } from '../define/command-conversion.ts';
import { runMigration } from '../environment/guarded-rules.ts';
import type { MachineDefinition, MachineInstance, Pinning } from '../machine.ts';
import { differenceOf } from '../data/plain-difference.ts';
import { type Fingerprint, tagOf, withoutTag, withTag } from './fingerprint.ts';
import type { ScopedRules } from '../environment/rules-scope.ts';
import { runRules } from '../environment/run-rules.ts';

/** The reducer of one release, without predecessors; or the adopted machine, with its chain of them. */
export interface Rules extends MachineDefinition<unknown, unknown, unknown> {
  readonly hasSchema: boolean;
  /** Whether it has `pinned: true`, which also covers the unsealed commands of its ancestors. */
  readonly pinsEarlier: boolean;
  readonly scope: ScopedRules;
  /** Returns a state in canonical form. Throws unless it is plain data. */
  canonical(state: unknown): unknown;
  /** Creates an instance of this version with a canonical state. */
  instanceWith(state: unknown): MachineInstance<unknown, unknown>;
}

/** How a release continues one of its predecessors. A function that is omitted changes nothing. */
export interface Step {
  readonly previous: Release;
  readonly migrate?: ((state: unknown, fromVersion: number) => unknown) | undefined;
  readonly migrateCommand?: ((command: unknown, fromVersion: number) => unknown) | undefined;
  readonly revertCommand?: ((command: unknown, toVersion: number) => unknown) | undefined;
}

/** A step, with the release that it leads to. */
type Edge = readonly [step: Step, to: Release];

export class Release {
  /** Null for the adopted machine. */
  readonly fingerprint: Fingerprint | null;
  /** Null for the adopted machine, whose commands and snapshots stay as they were. */
  readonly tag: Uint8Array | null;
  readonly rules: Rules;
  readonly version: number;
  /** Whether this release or an ancestor defines `due`. */
  readonly hasDue: boolean;
  readonly #steps: readonly Step[];
  #ancestry: ReadonlyMap<Fingerprint | null, Release> | undefined;
  readonly #inheritsPins = new Map<Release, boolean>();
  readonly #paths = new Map<Fingerprint | null, readonly Edge[] | null>();

  constructor(fingerprint: Fingerprint | null, rules: Rules, steps: readonly Step[]) {
    this.fingerprint = fingerprint;
    this.tag = fingerprint && tagOf(fingerprint);
    this.rules = rules;
    this.version = rules.version;
    this.hasDue = rules.hasDue !== undefined || steps.some(({ previous }) => previous.hasDue);
    this.#steps = steps;
  }

  get initial(): unknown {
    return this.rules.initial;
  }

  get hasMay(): boolean {
    return this.rules.hasPeople !== undefined;
  }

  /** This release and all that it descends from, by fingerprint. First predecessors come before merged ones. */
  get ancestry(): ReadonlyMap<Fingerprint | null, Release> {
    if (this.#ancestry !== undefined) return this.#ancestry;
    const found = new Map<Fingerprint | null, Release>();
    const visit = (release: Release): void => {
      if (found.has(release.fingerprint)) return;
      found.set(release.fingerprint, release);
      for (const { previous } of release.#steps) visit(previous);
    };
    visit(this);
    return (this.#ancestry = found);
  }

  /** Returns how this code pins `version` of an ancestor. Dropping the option later does not unpin that. */
  pinningOf(ancestor: Release, version: number): Pinning {
    const pinning = ancestor.rules.pinningOf?.(version) ?? 'none';
    if (pinning !== 'none') return pinning;
    let inherits = this.#inheritsPins.get(ancestor);
    if (inherits === undefined) {
      inherits = [...this.ancestry.values()].some((later) => later.rules.pinsEarlier && later.descendsFrom(ancestor));
      this.#inheritsPins.set(ancestor, inherits);
    }
    return inherits ? 'inherited' : 'none';
  }

  /** Returns whether a group can run this code as `version`. The adopted machine has all versions up to its own. */
  provides(version: number): boolean {
    return this.fingerprint === null ? version <= this.version : version === this.version;
  }

  /**
   * Returns the ancestor for a version whose release the log has not named. One with `may` comes first, because access
   * control may have started in that group, and cannot end.
   */
  numbered(version: number): Release | undefined {
    const candidates = [...this.ancestry.values()].filter((release) => release.provides(version));
    return candidates.find(({ hasMay }) => hasMay) ?? candidates[0];
  }

  encode(command: unknown): Uint8Array {
    const body = this.rules.encode(command);
    return this.tag === null ? body : withTag(this.tag, body);
  }

  decode(body: Uint8Array): unknown {
    return this.rules.decode(this.tag === null ? body : withoutTag(body));
  }

  /** Returns the steps from `base` to this release, preferring first predecessors; null if it is no ancestor. */
  #pathFrom(base: Release): readonly Edge[] | null {
    if (base.fingerprint === this.fingerprint) return [];
    let path = this.#paths.get(base.fingerprint);
    if (path !== undefined) return path;
    const visited = new Set<Release>();
    const search = (release: Release): Edge[] | null => {
      if (release.fingerprint === base.fingerprint) return [];
      if (visited.has(release)) return null;
      visited.add(release);
      for (const step of release.#steps) {
        const found = search(step.previous);
        found?.push([step, release]);
        if (found) return found;
      }
      return null;
    };
    path = search(this);
    this.#paths.set(base.fingerprint, path);
    return path;
  }

  descendsFrom(base: Release): boolean {
    return this.#pathFrom(base) !== null;
  }

  #requirePathFrom(base: Release): readonly Edge[] {
    const path = this.#pathFrom(base);
    if (path === null) throw new Error(`${this.name} does not descend from ${base.name}`);
    return path;
  }

  get name(): string {
    return this.fingerprint === null ? 'the adopted machine' : `the release ${this.version}-${this.fingerprint}`;
  }

  /**
   * Converts a state of `base` to this release.
   * @throws Error if this release does not descend from `base`, or if a migration fails
   */
  migrate(state: unknown, base: Release): unknown {
    let current = state;
    for (const [step, to] of this.#requirePathFrom(base)) {
      if (step.migrate === undefined) continue;
      current = runMigration(to.rules, current, (before) => step.migrate?.(before, step.previous.version));
      if (current === undefined) throw new Error('`migrate` returned no state');
    }
    return current;
  }

  /** Returns the conversion of commands from the ancestor `base` to this release. */
  migrationFrom(base: Release): Conversion {
    const path = this.#requirePathFrom(base);
    return (command) => path.reduce((current, edge) => migrateCommand(current, edge), command);
  }

  /** Returns the conversion of commands from this release back to the ancestor `base`. */
  reversionTo(base: Release): Conversion {
    const path = this.#requirePathFrom(base);
    return (command) => path.reduceRight((current, edge) => revertCommand(current, edge), command);
  }
}

function migrateCommand(command: unknown, [step, to]: Edge): unknown {
  const migrated = runRules({ rules: to.rules.scope }, () =>
    step.migrateCommand ? step.migrateCommand(command, step.previous.version) : command,
  );
  if (migrated === undefined) throw new Error('`migrateCommand` returned undefined');
  return to.rules.validate(migrated);
}

/**
 * Without `revertCommand`, a command is reverted only if migrating the result gives it back (C23). A field with its
 * default value can then be dropped, but a reducer of euros never receives cents.
 */
function revertCommand(command: unknown, edge: Edge): unknown {
  const [step, from] = edge;
  const { rules, version } = step.previous;
  if (step.revertCommand !== undefined) {
    const reverted = runRules({ rules: from.rules.scope }, () => step.revertCommand?.(command, version));
    if (reverted === undefined) throw new Error('`revertCommand` returned undefined');
    return rules.validate(reverted);
  }
  // A reducer without a schema might accept a command that it does not know, and ignore it.
  if (!rules.hasSchema) throw new Error(`version ${version} has no \`command\` schema`);
  const reverted = rules.validate(command);
  const difference = differenceOf(migrateCommand(reverted, edge), command);
  if (difference !== null) throw new Error(`version ${version} has no equivalent of command${difference}`);
  return reverted;
}
