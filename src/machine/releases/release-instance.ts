/**
 * One member's instance of a machine with releases. It runs the release that the log has named, and no other (C21).
 *
 * A group gets its version number from its first entry, which need not name a release: the start of access control, for
 * example, does not. Until an entry does, the instance is **unidentified**. It shows the `initial` of a release that
 * has this number, but no reducer has run, so it has no state to compare or to write. A version of the adopted machine
 * is always identified.
 */
import type { RaftError } from '../../errors.ts';
import { releaseRequired, VersionNotInForce } from '../apply/group-version.ts';
import {
  type ApplyContext,
  type CommandResult,
  copyContext,
  type MachineDefinition,
  type MachineInstance,
} from '../machine.ts';
import { type MigratedView, viewOf } from '../define/migrated-view.ts';
import type { DigestWork } from '../snapshot/state-digest.ts';
import {
  emptyTag,
  firstReleaseVersion,
  hasTag,
  type ReleaseClaim,
  taggedRelease,
  withoutTag,
  withTag,
} from './fingerprint.ts';
import type { Release } from './release.ts';
import { runRules } from '../environment/run-rules.ts';

type AnyInstance = MachineInstance<unknown, unknown>;

/** An application's code, as one group runs it. See `ReleaseMachine`. */
export interface Line extends MachineDefinition<unknown, unknown, unknown> {
  /** The newest release in this code. */
  readonly head: Release;
  /** Returns the release for a version number; undefined if this code has none. */
  resolve(version: number): Release | undefined;
  /** Returns the same code, for a group that is known to run `release`. */
  through(release: Release): Line;
}

/** What an instance runs. It is replaced as a whole, so that a failed upgrade changes nothing. */
export interface Running {
  readonly line: Line;
  readonly version: number;
  readonly release: Release;
  readonly isIdentified: boolean;
  /** The instance of the release's own reducer. */
  readonly inner: AnyInstance;
}

export class ReleaseInstance implements AnyInstance {
  #running: Running;
  /** The view of the running release's states; null before the first. */
  #view: MigratedView<unknown> | null = null;

  constructor(running: Running) {
    this.#running = running;
  }

  get line(): Line {
    return this.#running.line;
  }

  get isUnidentified(): boolean {
    return !this.#running.isIdentified;
  }

  get form(): number {
    const { isIdentified, inner, version } = this.#running;
    return isIdentified ? inner.form : version;
  }

  get failure(): RaftError | null {
    return this.#running.inner.failure ?? null;
  }

  get state(): unknown {
    const { line, release, inner } = this.#running;
    return release === line.head ? inner.state : this.#updateView().state;
  }

  plainState(): unknown {
    return this.#running.inner.plainState?.();
  }

  get stateBytes(): number | undefined {
    return this.#running.inner.stateBytes;
  }

  get stateError(): RaftError | null {
    const { line, release, inner } = this.#running;
    return inner.stateError ?? (release === line.head ? null : this.#updateView().error);
  }

  #updateView(): MigratedView<unknown> {
    const { line, release, inner } = this.#running;
    const { head } = line;
    const last = this.#view ?? { of: undefined, state: head.initial, error: null };
    const newest = { version: head.version, migrate: (state: unknown) => head.migrate(state, release) };
    return (this.#view = viewOf(last, inner.state, release.version, newest));
  }

  #switchTo(running: Running): void {
    this.#running = running;
    // Another release can have the identical state, which is migrated by other steps.
    this.#view &&= { ...this.#view, of: undefined };
  }

  findMissingRelease(claim: ReleaseClaim | null): RaftError | null {
    const { line, version, release, isIdentified } = this.#running;
    if (!release.provides(version)) return releaseRequired(version, claim?.isUpgrade ? null : claim?.fingerprint);
    if (claim === null || (isIdentified && !claim.isUpgrade)) return null;
    const { head } = line;
    if (head.ancestry.get(null)?.provides(claim.version) === true) return null;
    if (claim.fingerprint !== null)
      return head.ancestry.has(claim.fingerprint) ? null : releaseRequired(claim.version, claim.fingerprint);
    // A page from before the adoption can find a release's upgrade in its outbox after a rollback. That is rejected.
    const isStray =
      claim.isUpgrade && claim.version >= firstReleaseVersion && head.numbered(claim.version) !== undefined;
    return isStray ? null : releaseRequired(claim.version, null);
  }

