/** The folder of all releases of one machine. Reading it proves that none is missing or edited. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { committedReleases } from './git.ts';
import { indexFiles } from './index-file.ts';
import { reasonOf, Refusal, releaseCommand, shown } from './refusal.ts';
import { idsIn, isId, readRelease, type Release, UnknownFormat } from './release.ts';
import { readText } from './saved-files.ts';

export interface History {
  /** Parents first. */
  readonly releases: readonly Release[];
  /** The releases without a successor. There are several after two branches have been put together. */
  readonly heads: readonly Release[];
}

/** A list in which the developer names the releases that were deleted on purpose. */
const droppedFile = 'never-deployed.txt';

const namesIn = (folder: string): string[] => (existsSync(folder) ? readdirSync(folder) : []);
const idsInFile = (file: string): string[] => (existsSync(file) ? idsIn(readText(file)) : []);

/** Git leaves a deleted folder in place if it has a file such as `.DS_Store`. */
function presentIds(folder: string): string[] {
  const hasFiles = (id: string): boolean =>
    namesIn(join(folder, id)).some((name) => /\.([jt]sx?|m[jt]s|json)$/.test(name));
  return namesIn(folder).filter(isId).filter(hasFiles);
}

/** Returns the releases that Git or the index knows, but whose folders are gone, each with a commit that has it. */
export function deletedReleases(folder: string): ReadonlyMap<string, string | null> {
  const indexed = indexFiles(folder).flatMap(idsInFile);
  const deleted = new Map<string, string | null>([
    ...indexed.map((id) => [id, null] as const),
    ...committedReleases(folder),
  ]);
  for (const id of [...presentIds(folder), ...idsInFile(join(folder, droppedFile))]) deleted.delete(id);
  return deleted;
}

function refuseDeleted(folder: string): void {
  for (const [id, commit] of deletedReleases(folder)) {
    throw new Refusal(
      `${shown(join(folder, id))} was deleted, but groups may run that release, and would halt without it.`,
      commit === null
        ? `Put the folder back from the computer or branch that made it, and run ${releaseCommand}.`
        : `Run ${releaseCommand}, which restores it from Git, and commit the result.`,
      `If you are sure that it was never deployed, add the line ${id} to ${shown(join(folder, droppedFile))} instead.`,
    );
  }
}

/** @throws Refusal unless the folder has the content that its name stands for */
async function readUnedited(folder: string, id: string): Promise<Release> {
  const path = join(folder, id);
  const reasons: string[] = [];
  try {
    const release = await readRelease(path);
    if (release.id === id) return release;
  } catch (error) {
    if (error instanceof UnknownFormat) throw error;
    reasons.push(reasonOf(error));
  }
  const commit = committedReleases(folder).get(id)?.slice(0, 12);
  throw new Refusal(
    `${shown(path)} was edited. A release must stay as it is, because groups replay their commands with it.`,
    ...reasons,
    commit === undefined ? 'Undo the edit.' : `Run: git restore --source=${commit} -- ${JSON.stringify(shown(path))}`,
    `Make the change in the working file instead, and run ${releaseCommand}.`,
  );
}

/** @throws Refusal */
export async function readHistory(folder: string): Promise<History> {
  refuseDeleted(folder);
  const releases: Release[] = [];
  for (const id of presentIds(folder).sort()) releases.push(await readUnedited(folder, id));
  releases.sort((a, b) => a.version - b.version);

  const parents = new Set(releases.flatMap((release) => release.parents.map(({ id }) => id)));
  for (const parent of parents) {
    if (releases.some(({ id }) => id === parent)) continue;
    throw new Refusal(
      `${shown(join(folder, parent))} is missing, and a later release continues it.`,
      `Put the folder back from the computer or branch that made it, and run ${releaseCommand}.`,
    );
  }
  return { releases, heads: releases.filter(({ id }) => !parents.has(id)) };
}

/** The folder in which the conversions of the next release are written by hand. */
export const draftFolder = (folder: string): string => join(folder, 'next');

/** Returns the files of `draftFolder` by the release that they convert from. */
export function draftFiles(folder: string): ReadonlyMap<string, string> {
  const entries = namesIn(draftFolder(folder)).flatMap((name) => {
    const id = /^from-(.*)\.[jt]s$/.exec(name)?.[1];
    return id === undefined ? [] : [[id, join(draftFolder(folder), name)] as const];
  });
  return new Map(entries);
}
