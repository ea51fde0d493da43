/**
 * The machine that `defineMachine` returns for options with a `fingerprint`.
 *
 * Everything outside this folder refers to machine versions by number. `resolve` is the one place that turns a number
 * into code (C22). It prefers the releases that one group is known to have run, so each group has its own object, its
 * **line**, which `ReplicatedMachine.definition` returns. The object that the application holds knows no group.
 */
import { invalid } from '../../arguments.ts';
import type { Conversion } from '../define/command-conversion.ts';
import { releaseRequired } from '../apply/group-version.ts';
import type { ApplyContext, MachineDefinition, MachineInstance, Pinning, Restorer } from '../machine.ts';
import { decodeBounded } from '../data/plain-data.ts';
import type { GroupRegion, RunOptions } from '../environment/seal.ts';
import { type Fingerprint, firstReleaseVersion, hasTag, isEmptyTag, taggedRelease, withoutTag } from './fingerprint.ts';
import { type Line, ReleaseInstance } from './release-instance.ts';
import { Release, type Rules, type Step } from './release.ts';

type AnyDefinition = MachineDefinition<unknown, unknown, unknown>;
type Reducing = Rules & { apply(state: unknown, command: unknown, context: ApplyContext): unknown };

export class ReleaseMachine implements Line {
  readonly name: string;
  readonly version: number;
  readonly fingerprint: string | undefined;
  readonly initial: unknown;
  readonly hasPeople: AnyDefinition['hasPeople'];
  readonly hasDue: AnyDefinition['hasDue'];
  readonly definedBy: object;
  readonly canBeStrict: boolean = true;
  readonly head: Release;
  /** The releases that the group is known to have run. */
  readonly #known: readonly Release[];

  /**
   * Defines a release.
   * @param definedBy the options of `defineMachine`
   * @throws RaftError INVALID_ARGUMENT
   */
  static define(fingerprint: Fingerprint, rules: Reducing, steps: readonly Step[], definedBy: object): ReleaseMachine {
    const { name, version } = rules;
    const subject = `version ${version} of the machine ${name}`;
    if (version < firstReleaseVersion)
      throw invalid(`${subject} has a \`fingerprint\`, which needs at least version 1001`);
    const head = new Release(fingerprint, rules, steps);
    for (const { previous } of steps) {
      if (previous.rules.name !== name || previous.version >= version)
        throw invalid(`\`previous\` (${previous.rules.name}, version ${previous.version}) does not precede ${subject}`);
      if (previous.hasMay && !head.hasMay)
        throw invalid(`${subject} must define \`may\`, because version ${previous.version} does`);
    }
    if (steps.length > 1) checkAdopted(head, steps, subject);
    return new ReleaseMachine(head, [], definedBy);
  }

  private constructor(head: Release, known: readonly Release[], definedBy: object) {
    this.head = head;
    this.#known = known;
    this.definedBy = definedBy;
    this.name = head.rules.name;
    this.version = head.version;
    this.fingerprint = head.fingerprint ?? undefined;
    this.initial = head.initial;
    if (head.hasMay) this.hasPeople = (version) => this.#nearest(version).rules.hasPeople?.(version) === true;
    if (head.hasDue) this.hasDue = (version) => this.#nearest(version).rules.hasDue?.(version) === true;
  }

  resolve(version: number): Release | undefined {
    if (version === this.version) return this.head;
    return this.#known.find((release) => release.provides(version)) ?? this.head.numbered(version);
  }