  /** Returns the release that a claim names for `version`. Only the log and that release's ancestors decide it. */
  #claimed({ fingerprint }: ReleaseClaim, version: number): Release {
    const named = fingerprint === null ? undefined : this.line.head.ancestry.get(fingerprint);
    const release = named?.numbered(version);
    if (release === undefined) throw new Error(`the proposer's code has no release of version ${version}`);
    return release;
  }

  identify(claim: ReleaseClaim, hasAuthor: boolean): void {
    const { line, version, isIdentified } = this.#running;
    if (isIdentified) return;
    const release = this.#claimed(claim, version);
    // A server's restore can carry access control back to a release without `may`. An owner's upgrade ends that.
    const isLeaving = hasAuthor && claim.isUpgrade;
    if (release.hasMay !== hasAuthor && !isLeaving)
      throw new Error(`${release.name} and this group differ in access control`);
    const inner = release.rules.create(version);
    this.#switchTo({ line: line.through(release), version, release, isIdentified: true, inner });
  }

  apply(body: Uint8Array, context: ApplyContext): CommandResult<unknown> {
    // A preview or a replay for a tool has no `ReplicatedMachine` that would call `identify`.
    if (this.isUnidentified) {
      const claim = { version: context.version, fingerprint: taggedRelease(body), isUpgrade: false };
      this.identify(claim, this.#claimed(claim, context.version).hasMay);
    }
    const { release, inner } = this.#running;
    // A restore from before access control cannot name the release that had `may`, so its upgrade is rejected.
    if (context.author !== undefined && !release.hasMay && context.isDue !== true)
      throw new VersionNotInForce(`the group has access control, and ${release.name} has no \`may\`: upgrade it`);
    if (release.tag !== null && !hasTag(body, release.tag))
      throw new Error(`the command was not written for ${release.name}`);
    const command = release.tag === null ? body : withoutTag(body);
    // A release with the option pins itself.
    if (this.line.head.pinningOf(release, inner.form) !== 'inherited') return inner.apply(command, context);
    const trial = (): unknown => inner.fork?.().apply(command, copyContext(context));
    return runRules({ pins: { entry: context, pinning: 'inherited', trial } }, () => inner.apply(command, context));
  }

  get due(): AnyInstance['due'] {
    const { inner, release } = this.#running;
    const { due } = inner;
    const { tag } = release;
    if (due === undefined || tag === null) return due;
    return (version) => {
      const next = due(version);
      return next && { ...next, command: withTag(tag, next.command) };
    };
  }

  upgrade(version: number): void {
    this.#upgrade(version, () => this.line.resolve(version));
  }

  upgradeTo(claim: ReleaseClaim): void {
    this.#upgrade(claim.version, () => this.#claimed(claim, claim.version));
  }

  #upgrade(version: number, findRelease: () => Release | undefined): void {
    const { line, release: base, inner } = this.#running;
    if (base.tag === null && base.provides(version)) {
      inner.upgrade(version);
      this.#switchTo({ ...this.#running, version });
      return;
    }
    const release = findRelease();
    if (release === undefined) throw new Error(`this code has no release of version ${version}`);
    // The first release starts from the newest version of the adopted machine. `inner.state` is only a view of that,
    // which skips `migrate` while the state is identical to that version's `initial`.
    const source = inner.fork?.() ?? inner;
    source.upgrade(base.version);
    const next = release.rules.instanceWith(release.migrate(source.state, base));
    this.#switchTo({ line: line.through(release), version, release, isIdentified: true, inner: next });
  }

  snapshot(index?: number): Iterable<Uint8Array> {
    const { release, isIdentified, inner } = this.#running;
    if (!isIdentified) return [emptyTag];
    const sections = inner.snapshot(index);
    return release.tag === null ? sections : after(release.tag, sections);
  }

  digest(): DigestWork | null {
    const { isIdentified, inner } = this.#running;
    return isIdentified ? (inner.digest?.() ?? null) : null;
  }

  fork(): ReleaseInstance {
    const { inner } = this.#running;
    const copy = new ReleaseInstance({ ...this.#running, inner: inner.fork?.() ?? inner });
    copy.#view = this.#view;
    return copy;
  }
}

function* after(first: Uint8Array, rest: Iterable<Uint8Array>): Generator<Uint8Array> {
  yield first;
  yield* rest;
}
