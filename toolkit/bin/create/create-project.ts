/** The steps of `flotilla create`: validates the arguments, packs the library, and only then writes the project. */
import { basename, resolve } from 'node:path';
import { listExamples, packLibrary } from './library.ts';
import { projectFrom, projectFromTemplate } from './project-files.ts';
import { fitBeside, requireUnused, writeProject } from './project-folder.ts';
import { findRegistryVersion } from './registry-version.ts';
import { templateNames } from './templates.ts';

/** What a project is copied from. Some names, such as `vue`, exist in both kinds. */
export interface Source {
  readonly kind: 'template' | 'example';
  readonly name: string;
}

export interface ProjectInit {
  /** The folder of the Flotilla package. */
  readonly library: string;
  readonly source: Source;
  readonly folder: string;
  readonly hosted?: boolean;
  readonly signal?: AbortSignal;
  /** Called with each sentence of advice for the user, once the project is written. */
  readonly advise?: (sentence: string) => void;
}

function requireKnown(library: string, { kind, name }: Source): void {
  const choices = { template: templateNames, example: listExamples(library) };
  if (choices[kind].includes(name)) return;
  const expected = kind === 'template' ? 'a template' : 'an example application';
  const otherKind = kind === 'template' ? 'example' : 'template';
  const hint = choices[otherKind].includes(name) ? ` Or use --${otherKind} ${name}.` : '';
  throw new Error(`"${name}" is not ${expected}. Choose one of: ${choices[kind].join(', ')}.${hint}`);
}

/** Creates a project, and returns the commands to run in its folder. If it throws, it has left nothing behind. */
export async function createProject(init: ProjectInit): Promise<readonly string[]> {
  const { library, source, folder, hosted = false, signal, advise } = init;
  requireKnown(library, source);
  if (folder.trim() === '') throw new Error('Name a folder for the project, or "." for the current one.');
  const target = resolve(folder);
  requireUnused(target);
  const published = await findRegistryVersion(library, signal);
  // Packing also selects the files of the applications. The target can be inside the library, so it comes first.
  const packed = await packLibrary(library, signal);
  const assemble = source.kind === 'template' ? projectFromTemplate : projectFrom;
  const project = assemble(packed, source.name, basename(target), { hosted, published });
  // Something may have been written while the library was packed.
  const { files, advice } = fitBeside(requireUnused(target), project.files);
  writeProject(target, files);
  for (const sentence of [...project.advice, ...advice]) advise?.(sentence);
  return project.commands;
}
