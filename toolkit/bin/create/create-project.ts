/** The steps of `flotilla create`: validates the arguments, packs the library, and only then writes the project. */
import { basename, resolve } from 'node:path';
import { listExamples, packLibrary } from './library.ts';
import { projectFrom } from './project-files.ts';
import { fitBeside, requireUnused, writeProject } from './project-folder.ts';

export interface ProjectInit {
  /** The folder of the Flotilla package. */
  readonly library: string;
  readonly example: string;
  readonly folder: string;
  readonly hosted?: boolean;
  readonly signal?: AbortSignal;
  /** Called with each sentence of advice for the user, once the project is written. */
  readonly advise?: (sentence: string) => void;
}

/** Creates a project, and returns the commands to run in its folder. If it throws, it has left nothing behind. */
export async function createProject(init: ProjectInit): Promise<readonly string[]> {
  const { library, example, folder, hosted = false, signal, advise } = init;
  const choices = listExamples(library);
  if (!choices.includes(example)) {
    throw new Error(`"${example}" is not an example application. Choose one of: ${choices.join(', ')}.`);
  }
  if (folder.trim() === '') throw new Error('Name a folder for the project, or "." for the current one.');
  const target = resolve(folder);
  requireUnused(target);
  // The target can be inside the library, so packing comes before writing.
  const packed = await packLibrary(library, signal);
  const project = projectFrom(packed, example, basename(target), { hosted });
  // Something may have been written while the library was packed.
  const { files, advice } = fitBeside(requireUnused(target), project.files);
  writeProject(target, files);
  for (const sentence of [...project.advice, ...advice]) advise?.(sentence);
  return project.commands;
}
