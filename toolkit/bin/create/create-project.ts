/** The steps of `flotilla create`: validates the arguments, packs the library, and only then writes the project. */
import { basename, resolve } from 'node:path';
import { listExamples, packLibrary } from './library.ts';
import { projectFrom } from './project-files.ts';
import { requireEmpty, writeProject } from './project-folder.ts';

export interface ProjectInit {
  /** The folder of the Flotilla package. */
  readonly library: string;
  readonly example: string;
  readonly folder: string;
  readonly signal?: AbortSignal;
}

/** Creates a project, and returns the commands to run in its folder. If it throws, it has left nothing behind. */
export async function createProject({ library, example, folder, signal }: ProjectInit): Promise<readonly string[]> {
  const choices = listExamples(library);
  if (!choices.includes(example)) {
    throw new Error(`"${example}" is not an example application. Choose one of: ${choices.join(', ')}.`);
  }
  if (folder.trim() === '') throw new Error('Name a folder for the project, or "." for the current one.');
  const target = resolve(folder);
  requireEmpty(target);
  // The target can be inside the library, so packing comes before writing.
  const packed = await packLibrary(library, signal);
  const { files, commands } = projectFrom(packed, example, basename(target));
  writeProject(target, files);
  return commands;
}
