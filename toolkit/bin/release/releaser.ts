/** The steps of `flotilla release` for one machine. */
import { rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { firstReleaseVersion } from '../../../src/machine/releases/fingerprint.ts';
import { checkRules, outdatedImports } from '../../../src/vite/releases/check.ts';
import { restoreFolder } from '../../../src/vite/releases/git.ts';
import {
  deletedReleases,
  draftFiles,
  draftFolder,
  type History,
  readHistory,
} from '../../../src/vite/releases/history.ts';
import type { ModuleGraph } from '../../../src/vite/releases/module-graph.ts';
import { Refusal, releaseCommand, shown } from '../../../src/vite/releases/refusal.ts';
import type { Release, ReleaseCode, ReleaseRecord } from '../../../src/vite/releases/release.ts';
import { hasRules, type WorkingRules } from '../../../src/vite/releases/working-rules.ts';
import { type ChangedTypes, changedTypes } from './changed-types.ts';
import { isUnfinished } from './draft.ts';
import { type Examination, examine } from './examination.ts';
import {
  refuseForeignIndex,
  removeIfEmpty,
  removeScratch,
  renameImports,
  writeIndex,
  writeRelease,
} from './folder-writes.ts';
import { freezeFiles, withSameCommands } from './frozen-files.ts';
import { migrationGaps } from './migration-gaps.ts';
import { evaluate } from './run-check.ts';
import type { ViteProject } from './vite-project.ts';

export type Say = (...lines: readonly string[]) => void;

export interface ReleaseOptions {
  readonly draft?: true;
  readonly from?: string;
  readonly dryRun?: true;
  readonly isCi: boolean;
}

const notInCi = (file: string): Refusal =>
  new Refusal(
    `The rules in ${shown(file)} have no release, and one that is made in CI would be lost with its checkout.`,
    `Run ${releaseCommand} on your computer, and commit the result. A job that commits it can set CI=false.`,
  );

export class Releaser {
  readonly #project: ViteProject;
  readonly #working: WorkingRules;
  readonly #options: ReleaseOptions;
  readonly #say: Say;
  /** The ids of the releases that this run has restored from Git. */
  readonly #restored = new Set<string>();

  constructor(project: ViteProject, working: WorkingRules, options: ReleaseOptions, say: Say) {
    this.#project = project;
    this.#working = working;
    this.#options = options;
    this.#say = say;
  }

  /**
   * Makes the working rules the newest release, unless they already are.
   * @throws Refusal
   */
  async release(): Promise<void> {
    const working = this.#working;
    const { isCi, dryRun, draft, from } = this.#options;
    if (isCi && !dryRun) {
      if (!(await this.check())) throw notInCi(working.file);
      return;
    }

    const history = await this.#repairedHistory();
    const rules = await working.trace();
    const [head, ...others] = history.heads;
    const isCurrent = head !== undefined && others.length === 0 && hasRules(head, working.export, rules);
    if (isCurrent && !dryRun) await this.#removeReleasedDrafts(head);
    const isRequested = draft === true || from !== undefined || draftFiles(working.folder).size > 0;
    if (!isCurrent || isRequested || (await this.#isOutdated(history, head, rules))) {
      await this.#releaseNext(history, rules);
      return;
    }
    if (!dryRun) await writeIndex(working.folder, history.releases);
    this.#say(`${shown(working.file)} is released as ${head.id}.`);
  }

  /**
   * Checks that the newest release has the working rules, and their types.
   * @returns whether there is any release
   * @throws Refusal
   */
  async check(): Promise<boolean> {
    const checked = await checkRules(this.#working);
    if (checked === null) return false;
    await this.#checkTypes(checked.head);
    this.#say(`${shown(this.#working.file)} is released as ${checked.head.id}.`);
    return true;
  }

  async #checkTypes(head: Release): Promise<void> {
    const paths = this.#pathsIn(await changedTypes(this.#working, head));
    if (paths.length === 0) return;
    throw new Refusal(
      `The types in ${shown(this.#working.file)} have changed since the release ${head.id}: ${paths.join(', ')}.`,
      `Run ${releaseCommand} on your computer, and commit the result.`,
    );
  }

  #pathsIn(types: ChangedTypes): readonly string[] {
    if ('paths' in types) return types.paths;
    this.#say(`Not checked, because ${types.skipped}: whether the types have changed.`);
    return [];
  }

  /** Returns whether the newest release needs a successor, although it has the code of the working rules. */
  async #isOutdated({ releases }: History, head: Release, rules: ModuleGraph): Promise<boolean> {
    if (this.#gaps(releases, [head], { rules, conversions: new Map() }).size > 0) return true;
    return this.#pathsIn(await changedTypes(this.#working, head)).length > 0;
  }

  #gaps(releases: readonly Release[], parents: readonly Release[], code: ReleaseCode): Examination['gaps'] {
    const withSameRules = releases.filter((release) => hasRules(release, this.#working.export, code.rules));
    return migrationGaps({ ...code, releases, parents, withSameRules, restored: this.#restored });
  }

  async #releaseNext({ releases, heads }: History, rules: ModuleGraph): Promise<void> {
    const working = this.#working;
    const { folder } = working;
    const parents = [...this.#shortcut(releases, heads), ...heads];
    if (this.#options.draft && parents.length === 0) {
      throw new Refusal(`The first release needs no migration. Run ${releaseCommand} without --draft.`);
    }
    const drafts = this.#finishedDrafts(parents);
    const conversions = new Map<string, ModuleGraph>();
    for (const [id, path] of drafts) conversions.set(id, await working.traceFrom(path));
    const version = Math.max(firstReleaseVersion, ...releases.map((release) => release.version + 1));
    const frozen = await freezeFiles(working, { version, parents: parents.map(({ id }) => id), rules, conversions });

    const isDryRun = this.#options.dryRun === true;
    const wantsDrafts = this.#options.draft === true;
    const { remarks, sameCommands } = await examine({
      project: this.#project,
      working,
      frozen,
      parents,
      drafts,
      gaps: this.#gaps(releases, parents, { rules, conversions }),
      shortcut: parents.find((parent) => !heads.includes(parent)),
      wantsDrafts,
      isDryRun,
    });
    const path = shown(join(folder, frozen.id));
    if (isDryRun) {
      this.#say(`A real run would release ${shown(working.file)} as ${path}.`, ...remarks);
      return;
    }

    await writeRelease(folder, withSameCommands(frozen, sameCommands));
    const written = await readHistory(folder);
    await writeIndex(folder, written.releases);
    for (const head of written.heads) await this.#removeReleasedDrafts(head);
    this.#say(`Released ${shown(working.file)} as ${path}.`, ...remarks);
    if (parents.length === 0) {
      this.#say(
        'This is the first release. If you have deployed other rules before, their groups halt until you freeze that',
        'source too: with --first if its build had the plugin `releases`, and otherwise with --adopt.',
      );
    }
  }

  /**
   * Freezes the working rules without a parent, for groups that already run them.
   * @throws Refusal
   */
  async addRoot(kind: 'adopted' | 'first'): Promise<ReleaseRecord> {
    const working = this.#working;
    const { folder } = working;
    if (this.#options.isCi) throw notInCi(working.file);
    // The other releases may need other packages than this old source, so theirs are not checked now.
    const { releases } = await this.#restoredHistory();
    const root = { version: firstReleaseVersion, parents: [], rules: await working.trace(), conversions: new Map() };
    const first = await freezeFiles(working, root);
    const { machine } = await evaluate(this.#project, working, first, []);
    const frozen =
      kind === 'first' ? first : await freezeFiles(working, { ...root, version: machine.version, adopted: true });

    const others = releases.filter(({ id }) => id !== frozen.id);
    refuseSecondAdoption(folder, [...others, { ...frozen.record, id: frozen.id }]);
    if (others.length === releases.length) await writeRelease(folder, frozen);
    this.#say(
      `${kind === 'first' ? 'Released' : 'Adopted'} ${shown(working.file)} as ${shown(join(folder, frozen.id))}.`,
    );
    const written = await readHistory(folder);
    if (written.heads.length === 1) await writeIndex(folder, written.releases);
    else this.#say(`Now restore your current source and packages, and run ${releaseCommand} to join the releases.`);
    return frozen.record;
  }

  /** Reads the releases, after restoring those that a commit such as a revert has deleted. */
  #restoredHistory(): Promise<History> {
    const { folder } = this.#working;
    refuseForeignIndex(folder);
    removeScratch(folder);
    for (const [id, commit] of this.#options.dryRun ? [] : deletedReleases(folder)) {
      if (commit === null) continue;
      const path = shown(join(folder, id));
      if (!restoreFolder(join(folder, id), commit)) {
        throw new Refusal(`${path} was deleted. Run: git checkout ${commit} -- ${JSON.stringify(path)}`);
      }
      this.#restored.add(id);
      this.#say(`Restored ${path} from Git, because groups may run that release.`);
    }
    return readHistory(folder);
  }

  /** Like `#restoredHistory`, and points each release to the packages that it needs. */
  async #repairedHistory(): Promise<History> {
    const { folder, installed } = this.#working;
    const history = await this.#restoredHistory();
    refuseSecondAdoption(folder, history.releases);
    for (const release of history.releases) {
      const names = outdatedImports(release, installed);
      if (names.size === 0) continue;
      const change = `${shown(release.folder)} must now import ${[...names.values()].join(' and ')}`;
      if (this.#options.dryRun) throw new Refusal(`${change}, which a dry run does not write. Run ${releaseCommand}.`);
      await renameImports(release, names);
      this.#say(`${change}: its imports were changed.`);
    }
    return history;
  }

  /** Returns the parent that `--from` adds. It comes first, so its groups skip the releases after it (C22). */
  #shortcut(releases: readonly Release[], heads: readonly Release[]): Release[] {
    const { from } = this.#options;
    if (from === undefined) return [];
    const earlier = releases.filter((release) => !heads.includes(release));
    const found = earlier.filter(({ id, version }) => from === id || from === String(version));
    if (found.length === 1) return found;
    throw new Refusal(`--from takes one of the earlier releases: ${earlier.map(({ id }) => id).join(', ') || 'none'}.`);
  }

  #finishedDrafts(parents: readonly Release[]): ReadonlyMap<string, string> {
    const drafts = draftFiles(this.#working.folder);
    for (const [id, path] of drafts) {
      if (!parents.some((parent) => parent.id === id)) {
        throw new Refusal(
          `${shown(path)} migrates from ${id}, which is not the newest release. If you began it with --from, add that again.`,
          `Otherwise, move it out of its folder, run ${releaseCommand}, and copy what still applies to the new stub.`,
        );
      }
      if (isUnfinished(path)) {
        throw new Refusal(
          `${shown(path)} is not finished. Complete it, delete its TODO line, and run ${releaseCommand} again.`,
          'If you have given up that change, delete the file instead.',
        );
      }
    }
    return drafts;
  }

  /** Deletes the drafts whose code is now in a release, with the files beside them that they import. */
  async #removeReleasedDrafts(head: Release): Promise<void> {
    const folder = draftFolder(this.#working.folder);
    const released: string[] = [];
    for (const [id, path] of draftFiles(this.#working.folder)) {
      const frozen = head.conversions.get(id);
      const draft = frozen && (await this.#working.traceFrom(path));
      if (draft && draft.digest === frozen.digest) released.push(...draft.modules.map((module) => module.path));
    }
    for (const path of released) if (dirname(path) === folder) rmSync(path, { force: true });
    removeIfEmpty(folder);
  }
}

/** The entries of an adopted machine name no code, so nothing could tell it from another one, or from a release. */
function refuseSecondAdoption(folder: string, releases: readonly Pick<Release, 'id' | 'version' | 'adopted'>[]): void {
  const adopted = releases.find((release) => release.adopted);
  const rival = releases.find((it) => adopted && it !== adopted && (it.adopted ?? it.version <= adopted.version));
  if (adopted === undefined || rival === undefined) return;
  throw new Refusal(
    `${adopted.id} and ${rival.id} cannot be joined: only one machine can be adopted, and it needs the lowest version.`,
    `If you have only edited the rules since the adoption, run ${releaseCommand} without --adopt.`,
    `Otherwise, delete the one that was never deployed from ${shown(folder)}, and try again.`,
  );
}