  /** Like `resolve`, but returns the newest release for a version at which a member would halt. */
  #nearest(version: number): Release {
    return this.resolve(version) ?? this.head;
  }

  through(release: Release): ReleaseMachine {
    return new ReleaseMachine(this.head, [...this.#known, release], this.definedBy);
  }

  apply(state: unknown, command: unknown, context: ApplyContext): unknown {
    return (this.head.rules as Reducing).apply(state, command, context);
  }

  #named(version: number, fingerprint?: Fingerprint | null): Release {
    const named = fingerprint ? this.head.ancestry.get(fingerprint)?.numbered(version) : undefined;
    return named ?? this.#nearest(version);
  }

  pinningOf(version: number, fingerprint?: Fingerprint | null): Pinning {
    return this.head.pinningOf(this.#named(version, fingerprint), version);
  }

  regionOf(version: number): GroupRegion | null {
    return this.#nearest(version).rules.regionOf?.(version) ?? null;
  }

  sealedOptionsOf(version: number): RunOptions | null {
    return this.resolve(version)?.rules.sealedOptionsOf?.(version) ?? null;
  }

  pinsUpgrade(from: number, to: number, fingerprint?: Fingerprint | null): boolean {
    return [...this.#named(to, fingerprint).ancestry.values()].some(({ rules }) => rules.pinsUpgrade?.(from, to));
  }

  forProposals(version: number): Pick<AnyDefinition, 'version' | 'encode' | 'fingerprint'> {
    const release = this.#nearest(version);
    if (release.fingerprint === null) return release.rules.forProposals(version);
    const { fingerprint, initial } = release;
    const encoder = { fingerprint, initial, version: release.version, encode: (it: unknown) => release.encode(it) };
    return encoder;
  }

  validate(command: unknown): unknown {
    return this.head.rules.validate(command);
  }

  encode(command: unknown): Uint8Array {
    return this.head.encode(command);
  }

  /** Returns the release that a command was encoded for, by its tag; undefined if this code lacks it. */
  #releaseOf(body: Uint8Array): Release | undefined {
    const { head } = this;
    return head.tag !== null && hasTag(body, head.tag) ? head : head.ancestry.get(taggedRelease(body));
  }

  canDecode(body: Uint8Array, version: number): boolean {
    return this.#releaseOf(body)?.provides(version) === true;
  }

  /** Decodes a command of a release that this code lacks without a schema, so that its failure can be reported. */
  decode(body: Uint8Array, version?: number): unknown {
    const release = this.#releaseOf(body);
    if (release === undefined) return decodeBounded(taggedRelease(body) === null ? body : withoutTag(body));
    return release.tag === null ? release.rules.decode(body, version) : release.decode(body);
  }

  decodeResult(value: Uint8Array): unknown {
    return this.head.rules.decodeResult(value);
  }

  conversion(from: number, to: number): Conversion<Uint8Array> | null {
    const target = this.resolve(to);
    if (target === undefined) return null;
    return (body) => {
      const source = this.#releaseOf(body);
      if (source === undefined) throw new Error('it was written for a release that this code lacks');
      if (source.fingerprint === target.fingerprint) return convertAdopted(source, body, from, to);
      const command = source.decode(convertAdopted(source, body, from, source.version));
      const converted = target.encode(this.#route(source, target)(command));
      return convertAdopted(target, converted, target.version, to);
    };
  }

  /** Returns the conversion of commands between two releases. From one branch to another, it leads through `head`. */
  #route(source: Release, target: Release): Conversion {
    if (target.descendsFrom(source)) return target.migrationFrom(source);
    if (source.descendsFrom(target)) return source.reversionTo(target);
    const up = this.head.migrationFrom(source);
    const down = this.head.reversionTo(target);
    return (command) => down(up(command));
  }

  create(version: number): ReleaseInstance {
    const release = this.#nearest(version);
    const isIdentified = release.tag === null;
    const inner = release.rules.create(isIdentified ? version : release.version);
    return new ReleaseInstance({ line: this, version, release, isIdentified, inner });
  }

  /** The restorer throws UPGRADE_REQUIRED at its first section if this code lacks the snapshot's release (C21). */
  restorer(version: number, form: number, index?: number): Restorer<ReleaseInstance> {
    let restoring:
      | { readonly release: Release; readonly inner: Restorer<MachineInstance<unknown, unknown>> }
      | undefined;
    let isUnused = false;
    return {
      add: (section) => {
        if (restoring !== undefined) {
          restoring.inner.add(section);
          return;
        }
        const fingerprint = taggedRelease(section);
        // Without a version in the header, `version` is this code's own, and `form` is that of the writer's code.
        isUnused ||= isEmptyTag(section) || (fingerprint === null && form < version && version === this.version);
        if (isUnused) return;
        const release = this.head.ancestry.get(fingerprint);
        if (release?.provides(version) !== true) throw releaseRequired(version, fingerprint);
        restoring = { release, inner: release.rules.restorer(version, form, index) };
        // The adopted machine has no tag, so this section is already part of its state.
        if (fingerprint === null) restoring.inner.add(section);
      },
      end: () => {
        if (isUnused) return this.create(version);
        if (restoring === undefined) throw new RangeError('truncated snapshot: it names no release');
        const { release, inner } = restoring;
        return new ReleaseInstance({
          line: this.through(release),
          version,
          release,
          isIdentified: true,
          inner: inner.end(),
        });
      },
    };
  }
}

/** Converts a command between two versions of the adopted machine. A release has only one version. */
function convertAdopted({ tag, rules }: Release, body: Uint8Array, from: number, to: number): Uint8Array {
  if (tag !== null || from === to) return body;
  const convert = rules.conversion?.(from, to);
  if (!convert) throw new Error(`the adopted machine cannot convert commands from version ${from} to ${to}`);
  return convert(body);
}

/**
 * Checks that the branches of a merge have at most one adopted machine, and that it precedes all releases. Entries of
 * such a machine name no code, so nothing could tell two of them apart.
 * @throws RaftError INVALID_ARGUMENT
 */
function checkAdopted(head: Release, steps: readonly Step[], subject: string): void {
  const adopted = new Set(steps.flatMap(({ previous }) => previous.ancestry.get(null)?.rules.definedBy ?? []));
  if (adopted.size > 1) throw invalid(`${subject} descends from two machines without a \`fingerprint\``);
  const last = head.ancestry.get(null)?.version ?? 0;
  if ([...head.ancestry.values()].some(({ fingerprint, version }) => fingerprint !== null && version <= last))
    throw invalid(`${subject} descends from a release whose version the machine without a \`fingerprint\` has too`);
}
