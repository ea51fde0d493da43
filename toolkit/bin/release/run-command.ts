/** Runs `flotilla release` for each machine of a project, and prints the outcome. */
import { readdirSync } from 'node:fs';
import { writeLines } from '../../../signaling-server/operations/output.ts';
import { isOnBuildHost, isSet } from '../../../src/vite/releases/build-kind.ts';
import { checkFolder } from '../../../src/vite/releases/check.ts';
import { commitState, isShallow } from '../../../src/vite/releases/git.ts';
import { InstalledPackages } from '../../../src/vite/releases/packages.ts';
import { Refusal, releaseCommand, shown } from '../../../src/vite/releases/refusal.ts';
import {
  completeRefusal,
  isDefaultConfig,
  selectionOf,
  withSelection,
} from '../../../src/vite/releases/suggested-command.ts';
import { realPath, type WorkingRules } from '../../../src/vite/releases/working-rules.ts';
import { adoptionEdits } from './adoption-edits.ts';
import { type ReleaseOptions, Releaser, type Say } from './releaser.ts';
import { ViteProject } from './vite-project.ts';

export interface CommandOptions extends Omit<ReleaseOptions, 'isCi'> {
  readonly adopt?: true;
  readonly first?: true;
  readonly check?: true;
  readonly checkFolder?: string;
  readonly export?: string;
  readonly config?: string;
}

/** A host's build commits nothing, even if it sets `CI=false` to tolerate warnings. */
const isCi = (): boolean => isSet(process.env.CI) || isOnBuildHost(process.env);

function remindToCommit(folder: string, say: Say): void {
  const risk = 'Without these files, no later build can open the groups that run them.';
  const reminders = {
    uncommitted: `Commit ${shown(folder)}/ now. ${risk}`,
    ignored: `Git ignores files in ${shown(folder)}/. Correct .gitignore, and commit them. ${risk}`,
    'no repository': `Keep ${shown(folder)}/ safe, best in Git. ${risk}`,
  };
  const state = commitState(folder);
  if (state !== 'committed') say(reminders[state]);
  if (isShallow(folder)) say('Not checked: whether a commit has deleted a release, because this clone is shallow.');
}

const noRelease = (folder: string): Refusal =>
  new Refusal(`${shown(folder)} has no release. Run ${releaseCommand} on your computer, and commit the result.`);

async function runFor(project: ViteProject, working: WorkingRules, options: CommandOptions, say: Say): Promise<void> {
  const releaser = new Releaser(project, working, { ...options, isCi: isCi() }, say);
  if (options.check) {
    if (!(await releaser.check())) throw noRelease(working.folder);
  } else if (options.adopt) {
    const adopted = await releaser.addRoot('adopted');
    say(...adoptionEdits(project, working, adopted));
  } else if (options.first) {
    await releaser.addRoot('first');
  } else {
    await releaser.release();
  }
  if (!options.dryRun) remindToCommit(working.folder, say);
}

async function runForFolder(folder: string, say: Say): Promise<void> {
  const checked = await checkFolder(folder, new InstalledPackages());
  if (checked === null) throw noRelease(folder);
  say(`${shown(checked.index)} runs the release ${checked.head.id}, unedited and with its packages.`);
}

/**
 * Runs the command in the current directory.
 * @throws Refusal
 */
export async function release(file: string | undefined, options: CommandOptions, say: Say): Promise<void> {
  if (options.checkFolder !== undefined) {
    // A folder does not know its working file.
    const selection = readdirSync(process.cwd()).some(isDefaultConfig) ? [] : [file ?? 'MACHINE_FILE'];
    await runForFolder(realPath(options.checkFolder), say).catch(completeRefusal(selection));
    return;
  }
  const project = await ViteProject.open(options.config);
  try {
    for (const working of project.machines(file, options)) {
      const selection = selectionOf(project.config, working);
      const sayComplete: Say = (...lines) => say(...lines.map((line) => withSelection(line, selection)));
      await runFor(project, working, options, sayComplete).catch(completeRefusal(selection));
    }
  } finally {
    await project.close();
  }
}

/** Returns the exit status. */
export async function runCommand(file: string | undefined, options: CommandOptions): Promise<number> {
  try {
    await release(file, options, (...lines) => writeLines(process.stdout, ...lines));
    return 0;
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    writeLines(process.stderr, ...error.message.split('\n'));
    return 1;
  }
}
